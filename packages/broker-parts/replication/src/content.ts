import { fragmentId } from "@mon/store";
import type { Piece, PieceName } from "@mon/store/internal";

/** Identifies a piece of a partition by its timestamp and the hash of its bytes. */
export interface ContentId extends PieceName {
  /** The length of the piece in bytes. */
  readonly size: number;
}

/** Returns the content id of a piece, without its bytes. */
export function contentIdOf({ timestampMs, idHigh, idLow, bytes }: Piece): ContentId {
  return { timestampMs, idHigh, idLow, size: bytes.length };
}

/** Returns a map key for a content id. It is unique only within one host. */
export function contentKey(id: PieceName): string {
  return `${id.timestampMs}/${fragmentId(id)}`;
}

/** A sum of 64-bit numbers modulo 2⁶⁴, stored as two 32-bit halves. It does not depend on the order of the numbers. */
export class Sum64 {
  high = 0;
  low = 0;
  count = 0;

  add(high: number, low: number): void {
    const sum = this.low + low;
    this.low = sum >>> 0;
    this.high = (this.high + high + (sum > 0xffff_ffff ? 1 : 0)) >>> 0;
    this.count++;
  }

  /** Whether both the count and the sum are equal. */
  equals(other: Sum64): boolean {
    return this.count === other.count && this.high === other.high && this.low === other.low;
  }
}

/** Counts and sums content ids. A copy is complete when the acknowledged ids give the same result as the manifest (R24). */
export function sumOf(ids: Iterable<ContentId>): Sum64 {
  const sum = new Sum64();
  for (const { idHigh, idLow } of ids) sum.add(idHigh, idLow);
  return sum;
}
