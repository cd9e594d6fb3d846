import { blockMs } from "@mon/store";
import { HostBlocks } from "../host-blocks.ts";
import { NumberTable } from "./number-table.ts";
import { idEndOf } from "./target-keys.ts";
import type { TargetList } from "./target-list.ts";

/** When a host has samples in a segment. */
export interface HostHours {
  /** It has one bit for each hour of the window in which the host has samples. */
  readonly hours: number;
  /** The start of the host's block in the first hour of the window. */
  readonly firstBlockMs: number;
  readonly minMs: number;
  readonly maxMs: number;
}

/** A host in a segment. Its targets are the indexes from `firstTarget` up to, but not including, `endTarget`. */
export interface SegmentHost extends HostHours {
  readonly hostId: string;
  /** The index of its time sets in `Directory.times`. */
  readonly index: number;
  readonly firstTarget: number;
  readonly endTarget: number;
}

/** Times are relative to the start of the window. `firstBlock` is −1 until it is needed, because it takes a hash of the id. */
const column = { firstTarget: 0, endTarget: 1, hours: 2, min: 3, max: 4, firstBlock: 5 } as const;
const columns = 6;

const char = {
  quote: 0x22,
  comma: 0x2c,
  minus: 0x2d,
  zero: 0x30,
  nine: 0x39,
  open: 0x5b,
  close: 0x5d,
} as const;

/** The hosts of a segment in order of id, as rows of numbers. Each call returns new objects. */
export class HostList {
  /** The size of each host's time sets. */
  readonly timesBytes: Uint32Array;
  readonly #rows = new NumberTable(columns);
  readonly #targets: TargetList;
  /** The host of each target, or −1 if that host has no samples. */
  readonly #hostOfTarget: Int32Array;
  readonly #windowMs: number;

  /**
   * @param json - the elements of a JSON array of `HostRecord`
   * @throws {RangeError} if they are malformed
   */
  constructor(json: Uint8Array, targets: TargetList, windowMs: number) {
    this.#targets = targets;
    this.#windowMs = windowMs;
    this.#hostOfTarget = new Int32Array(targets.length).fill(-1);
    const rows = this.#rows;
    const timesBytes = new Uint32Array(targets.length);
    const numbers = new Float64Array(4);
    for (let at = 0, target = 0; at < json.length; ) {
      if (json[at] !== char.open || json[at + 1] !== char.quote) throw malformed(at);
      const idEnd = idEndOf(json, at);
      const row = rows.add();
      for (; target < targets.length; target++) {
        const order = targets.compareHostId(target, json, at + 2, idEnd);
        if (order > 0) break;
        if (order < 0) continue;
        if (rows.get(row, column.endTarget) === 0) rows.set(row, column.firstTarget, target);
        rows.set(row, column.endTarget, target + 1);
        this.#hostOfTarget[target] = row;
      }
      if (rows.get(row, column.endTarget) === 0) throw malformed(at);
      at = readNumbers(json, idEnd + 1, numbers) + 1;
      rows.set(row, column.hours, numbers[0]!);
      rows.set(row, column.min, numbers[1]! - windowMs);
      rows.set(row, column.max, numbers[2]! - windowMs);
      rows.set(row, column.firstBlock, -1);
      timesBytes[row] = numbers[3]!;
    }
    this.timesBytes = timesBytes.slice(0, rows.size);
  }

  get size(): number {
    return this.#rows.size;
  }

  get memoryBytes(): number {
    return this.#rows.memoryBytes + this.#hostOfTarget.byteLength + this.timesBytes.byteLength;
  }

  /** O(log hosts). */
  get(hostId: string): SegmentHost | undefined {
    const index = this.#search(hostId);
    return index < 0 ? undefined : this.#at(index, hostId);
  }

  /** Returns the index of the last host whose id is not greater, or −1. */
  lastIndexUpTo(hostId: string): number {
    const index = this.#search(hostId);
    return index < 0 ? ~index - 1 : index;
  }

