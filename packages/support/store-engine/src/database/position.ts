import type { Batch } from "./batch.ts";
import { singleKey, space } from "./key.ts";
import { jsonOfPayload, jsonPayload } from "./record.ts";

/** The payload of the `p` record, which says where recovery starts. */
export interface Position {
  /** The lowest sequence of a batch whose sequence record is still kept. */
  readonly baseline: number;
  /** All records of the journal up to this sequence are flushed. */
  readonly settled: number;
}

/** The position of a new store. */
export const startPosition: Position = { baseline: 1, settled: 0 };

export const positionKey: Uint8Array = singleKey(space.position);

export function putPosition(batch: Batch, { baseline, settled }: Position): void {
  batch.put(positionKey, jsonPayload({ baseline, settled }));
}

/** Reads what {@link putPosition} wrote. */
export function positionOf(payload: Uint8Array): Position {
  return { ...startPosition, ...jsonOfPayload<Partial<Position>>(payload) };
}
