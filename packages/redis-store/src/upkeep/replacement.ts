/** The two steps of packing (R13): write the new chunk or segment, then delete the data that it replaces. */

import { blockMs, type Partition, StoreError } from "@mon/store";
import type { EncodedChunk } from "@mon/store/internal";
import { chunkField, columnField } from "../keys/chunk-field.ts";
import { dayMs, dayStart, type KeySpace } from "../keys/key-space.ts";
import { sectionField, sectionFields, segmentField } from "../keys/segment-field.ts";
import { textOf } from "../read/ask.ts";
import type { FoundChunk } from "../read/chunk-reader.ts";
import type { FragmentPlace } from "../read/fragment-reader.ts";
import type { HostLink } from "../read/host-link.ts";
import type { SegmentPlace } from "../read/packed-list.ts";
import type { Segment } from "../segments/sections.ts";
import type { Copies } from "../servers/copies.ts";
import type { Servers, SlotAnswer } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { ReplyError } from "../wire/reply.ts";
import { callWithBuckets } from "../write/resolve-pointers.ts";
import { deletePackedScript, replaceScript } from "../write/scripts.ts";

export interface ReplacementDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
}

/** A chunk or a segment as Redis stores it. */
export interface PackedValues {
  /** Its field and value in the day's `chunks` hash. */
  readonly field: Uint8Array;
  readonly header: Uint8Array;
  /** Its fields and values in the day's `columns` hash. */
  readonly columns: readonly (readonly [field: Uint8Array, value: Uint8Array])[];
}

/** The stored data that a new chunk or segment replaces. */
export interface Replaced {
  readonly chunks?: readonly FoundChunk[];
  readonly segments?: readonly SegmentPlace[];
  readonly fragments?: readonly FragmentPlace[];
}

/** The maximum number of fragments that one script call deletes, because a script blocks the server. */
const fragmentsPerCall = 2_000;

/**
 * Adds the header of a chunk or segment if the host's delete token is unchanged. Otherwise it removes the columns that were just
 * written. KEYS: delete token, chunks, columns. ARGV: the token that was read, field, header, the fields of the columns.
 *
 * It is sent with EVAL instead of EVALSHA, because a NOSCRIPT error would not undo the rest of its transaction.
 */
const publishScript = `
if (redis.call('GET', KEYS[1]) or '') == ARGV[1] then return redis.call('HSET', KEYS[2], ARGV[2], ARGV[3]) end
if redis.call('HEXISTS', KEYS[2], ARGV[2]) == 1 then return 0 end
for i = 4, #ARGV do redis.call('HDEL', KEYS[3], ARGV[i]) end
return 0`;

export function valuesOfChunk(blockStartMs: number, chunk: EncodedChunk): PackedValues {
  const field = chunkField({ blockStartMs, ...chunk });
  const columns = chunk.columns.flatMap((column, index) =>
    column.length === 0 ? [] : [[columnField(field, index), column] as const],
  );
  return { field, header: chunk.header, columns };
}

export function valuesOfSegment({ name, seriesList, sections }: Segment): PackedValues {
  const columns = sections.map((value, i) => [Buffer.from(sectionField(name, i), "latin1"), value] as const);
  return { field: segmentField(name), header: seriesList, columns };
}

/** Reads a host's delete token. A packer does so before it reads any samples. @throws {StoreError} STORE_UNAVAILABLE */
export async function readDeleteToken(link: HostLink): Promise<string> {
  const [token] = await link.each([link.keys.deleteToken(link.hostId)], (commands, key) =>
    commands.begin(2).text("GET").text(key),
  );
  return textOf(token) ?? "";
}

/**
 * Writes a chunk or a segment atomically (R16). It writes nothing if samples of the host were deleted since the token was read.
 * The second step then does not find the replacement, and so deletes nothing.
 *
 * @param copies - the number of servers to wait for
 * @returns the number of servers that have it, or 0 if it was not added
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function writePacked(
  { servers, keys, retentionMs }: ReplacementDeps & { readonly retentionMs: (hostId: string) => number },
  hostId: string,
  day: number,
  { field, header, columns }: PackedValues,
  deleteToken: string,
  copies: Copies = 1,
): Promise<number> {
  const commands = new CommandWriter();
  commands.begin(1).text("MULTI");
  if (columns.length > 0) {
    commands
      .begin(2 + 2 * columns.length)
      .text("HSET")
      .text(keys.columns(hostId, day));
    for (const [name, value] of columns) commands.bytes(name).bytes(value);
  }
  commands
    .begin(9 + columns.length)
    .text("EVAL")
    .text(publishScript)
    .text("3")
    .text(keys.deleteToken(hostId))
    .text(keys.chunks(hostId, day))
    .text(keys.columns(hostId, day))
    .text(deleteToken)
    .bytes(field)
    .bytes(header);
  for (const [name] of columns) commands.bytes(name);
  const expiresAtMs = day + dayMs + blockMs + retentionMs(hostId);
  if (Number.isFinite(expiresAtMs)) {
    for (const key of [keys.chunks(hostId, day), keys.columns(hostId, day)])
      commands.begin(3).text("PEXPIREAT").text(key).integer(expiresAtMs);
  }
  commands.begin(1).text("EXEC");
  const answer = await send(servers, hostId, commands, copies);
  const results = answer.replies.at(-1);
  const isAdded =
    Array.isArray(results) &&
    results[columns.length > 0 ? 1 : 0] === 1 &&
    !results.some((result) => result instanceof ReplyError);
  return isAdded ? answer.copies : 0;
}

/**
 * Deletes the data of a closed block that a chunk or segment replaces, and resolves the block's latest pointers.
 *
 * @param cover - the field of the replacement
 * @param buckets - all buckets of the block
 * @returns false if the server does not have the replacement; deleting then stops
 */
