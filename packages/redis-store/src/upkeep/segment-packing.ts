import { randomBytes } from "node:crypto";
import type { Partition } from "@mon/store";
import type { PackResult } from "@mon/store/internal";
import { bytesOfJob, type SegmentJob } from "../block-encoding.ts";
import type { EncoderThread } from "../encoder-thread.ts";
import { dayStart } from "../keys/key-space.ts";
import { hoursOf, originOf } from "../keys/segment-field.ts";
import type { BlockListing } from "../read/block-contents.ts";
import { fetchChunks } from "../read/chunk-reader.ts";
import type { FragmentPlace } from "../read/fragment-reader.ts";
import { HostLink, valuesOf } from "../read/host-link.ts";
import type { SegmentPlace } from "../read/packed-list.ts";
import { fetchSegments } from "../read/segment-reader.ts";
import type { BucketDeps } from "../read/stored-fragments.ts";
import { fetchSeriesLists, rowsOf, runsOf } from "../read/unpacked-reader.ts";
import { mergeBytesMax } from "../segments/merge-plan.ts";
import type { Segment } from "../segments/sections.ts";
import type { Servers } from "../servers/servers.ts";
import {
  deletePacked,
  readDeleteToken,
  replaceInClosedBlock,
  valuesOfSegment,
  writePacked,
} from "./replacement.ts";

export interface PackingDeps extends BucketDeps {
  readonly servers: Servers;
  readonly retentionMs: (hostId: string) => number;
  readonly encoder: EncoderThread;
}

/** `left`: the input is damaged, or packing would not shrink it. `changed`: another packer or a failover interfered. */
export type PackOutcome = Omit<PackResult, "blocks"> | "left" | "changed";

/** Once an open block has this many segments, the next one replaces them all, so that queries read few segments. */
const partialSegmentsMax = 3;
/** The maximum bytes of fragments for one segment, and the number of fragments fetched in one round trip. */
const fragmentBytesMax = 32 * 1024 * 1024;
const fragmentsPerPage = 64;

/**
 * Packs the listed fragments and chunks of a block into a segment. Existing segments that cover only this block are merged in:
 * always for a closed block, and for an open block once there are several. Only the data that was read is deleted (R13).
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function packSegment(
  deps: PackingDeps,
  partition: Partition,
  listing: BlockListing,
  isClosed: boolean,
): Promise<PackOutcome> {
  const { hostId, blockStartMs } = partition;
  const link = new HostLink(deps, hostId);
  const originMs = originOf(blockStartMs);
  const hours = hoursOf(originMs, [blockStartMs]);
  const own = listing.segments.filter((segment) => segment.hours === hours);
  const merges =
    (isClosed || own.length >= partialSegmentsMax) &&
    own.reduce((sum, { bytes }) => sum + bytes, 0) <= mergeBytesMax;
  const replacedSegments = merges ? own : [];
  const deleteToken = await readDeleteToken(link);
  const unpacked = await fetchUnpacked(link, listing.places);
  let isDamaged = false;
  const chunks = await fetchChunks(link, listing.chunks, {
    range: { startMs: Number.NEGATIVE_INFINITY, endMs: Number.POSITIVE_INFINITY },
    wants: () => true,
    onDamage: () => {
      isDamaged = true;
    },
  });
  const segments = await fetchSegments(link, replacedSegments);
  if (chunks === undefined || segments === undefined) return "changed";
  if (isDamaged || unpacked === undefined) return "left";

  const { fragments, lists, places, isComplete } = unpacked;
  const isPartial = !(isClosed && isComplete);
  const parts = chunks.map(({ header, columns }) => ({ header, columns }));
  const block = { fragments, lists, chunks: parts };
  const job: SegmentJob = {
    format: "segment",
    id: newSegmentId(),
    originMs,
    isPartial,
    segments,
    hours,
    block,
  };
  const bytesBefore = bytesOfJob(job);
  const encoding = await deps.encoder.encode(job);
  if (encoding.kind !== "segment") return "left";
  const bytesAfter = encoding.segment.name.bytes;
  if (listing.segments.length + chunks.length === 0 && bytesAfter >= bytesBefore) return "left";

  const field = await writeSegment(deps, hostId, encoding.segment, deleteToken);
  const replaced = { chunks, segments: replacedSegments, fragments: places };
  const isReplaced = isClosed
    ? await replaceInClosedBlock(deps, partition, field, replaced, listing.buckets)
    : await deletePacked(deps, partition, field, replaced);
  return isReplaced ? { bytesBefore, bytesAfter } : "changed";
}

/**
 * Replaces segments of one day with a single segment. It keeps the hours in the bit mask `hours`, by default all. If a segment is
 * damaged, nothing changes.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function mergeSegments(
  deps: PackingDeps,
  hostId: string,
  places: readonly SegmentPlace[],
  hours: number = 2 ** 24 - 1,
): Promise<void> {
  const link = new HostLink(deps, hostId);
  const deleteToken = await readDeleteToken(link);
  const segments = await fetchSegments(link, places);
  if (segments === undefined) return;
  const { originMs } = places[0]!;
  const job: SegmentJob = {
    format: "segment",
    id: newSegmentId(),
    originMs,
    isPartial: false,
    segments,
    hours,
  };
  const encoding = await deps.encoder.encode(job);
  if (encoding.kind !== "segment") return;
  const field = await writeSegment(deps, hostId, encoding.segment, deleteToken);
  await deletePacked(deps, { hostId, blockStartMs: originMs }, field, { segments: places });
}

/** Ids are random, so two packers never write or delete each other's sections. */
export function newSegmentId(): string {
  return randomBytes(8).toString("latin1");
}

