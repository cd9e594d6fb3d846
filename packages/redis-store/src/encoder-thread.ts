import { Worker } from "node:worker_threads";
import { StoreError } from "@mon/store";
import { bytesOfJob, type Encoding, type EncodingJob, encode } from "./block-encoding.ts";

/** A message to the encoder thread. */
export interface EncoderRequest {
  readonly id: number;
  readonly job: EncodingJob;
}

/** The encoder thread's response to the request with the same id. */
export interface EncoderAnswer {
  readonly id: number;
  readonly encoding: Encoding;
}

/** Jobs smaller than this are encoded in the calling thread, because they take only a few milliseconds. */
const threadBytesMin = 32 * 1024;

/**
 * Encodes segments and chunks in a worker thread. The first large job starts the thread, and {@link close} stops it. The thread
 * does not keep the process alive. If it dies, pending calls fail and the next large job starts a new one.
 */
export class EncoderThread {
  readonly #pending = new Map<number, PromiseWithResolvers<Encoding>>();
  #worker: Worker | undefined;
  #ids = 0;
  #isClosed = false;

  /**
   * Runs a job. A large job is copied to the thread; after {@link close}, its result is `left`.
   *
   * @throws {StoreError} STORE_UNAVAILABLE when the thread cannot start, or dies
   */
  async encode(job: EncodingJob): Promise<Encoding> {
    if (bytesOfJob(job) < threadBytesMin) return encode(job);
    if (this.#isClosed) return { kind: "left" };
    const pending = Promise.withResolvers<Encoding>();
    const id = this.#ids++;
    this.#pending.set(id, pending);
    this.#worker ??= this.#start();
    this.#worker.postMessage({ id, job } satisfies EncoderRequest);
    return pending.promise;
  }

  #start(): Worker {
    // The worker's file is in the same folder as this one, both in the sources and in the build.
    const isSource = import.meta.url.endsWith(".ts");
    const worker = new Worker(new URL(`./encoder-worker.${isSource ? "ts" : "js"}`, import.meta.url), {
      // Some flags of the process are invalid for threads, so none are inherited. A run from sources still needs its condition.
      execArgv: isSource ? ["--conditions=@mon/source"] : [],
      // Without a limit, V8's young generation grows to 192 MiB on machines with much memory.
      resourceLimits: { maxYoungGenerationSizeMb: 12 },
    });
    worker.unref();
    worker.on("message", ({ id, encoding }: EncoderAnswer) => {
      this.#pending.get(id)?.resolve(encoding);
      this.#pending.delete(id);
    });
    const end = (reason: string): void => {
      if (worker === this.#worker) this.#worker = undefined;
      for (const { resolve, reject } of this.#pending.values()) {
        if (this.#isClosed) resolve({ kind: "left" });
        else reject(threadError(reason));
      }
      this.#pending.clear();
    };
    worker.on("error", (error) => end(error instanceof Error ? error.message : String(error)));
    worker.on("exit", (code) => end(`it exited with code ${code}`));
    return worker;
  }

  /** Stops the thread. Pending jobs resolve with `left`, so their blocks stay unpacked. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#worker?.terminate();
  }
}

function threadError(reason: string): StoreError {
  return new StoreError("STORE_UNAVAILABLE", `the thread that encodes blocks failed: ${reason}`);
}
