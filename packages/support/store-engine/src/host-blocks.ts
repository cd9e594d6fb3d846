import { blockMs, blockStart } from "@mon/store";
import { isHostId } from "@mon/store/internal";
import { maxInstantMs } from "./database/key.ts";

/** @throws {RangeError} if the string is not a valid host id */
export function assertHostId(hostId: string): void {
  if (isHostId(hostId)) return;
  throw new RangeError(`expected a host id of 1 to 128 of A-Z a-z 0-9 . _ -, got ${JSON.stringify(hostId)}`);
}

/** @throws {RangeError} if the timestamp is not an integer that a `Date` can hold */
export function assertInstant(timestampMs: number): void {
  if (Number.isInteger(timestampMs) && timestampMs <= maxInstantMs && timestampMs >= -maxInstantMs) return;
  throw new RangeError(`expected a timestamp of integer milliseconds, got ${timestampMs}`);
}

/** Where the blocks of one host begin, without hashing its id each time. */
export class HostBlocks {
  readonly #offsetMs: number;

  constructor(hostId: string) {
    this.#offsetMs = (blockStart(hostId, 0) + blockMs) % blockMs;
  }

  /** The start of the block that holds a timestamp, as `blockStart` of `@mon/store` gives it. */
  startOf(timestampMs: number): number {
    const remainder = (timestampMs - this.#offsetMs) % blockMs;
    return timestampMs - (remainder < 0 ? remainder + blockMs : remainder);
  }
}

/** The last millisecond of a block. */
export function blockEnd(blockStartMs: number): number {
  return blockStartMs + blockMs - 1;
}
