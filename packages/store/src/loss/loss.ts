import { createHash } from "node:crypto";
import { blockMs } from "../fragment/block.ts";
import { allTime, type TimeRange } from "../sample/time-range.ts";

/** Acknowledged samples that may be missing. */
export interface Loss {
  /** Identifies the loss among those of its source. */
  readonly id: string;
  /** Names the cause and the time range, for responses and logs. */
  readonly reason: string;
  /** The timestamps of the samples. Both ends are within `allTime`. */
  readonly range: TimeRange;
  /** The hosts of the samples; absent if any host may be affected. */
  readonly hostIds?: readonly string[] | undefined;
  /** The lost copies of the samples. If none is known, no backup can end the loss. */
  readonly copies: readonly LostCopy[];
  /** How many of these copies must be recovered to have every sample again; at least 1. */
  readonly copiesNeeded: number;
}

/** One store's copy of lost samples. */
export interface LostCopy {
  /** The id of the store; empty if it is unknown. */
  readonly storeId: string;
  /** The broker that had the store; empty if it is unknown. */
  readonly brokerId: string;
  /** No lost sample was written to the store after this time, in milliseconds since the Unix epoch. */
  readonly lastWriteMs: number;
  /** If the whole broker is gone, its incarnation, by which its disk is recognized when it returns. */
  readonly incarnation?: string | undefined;
}

/** Some hosts, or all, in a time range. */
export type LossExtent = Pick<Loss, "range" | "hostIds">;

/** A loss of more hosts than this does not list them. */
const hostsMax = 32;

/** Returns {@link Loss.hostIds} for the affected hosts. */
export function listedHosts(hostIds: Iterable<string>): string[] | undefined {
  const distinct = [...new Set(hostIds)];
  return distinct.length === 0 || distinct.length > hostsMax ? undefined : distinct.sort();
}

/** Returns the extent of a partition. */
export function extentOf({
  hostId,
  blockStartMs,
}: {
  readonly hostId: string;
  readonly blockStartMs: number;
}): LossExtent {
  return { hostIds: [hostId], range: { startMs: blockStartMs, endMs: blockStartMs + blockMs - 1 } };
}

/** Whether two extents may have a sample in common. */
export function overlaps(a: LossExtent, b: LossExtent): boolean {
  if (a.range.startMs > b.range.endMs || a.range.endMs < b.range.startMs) return false;
  const { hostIds } = b;
  return a.hostIds === undefined || hostIds === undefined || a.hostIds.some((id) => hostIds.includes(id));
}

/** Derives a short id, so that brokers that find the same loss give it the same id. */
export function lossId(...facts: readonly unknown[]): string {
  return createHash("sha256").update(JSON.stringify(facts)).digest("hex").slice(0, 12);
}

/** Returns the range of a loss, limited to `allTime`, and a reason that names it after the cause. */
export function describeRange(cause: string, given: TimeRange): Pick<Loss, "reason" | "range"> {
  const startMs = Math.max(Math.floor(given.startMs), allTime.startMs);
  const endMs = Math.min(Math.ceil(given.endMs), allTime.endMs);
  const from = startMs === allTime.startMs ? "up" : `from ${new Date(startMs).toISOString()}`;
  const reason = `${cause}; samples ${from} to ${new Date(endMs).toISOString()} may be missing`;
  return { reason, range: { startMs, endMs } };
}

/** Returns a loss of which no copy is known. */
export function lossWithoutCopies(cause: string, range: TimeRange): Loss {
  return { id: lossId(cause, range), ...describeRange(cause, range), copies: [], copiesNeeded: 1 };
}

/** Validates a loss that was parsed from JSON. */
export function isLoss(value: unknown): value is Loss {
  const { id, reason, range, hostIds = [], copies, copiesNeeded } = Object(value);
  return (
    isStringList([id, reason]) &&
    [range?.startMs, range?.endMs].every(isTimestamp) &&
    isStringList(hostIds) &&
    Array.isArray(copies) &&
    copies.every(isLostCopy) &&
    Number.isInteger(copiesNeeded) &&
    copiesNeeded >= 1
  );
}

function isLostCopy(value: unknown): value is LostCopy {
  const { storeId, brokerId, lastWriteMs, incarnation = "" } = Object(value);
  return isStringList([storeId, brokerId, incarnation]) && isTimestamp(lastWriteMs);
}

export function isTimestamp(value: unknown): value is number {
  return typeof value === "number" && Math.abs(value) <= allTime.endMs;
}

export function isStringList(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string");
}