export async function replaceInClosedBlock(
  { servers, keys }: ReplacementDeps,
  { hostId, blockStartMs }: Partition,
  cover: Uint8Array,
  replaced: Replaced,
  buckets: readonly number[],
): Promise<boolean> {
  const day = dayStart(blockStartMs);
  const pages = pagesOf(replaced.fragments ?? []);
  for (const page of pages) {
    // Chunks and segments are deleted with the last page. That call also checks whether all buckets are now empty.
    const isLast = page === pages.at(-1);
    const reply = await callWithBuckets(servers, hostId, (commands, others) => {
      const starts = [...new Set([...others, ...(isLast ? buckets : page.keys())])];
      const lists = [
        ...packedFieldsOf(isLast ? replaced : {}),
        ...starts.map((start) => page.get(start) ?? []),
      ];
      commands
        .begin(12 + starts.length + argumentsOf(lists))
        .text("EVALSHA")
        .text(replaceScript.sha)
        .integer(6 + starts.length)
        .text(keys.host(hostId))
        .text(keys.chunks(hostId, day))
        .text(keys.columns(hostId, day))
        .text(keys.unpacked(hostId))
        .text(keys.index(hostId));
      for (const start of [blockStartMs, ...starts]) commands.text(keys.metrics(hostId, start));
      commands
        .bytes(cover)
        .integer(blockStartMs)
        .text(isLast ? String(blockStartMs + blockMs - 1) : "");
      encodeLists(commands, lists);
    });
    if (reply !== 1) return false;
  }
  return true;
}

/**
 * Deletes chunks, segments, and fragments that no latest pointer refers to. It is safe while an open block is being written.
 *
 * @param partition - the block of the fragments, or any block of the day if there are none
 * @param cover - the field of the segment that replaces them; empty to delete them unconditionally
 * @returns false if the server does not have the replacement; deleting then stops
 */
export async function deletePacked(
  { servers, keys }: ReplacementDeps,
  { hostId, blockStartMs }: Partition,
  cover: Uint8Array,
  replaced: Replaced,
): Promise<boolean> {
  const day = dayStart(blockStartMs);
  for (const [i, page] of pagesOf(replaced.fragments ?? []).entries()) {
    const starts = page.size === 0 ? [] : [blockStartMs, ...page.keys()];
    const lists = [...packedFieldsOf(i === 0 ? replaced : {}), ...page.values()];
    const commands = new CommandWriter()
      .begin(6 + starts.length + argumentsOf(lists))
      .text("EVALSHA")
      .text(deletePackedScript.sha)
      .integer(2 + starts.length)
      .text(keys.chunks(hostId, day))
      .text(keys.columns(hostId, day));
    for (const start of starts) commands.text(keys.metrics(hostId, start));
    encodeLists(commands.bytes(cover), lists);
    const [reply] = (await send(servers, hostId, commands)).replies;
    if (reply !== 1) return false;
  }
  return true;
}

type Fields = readonly Uint8Array[];

/** Returns the fields in the `chunks` hash, and those in the `columns` hash. */
function packedFieldsOf({ chunks = [], segments = [] }: Replaced): [Fields, Fields] {
  return [
    [...chunks.map(({ place }) => place.field), ...segments.map(({ field }) => field)],
    [
      ...chunks.flatMap(({ place, columns }) =>
        [...columns.keys()].map((index) => columnField(place.field, index)),
      ),
      ...segments.flatMap(sectionFields).map((field) => Buffer.from(field, "latin1")),
    ],
  ];
}

function argumentsOf(lists: readonly Fields[]): number {
  return lists.reduce((sum, { length }) => sum + 1 + length, 0);
}

function encodeLists(commands: CommandWriter, lists: readonly Fields[]): void {
  for (const fields of lists) {
    commands.integer(fields.length);
    for (const field of fields) commands.bytes(field);
  }
}

/** Splits fragments into pages, one for each script call, and groups their fields by bucket. There is at least one page. */
function pagesOf(places: readonly FragmentPlace[]): Map<number, Fields>[] {
  const pages: Map<number, Fields>[] = [];
  for (let begin = 0; begin < places.length || begin === 0; begin += fragmentsPerCall) {
    const byBucket = Map.groupBy(
      places.slice(begin, begin + fragmentsPerCall),
      (place) => place.bucketStartMs,
    );
    pages.push(new Map(Array.from(byBucket, ([start, own]) => [start, own.map(({ field }) => field)])));
  }
  return pages;
}

async function send(
  servers: Servers,
  hostId: string,
  commands: CommandWriter,
  copies: Copies = 1,
): Promise<SlotAnswer> {
  const count = commands.commands;
  const [outcome] = await servers.send([{ slot: slotOf(hostId), commands: commands.take(), count, copies }]);
  if (outcome!.error !== undefined) throw outcome!.error;
  const refusal = outcome!.replies.find((reply) => reply instanceof ReplyError);
  if (refusal !== undefined)
    throw new StoreError("STORE_UNAVAILABLE", `a block of ${hostId} could not be packed: ${refusal.message}`);
  return outcome!;
}
