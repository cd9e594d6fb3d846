import type { HostList } from "../segments/host-list.ts";

/** The checksums of a segment's partitions. Only brokers that compare copies load them. */
export class SegmentChecksums {
  /** The two halves of each checksum, by host and then by hour. Hours without samples have no entry. */
  readonly words: Int32Array;
  /** For each host of the directory, the index of its first word. */
  readonly starts: Int32Array;

  /** @throws {RangeError} unless the directory has one checksum for each partition */
  constructor(hosts: HostList, checksums = "") {
    this.words = new Int32Array(new Uint8Array(Buffer.from(checksums, "base64")).buffer);
    this.starts = new Int32Array(hosts.size);
    let length = 0;
    for (let index = 0; index < hosts.size; index++) {
      this.starts[index] = length;
      for (let left = hosts.hoursAt(index); left !== 0; left &= left - 1) length += 2;
    }
    if (length !== this.words.length)
      throw new RangeError(`expected ${length / 2} checksums, got ${this.words.length / 2}`);
  }

  get memoryBytes(): number {
    return this.words.byteLength + this.starts.byteLength;
  }
}

/** Returns the field `checksums` of a directory, given the two halves of each. */
export function formatChecksums(halves: readonly number[]): string {
  return Buffer.from(new Int32Array(halves).buffer).toString("base64");
}
