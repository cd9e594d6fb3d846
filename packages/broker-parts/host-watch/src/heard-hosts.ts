import { SequentialMap } from "@mon/base/internal";
import { HeardHost } from "./heard-host.ts";

/** How many hosts a search for a dispensable one looks at. */
const searchedMax = 8;
/** A host is dispensable after this many milliseconds without a sighting. */
const silentMs = 600_000;
/** One of this many places is for the hosts that have found no other. */
const overflowParts = 8;

/**
 * The hosts that report to this broker, up to a limit. A new host replaces a pod, a function or a silent host, but not one that keeps
 * reporting: if a fleet is larger than the limit and reports in turn, that would evict every host before its next report. The remaining
 * new hosts share a few places in order of arrival.
 */
export class HeardHosts {
  readonly #main: HostRing;
  readonly #overflow: HostRing;

  constructor(hostsMax: number) {
    const overflowMax = Math.ceil(hostsMax / overflowParts);
    this.#main = new HostRing(Math.max(1, hostsMax - overflowMax));
    this.#overflow = new HostRing(overflowMax);
  }

  get(hostId: string): HeardHost | undefined {
    return this.#main.byId.get(hostId) ?? this.#overflow.byId.get(hostId);
  }

  *all(): Generator<HeardHost> {
    yield* this.#main.byId.values();
    yield* this.#overflow.byId.values();
  }

  /** Adds a host that is not known. O(1). */
  add(hostId: string, monotonicMs: number): HeardHost {
    const host = new HeardHost(hostId);
    for (let i = 0; i < searchedMax; i++) {
      const { next } = this.#main;
      if (next === undefined || isDispensable(next, monotonicMs)) return this.#main.replaceNext(host);
      this.#main.skip();
    }
    return this.#overflow.replaceNext(host);
  }
}

function isDispensable({ kind, seenMs }: HeardHost, monotonicMs: number): boolean {
  return kind === "instance" || monotonicMs - seenMs > silentMs;
}

/** A fixed number of places, which are visited in turn. */
class HostRing {
  readonly byId = new SequentialMap<HeardHost>();
  readonly #places: HeardHost[] = [];
  readonly #placesMax: number;
  #next = 0;

  constructor(placesMax: number) {
    this.#placesMax = placesMax;
  }

  /** The host in the next place; undefined if that is free. */
  get next(): HeardHost | undefined {
    return this.#places[this.#next];
  }

  skip(): void {
    this.#next = (this.#next + 1) % this.#placesMax;
  }

  replaceNext(host: HeardHost): HeardHost {
    const { next } = this;
    if (next !== undefined) {
      this.byId.delete(next.hostId);
      // Each host refers to an earlier one, so a host that stays would keep a chain of evicted ones in memory.
      next.mate = next.previous = undefined;
    }
    this.byId.set(host.hostId, host);
    this.#places[this.#next] = host;
    this.skip();
    return host;
  }
}
