import { setTimeout as delay } from "node:timers/promises";
import { Backoff } from "@mon/base/internal";
import type { Logger } from "@mon/runtime";
import { StoreError } from "@mon/store";
import type { MetadataAppender } from "@mon/store/internal";

/** The metadata that a host sends when it registers. */
type Metadata = Readonly<Record<string, string>>;

/** Dependencies of {@link MetadataWriter}. */
export interface MetadataWriterDeps {
  readonly store: MetadataAppender;
  readonly logger: Logger;
  /** Maximum number of hosts with pending metadata; by default 10,000. Metadata of further hosts is refused. */
  readonly hostsMax?: number;
}

/** Maximum number of concurrent writes. In a store with group commit they share a flush. */
const writesMax = 8;
/** The delay before a failed write is tried again. It doubles up to the second value. */
const retryMsMin = 250;
const retryMsMax = 10_000;

/** Metadata of a host that waits to be written, and the callers that wait for it. */
interface Waiting {
  metadata: Metadata;
  readonly written: PromiseWithResolvers<void>;
}

/**
 * Writes the metadata of hosts in the background. Pending metadata of one host is merged, with the newer value winning, and
 * failed writes are retried. Pending metadata is lost in a crash, but hosts send it again when they reconnect.
 */
export class MetadataWriter {
  readonly #deps: MetadataWriterDeps;
  readonly #hostsMax: number;
  readonly #waiting = new Map<string, Waiting>();
  readonly #stopped = new AbortController();
  /** Hosts with a write in flight. Each has at most one, so that an older write cannot overwrite a newer one. */
  readonly #inFlight = new Set<string>();
  readonly #backoff = new Backoff({ msMin: retryMsMin, msMax: retryMsMax });
  #isPausing = false;
  #idle: (() => void)[] = [];

  constructor(deps: MetadataWriterDeps) {
    this.#deps = deps;
    this.#hostsMax = deps.hostsMax ?? 10_000;
  }

  /** The number of hosts whose metadata is queued or being written. */
  get pending(): number {
    return this.#waiting.size + this.#inFlight.size;
  }

  /**
   * Queues metadata to be written.
   *
   * @returns a promise that resolves when it is stored, and never rejects; undefined if the queue is full or the writer has
   *   stopped
   */
  take(hostId: string, metadata: Metadata): Promise<void> | undefined {
    const waiting = this.#waiting.get(hostId);
    if (waiting !== undefined) {
      waiting.metadata = { ...waiting.metadata, ...metadata };
      return waiting.written.promise;
    }
    if (this.pending >= this.#hostsMax || this.#stopped.signal.aborted) return undefined;
    const written = Promise.withResolvers<void>();
    this.#waiting.set(hostId, { metadata, written });
    this.#pump();
    return written.promise;
  }

  /** Accepts no more; resolves when everything is written, or the store is unavailable. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    if (this.#inFlight.size > 0 || (this.#waiting.size > 0 && !this.#isPausing))
      await new Promise<void>((resolve) => this.#idle.push(resolve));
  }

  #pump(): void {
    for (const [hostId, waiting] of this.#waiting) {
      if (this.#inFlight.size >= writesMax || this.#isPausing) break;
      if (this.#inFlight.has(hostId)) continue;
      this.#waiting.delete(hostId);
      this.#inFlight.add(hostId);
      void this.#write(hostId, waiting);
    }
    const hasStopped = this.#isPausing && this.#stopped.signal.aborted;
    if (this.#inFlight.size === 0 && (this.#waiting.size === 0 || hasStopped))
      for (const resolve of this.#idle.splice(0)) resolve();
  }

  async #write(hostId: string, waiting: Waiting): Promise<void> {
    const { store, logger } = this.#deps;
    try {
      await store.setMetadata(hostId, waiting.metadata);
      this.#backoff.reset();
      waiting.written.resolve();
    } catch (error) {
      if (error instanceof StoreError && error.code === "STORE_UNAVAILABLE") this.#putBack(hostId, waiting);
      else {
        logger.error({ err: error, hostId }, "could not store a host's metadata");
        waiting.written.resolve();
      }
    }
    this.#inFlight.delete(hostId);
    this.#pump();
  }

  #putBack(hostId: string, waiting: Waiting): void {
    const newer = this.#waiting.get(hostId);
    this.#waiting.set(hostId, {
      metadata: { ...waiting.metadata, ...newer?.metadata },
      written: waiting.written,
    });
    if (newer !== undefined) void waiting.written.promise.then(newer.written.resolve);
    if (!this.#isPausing) void this.#pause();
  }

  async #pause(): Promise<void> {
    this.#isPausing = true;
    const { signal } = this.#stopped;
    await delay(this.#backoff.next(), undefined, { signal, ref: false }).catch(() => {});
    // A stopping broker does not try again.
    if (signal.aborted) return;
    this.#isPausing = false;
    this.#pump();
  }
}
