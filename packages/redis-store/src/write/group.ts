import type { Fragment } from "@mon/store";
import type { SeriesEntry } from "../keys/series-entry.ts";
import type { KnownLayout } from "../series-lists/known-series-list.ts";
import type { GroupFragments } from "./group-fragments.ts";
import type { WriterHost } from "./writer-host.ts";

/** The maximum number of fragments in a group. Lua's `unpack` handles only a few thousand arguments. */
const groupFragmentsMax = 1_000;

/** Fragments of one bucket of one host, which are written atomically. */
export interface Group extends GroupFragments {
  readonly writerHost: WriterHost;
  /** New series that are stored together with the fragments. */
  newSeries: SeriesEntry[];
  /** The previous group of the same host in this write. */
  readonly previous: Group | undefined;
}

/** @param previous - the previous group of the same host in this write */
export function emptyGroup(
  writerHost: WriterHost,
  bucketStartMs: number,
  previous: Group | undefined,
): Group {
  return { writerHost, bucketStartMs, places: [], layouts: [], newest: [], newSeries: [], previous };
}

/**
 * Whether a fragment can be added to a group. It must not have the same series list and timestamp as a different newest fragment
 * of the group, because the script compares fragments only with stored ones, not with each other.
 */
export function hasRoom(
  { bucketStartMs, places, layouts, newest }: Group,
  startMs: number,
  fragment: Fragment,
  { seriesList }: KnownLayout,
  admitted: readonly Fragment[],
): boolean {
  if (bucketStartMs !== startMs || places.length === groupFragmentsMax) return false;
  for (const position of newest) {
    if (layouts[position]!.seriesList.id !== seriesList.id) continue;
    const rival = admitted[places[position]!]!;
    return rival.timestampMs !== fragment.timestampMs || isSame(rival, fragment);
  }
  return true;
}

function isSame(a: Fragment, b: Fragment): boolean {
  return a.idHigh === b.idHigh && a.idLow === b.idLow;
}

export function addTo(group: Group, place: number, layout: KnownLayout, admitted: readonly Fragment[]): void {
  const { places, layouts, newest } = group;
  const position = places.length;
  places.push(place);
  layouts.push(layout);
  const index = newest.findIndex((rival) => layouts[rival]!.seriesList.id === layout.seriesList.id);
  if (index < 0) newest.push(position);
  else if (admitted[place]!.timestampMs > admitted[places[newest[index]!]!]!.timestampMs)
    newest[index] = position;
}
