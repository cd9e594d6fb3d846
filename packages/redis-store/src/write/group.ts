import type { Fragment } from "@mon/store";
import type { SeriesEntry } from "../keys/series-entry.ts";
import type { KnownLayout } from "../series-lists/known-series-list.ts";
import type { GroupFragments } from "./group-fragments.ts";
import type { WriterHost } from "./writer-host.ts";

/** Fragments that are written at once: Lua passes no more than some thousand arguments on. */
const groupFragmentsMax = 1_000;

/** Fragments of one bucket of one host, which are written together: all of them or none. */
export interface Group extends GroupFragments {
  readonly writerHost: WriterHost;
  /** To be made durable with it. */
  newSeries: SeriesEntry[];
  /** The group before it of the same host. */
  readonly previous: Group | undefined;
}

/** @param previous - the group before it of the same host */
export function emptyGroup(
  writerHost: WriterHost,
  bucketStartMs: number,
  previous: Group | undefined,
): Group {
  return { writerHost, bucketStartMs, places: [], layouts: [], newest: [], newSeries: [], previous };
}

/**
 * Whether a group can take a fragment. It has at most one fragment of each series list and instant: the script compares
 * fragments with what the host had before, not with each other.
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