  /** Returns the index of a host, or else the complement of the index that it would have. */
  #search(hostId: string): number {
    const id = idBytes(hostId);
    let low = 0;
    for (let high = this.size; low < high; ) {
      const middle = (low + high) >>> 1;
      const order = this.#targets.compareHostId(
        this.#rows.get(middle, column.firstTarget),
        id,
        0,
        hostId.length,
      );
      if (order === 0) return middle;
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  /** Returns undefined if the target's host has no samples in the segment. */
  ofTarget(target: number): SegmentHost | undefined {
    const index = this.indexOfTarget(target);
    return index < 0 ? undefined : this.#at(index, this.#targets.hostIdAt(target));
  }

  /** Returns the index of a target's host, or −1. */
  indexOfTarget(target: number): number {
    return this.#hostOfTarget[target] ?? -1;
  }

  /** Returns `HostHours.hours` of a host. */
  hoursAt(index: number): number {
    return this.#rows.get(index, column.hours);
  }

  /** Yields the ids of the hosts with indexes in [`first`, `end`). */
  *keys(first = 0, end: number = this.size): Generator<string, void> {
    for (let index = first; index < Math.min(end, this.size); index++)
      yield this.#targets.hostIdAt(this.#rows.get(index, column.firstTarget));
  }

  *values(): Generator<SegmentHost, void> {
    for (let index = 0; index < this.size; index++)
      yield this.ofTarget(this.#rows.get(index, column.firstTarget))!;
  }

  /** Yields the hosts that have samples in any of some hours of the window, given as one bit each. The others are not decoded. */
  *withHours(hours: number): Generator<SegmentHost, void> {
    for (let index = 0; index < this.size; index++)
      if ((this.hoursAt(index) & hours) !== 0)
        yield this.ofTarget(this.#rows.get(index, column.firstTarget))!;
  }

  #at(index: number, hostId: string): SegmentHost {
    const rows = this.#rows;
    const windowMs = this.#windowMs;
    if (rows.get(index, column.firstBlock) < 0)
      rows.set(index, column.firstBlock, new HostBlocks(hostId).startOf(windowMs + blockMs - 1) - windowMs);
    return {
      hostId,
      index,
      hours: rows.get(index, column.hours),
      firstBlockMs: windowMs + rows.get(index, column.firstBlock),
      minMs: windowMs + rows.get(index, column.min),
      maxMs: windowMs + rows.get(index, column.max),
      firstTarget: rows.get(index, column.firstTarget),
      endTarget: rows.get(index, column.endTarget),
    };
  }
}

/** Lists the indexes of a host's targets. */
export function targetsOf({ firstTarget, endTarget }: SegmentHost): number[] {
  const indexes: number[] = [];
  for (let index = firstTarget; index < endTarget; index++) indexes.push(index);
  return indexes;
}

let id = new Uint8Array(128);

/** Returns memory that starts with an id, and is valid until the next call. A character that is not ASCII matches no stored id. */
function idBytes(hostId: string): Uint8Array {
  if (hostId.length > id.length) id = new Uint8Array(hostId.length);
  for (let i = 0; i < hostId.length; i++) id[i] = Math.min(hostId.charCodeAt(i), 0xff);
  return id;
}

/** Reads integers, each of which follows a comma, and the bracket after them. @returns the offset after that bracket */
function readNumbers(json: Uint8Array, start: number, numbers: Float64Array): number {
  let at = start;
  for (let i = 0; i < numbers.length; i++) {
    if (json[at++] !== char.comma) throw malformed(at);
    const sign = json[at] === char.minus ? -1 : 1;
    if (sign < 0) at++;
    let number = 0;
    for (; json[at]! >= char.zero && json[at]! <= char.nine; at++)
      number = 10 * number + (json[at]! - char.zero);
    numbers[i] = sign * number;
  }
  if (json[at] !== char.close) throw malformed(at);
  return at + 1;
}

function malformed(at: number): RangeError {
  return new RangeError(`the hosts of a directory are malformed at byte ${at}`);
}
