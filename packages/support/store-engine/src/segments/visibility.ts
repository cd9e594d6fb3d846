import { blockMs, type TimeRange } from "@mon/store";
import type { Window } from "./format.ts";
import type { HostHours } from "./host-list.ts";
import type { SlicedHost } from "./host-slice.ts";

/** The partitions of a segment that count as deleted. They stay in the file until it is merged or removed. */
export interface Hidden {
  /** Blocks that end at or before this time are past retention. */
  readonly trimmedMs: number;
  /** For each host id, one bit for each hour of the window that was removed. */
  readonly removed: ReadonlyMap<string, number>;
}

/** Returns one bit for each hour of the window in which a host has samples that are not hidden. */
export function visibleHours(host: SlicedHost, { trimmedMs, removed }: Hidden): number {
  const trimmed = hoursBelow(Math.floor((trimmedMs - host.firstBlockMs) / blockMs));
  return host.hours & ~trimmed & ~(removed.get(host.hostId) ?? 0);
}

/** Returns one bit for each hour of the window in which a host may have samples of a range. */
export function hoursIn({ firstBlockMs, minMs, maxMs }: HostHours, { startMs, endMs }: TimeRange): number {
  if (startMs > maxMs || endMs < minMs) return 0;
  const first = Math.floor((startMs - firstBlockMs) / blockMs);
  return hoursBelow(Math.floor((endMs - firstBlockMs) / blockMs) + 1) & ~hoursBelow(first);
}

/** Returns the hours that {@link hoursIn} can give for any host of a window. Their blocks start up to an hour later than the window's. */
export function hoursOfAnyHost({ startHour }: Window, { startMs, endMs }: TimeRange): number {
  const first = Math.floor(startMs / blockMs) - startHour - 1;
  return hoursBelow(Math.floor(endMs / blockMs) - startHour + 1) & ~hoursBelow(first);
}

/** Returns one bit for each of a host's hours of the window in which a range has all of its samples. */
export function hoursWithin(
  { firstBlockMs, minMs, maxMs }: HostHours,
  { startMs, endMs }: TimeRange,
): number {
  const first = startMs <= minMs ? 0 : Math.ceil((startMs - firstBlockMs) / blockMs);
  const end = endMs >= maxMs ? 24 : Math.floor((endMs + 1 - firstBlockMs) / blockMs);
  return hoursBelow(end) & ~hoursBelow(first);
}

/** Lists the starts of a host's blocks in some hours, ascending. */
export function blockStartsOf({ firstBlockMs }: HostHours, hours: number): number[] {
  const starts: number[] = [];
  for (let hour = 0; hours >>> hour !== 0; hour++)
    if ((hours >>> hour) & 1) starts.push(firstBlockMs + hour * blockMs);
  return starts;
}

function hoursBelow(hour: number): number {
  return (1 << Math.max(0, Math.min(hour, 24))) - 1;
}
