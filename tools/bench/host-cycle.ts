import { hostsMax } from "./corpus.ts";

/**
 * Cycles through the hosts, with a later timestamp in each pass, so that no host reports twice for one timestamp. The
 * timestamp is the clock's time, but at least one millisecond after that of the previous pass.
 */
export class HostCycle {
  /** The number of the host that reports. */
  host = -1;
  /** The report's timestamp, as the two halves of an unsigned 64-bit integer. */
  timestampLow = 0;
  timestampHigh = 0;

  /** The numbers of the reporting hosts, in order. */
  readonly #hosts: readonly number[];
  #at = -1;
  readonly #now: () => number;
  #timestampMs = 0;

  /**
   * @param hosts - a count, or a list of host numbers
   * @param now - returns milliseconds since the Unix epoch
   */
  constructor(hosts: number | readonly number[], now: () => number) {
    const count = typeof hosts === "number" ? hosts : hosts.length;
    if (!(Number.isInteger(count) && count >= 1 && count <= hostsMax)) {
      throw new RangeError(`expected 1 to ${hostsMax} hosts, got ${count}`);
    }
    this.#hosts = typeof hosts === "number" ? Array.from({ length: count }, (_, host) => host) : hosts;
    this.#now = now;
  }

  /** Moves on to the next report. */
  next(): void {
    if (++this.#at === this.#hosts.length) this.#at = 0;
    this.host = this.#hosts[this.#at]!;
    if (this.#at > 0) return;
    this.#timestampMs = Math.max(this.#now(), this.#timestampMs + 1);
    this.timestampLow = this.#timestampMs >>> 0;
    this.timestampHigh = Math.floor(this.#timestampMs / 2 ** 32);
  }
}
