import type { MonClient, SampleInput } from "@mon/client";
import type { Logger } from "pino";
import { LogLimiter } from "../log-limiter.ts";
import { counter, gauge } from "../sample.ts";
import type { DiskBufferEvents, DiskBufferOptions } from "./disk-buffer.ts";

const messages = {
  full: "the disk buffer is full, so its oldest reports were dropped: raise --buffer-size",
  damaged: "skipped a torn or damaged part of the disk buffer",
  lock: "cannot lock the data directory",
  read: "cannot read a file of the disk buffer; it is kept",
  write: "cannot write to the disk buffer; reports wait in memory",
  delete: "cannot delete a delivered file of the disk buffer",
} as const;

/** Logs and counts the problems of the disk buffer. */
export class BufferMonitor implements DiskBufferEvents {
  readonly #options: DiskBufferOptions;
  readonly #client: Pick<MonClient, "countDropped" | "ledger">;
  readonly #log: Logger;
  readonly #limiter = new LogLimiter();
  #errors = 0;
  #damagedBytes = 0;

  constructor(options: DiskBufferOptions, client: Pick<MonClient, "countDropped" | "ledger">, log: Logger) {
    this.#options = options;
    this.#client = client;
    this.#log = log;
  }

  readonly onLost: DiskBufferEvents["onLost"] = (reason, loss) => {
    this.#client.countDropped(loss);
    if (reason === "damaged") {
      this.#damagedBytes += loss.bytes;
      this.#log.warn({ path: loss.path, bytes: loss.bytes }, messages.damaged);
    } else if (this.#limiter.allows(reason, performance.now())) this.#log.warn(loss, messages.full);
  };

  readonly onError: DiskBufferEvents["onError"] = (operation, error) => {
    this.#errors++;
    if (this.#limiter.allows(operation, performance.now()))
      this.#log.error({ directory: this.#options.directory, reason: error.message }, messages[operation]);
  };

  /** Returns the metrics of a buffer whose files have this size. */
  samples(bytes: number): SampleInput[] {
    return [
      gauge("mon_agent_buffer_bytes", bytes),
      gauge("mon_agent_buffer_limit_bytes", this.#options.bytesMax),
      counter("mon_agent_buffer_errors_total", this.#errors),
      counter("mon_agent_buffer_damaged_bytes_total", this.#damagedBytes),
      counter("mon_agent_samples_dropped_total", this.#client.ledger.samples.dropped),
    ];
  }
}
