import { Worker } from "node:worker_threads";
import { StoreError } from "@mon/store";
import { bytesOfJob, type Encoding, type EncodingJob, encode } from "./block-encoding.ts";

/** What the thread is asked. */
export interface EncoderRequest {
  readonly id: number;
  readonly job: EncodingJob;
}

/** What it answers. */
export interface EncoderAnswer {
  readonly id: number;
  readonly encoding: Encoding;
}

/** What has fewer bytes than this is encoded on the spot: it takes a few milliseconds. */
const threadBytesMin = 32 * 1024;

/**
 * Makes segments and chunks in a thread. It is started with the first block that is worth it, ends with {@link close}, and does not keep
 * the process alive otherwise; when it dies, pending calls fail, and the next block starts another.
 */
export class EncoderThread {
  readonly #pending = new Map<number, PromiseWithResolvers<Encoding>>();
  #worker: Worker | undefined;
  #ids = 0;
  #isClosed = false;

  /**
   * Encodes a copy of a job; nothing after {@link close}.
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
    // From source or built, the thread's file is beside this one.
    const isSource = import.meta.url.endsWith(".ts");
    const worker = new Worker(new URL(`./encoder-worker.${isSource ? "ts" : "js"}`, import.meta.url), {
      // Flags of the process may not be for threads; where packages resolve to sources they must here, too.
      execArgv: isSource ? ["--conditions=@mon/source"] : [],
      // For what is new; left to itself it grows to 192 MiB where there is much memory.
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
    worker.on("exit", (code) => end(`an end with code ${code}`));
    return worker;
  }

  /** Ends the thread; blocks that are under way are left as they are. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#worker?.terminate();
  }
}

function threadError(reason: string): StoreError {
  return new StoreError("STORE_UNAVAILABLE", `the thread that encodes blocks failed: ${reason}`);
}