/** @returns the field that names the segment */
async function writeSegment(
  deps: PackingDeps,
  hostId: string,
  segment: Segment,
  deleteToken: string,
): Promise<Uint8Array> {
  const values = valuesOfSegment(segment);
  await writePacked(deps, hostId, dayStart(segment.name.originMs), values, deleteToken);
  return values.field;
}

/** Fragments as they are stored. */
interface Unpacked extends Pick<NonNullable<SegmentJob["block"]>, "fragments" | "lists"> {
  /** The locations of the fetched fragments. */
  readonly places: readonly FragmentPlace[];
  /** False if the size limit was reached, so that the newest fragments were not fetched. */
  readonly isComplete: boolean;
}

/** Fetches fragments without expanding the values-only ones. Returns undefined if a series list is damaged. */
async function fetchUnpacked(
  link: HostLink,
  listed: readonly FragmentPlace[],
): Promise<Unpacked | undefined> {
  const bodies = new Map<FragmentPlace, Uint8Array>();
  let next = 0;
  for (let bytes = 0; next < listed.length && bytes < fragmentBytesMax; next += fragmentsPerPage) {
    const buckets = [
      ...Map.groupBy(listed.slice(next, next + fragmentsPerPage), (place) => place.bucketStartMs),
    ];
    const replies = await link.each(buckets, (commands, [start, places]) => {
      commands
        .begin(2 + places.length)
        .text("HMGET")
        .text(link.keys.metrics(link.hostId, start));
      for (const { field } of places) commands.bytes(field);
    });
    for (const [i, [, places]] of buckets.entries()) {
      for (const [j, body] of valuesOf(replies[i]).entries()) {
        if (body !== undefined) bodies.set(places[j]!, body);
        bytes += body?.length ?? 0;
      }
    }
  }
  const runs = runsOf(listed.filter((place) => bodies.has(place)));
  const byValues = runs.filter(({ seriesListId }) => seriesListId !== undefined);
  const seriesLists = await fetchSeriesLists(link, byValues);
  if (seriesLists.includes("damaged")) return undefined;
  const rowsAt = (places: readonly FragmentPlace[]) =>
    rowsOf(
      places,
      places.map((place) => bodies.get(place)),
    );
  const whole = runs.flatMap((run) => (run.seriesListId === undefined ? run.places : []));
  const found = byValues.flatMap(({ places }, i) => {
    const seriesList = seriesLists[i];
    return seriesList instanceof Uint8Array ? [{ seriesList, places }] : [];
  });
  return {
    fragments: rowsAt(whole).sort((a, b) => a.timestampMs - b.timestampMs),
    lists: found.map(({ seriesList, places }) => ({ seriesList, rows: rowsAt(places) })),
    places: [...whole, ...found.flatMap(({ places }) => places)],
    isComplete: next >= listed.length,
  };
}
