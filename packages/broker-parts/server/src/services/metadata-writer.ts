import { setTimeout as delay } from "node:timers/promises";
import { Backoff } from "@mon/base";
import type { Logger } from "@mon/runtime";
import { type MetricStore, StoreError } from "@mon/store";

/** What a host says about itself when it registers. */
type Metadata = Readonly<Record<string, string>>;

/** What the writer works with. */
export interface MetadataWriterDeps {
  readonly store: Pick<MetricStore, "setMetadata">;
  readonly logger: Logger;
  /** Hosts whose metadata may wait, 10,000 by default; beyond, more is refused. */
  readonly hostsMax?: number;
}

/** Writes under way at a time: they share the flushes of a store that commits in groups. */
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
 * Writes the metadata of hosts in the background. Waiting metadata of one host is merged, the newer value wins, and failed writes are
 * tried again. What waits when the broker crashes is lost, and hosts send it again when they connect.
 */
export class MetadataWriter {
  readonly #deps: MetadataWriterDeps;
  readonly #hostsMax: number;
  readonly #waiting = new Map<string, Waiting>();
  readonly #stopped = new AbortController();
  /** Hosts with a write under way. There is one at a time, or an older one could overwrite a newer. */
  readonly #underWay = new Set<string>();
  readonly #backoff = new Backoff({ msMin: retryMsMin, msMax: retryMsMax });
  #isPausing = false;
  #idle: (() => void)[] = [];

  constructor(deps: MetadataWriterDeps) {
    this.#deps = deps;
    this.#hostsMax = deps.hostsMax ?? 10_000;
  }

  /** Hosts whose metadata waits. */
  get pending(): number {
    return this.#waiting.size + this.#underWay.size;
  }

  /**
   * Adds metadata to be written.
   *
   * @returns a promise that resolves when it is stored, and never rejects; undefined when there is no room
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
    if (this.#underWay.size > 0 || (this.#waiting.size > 0 && !this.#isPausing))
      await new Promise<void>((resolve) => this.#idle.push(resolve));
  }

  #pump(): void {
    for (const [hostId, waiting] of this.#waiting) {
      if (this.#underWay.size >= writesMax || this.#isPausing) break;
      if (this.#underWay.has(hostId)) continue;
      this.#waiting.delete(hostId);
      this.#underWay.add(hostId);
      void this.#write(hostId, waiting);
    }
    const hasStopped = this.#isPausing && this.#stopped.signal.aborted;
    if (this.#underWay.size === 0 && (this.#waiting.size === 0 || hasStopped))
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
        logger.error({ err: error, hostId }, "could not store what a host says of itself");
        waiting.written.resolve();
      }
    }
    this.#underWay.delete(hostId);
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
