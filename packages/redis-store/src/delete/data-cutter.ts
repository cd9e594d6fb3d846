import { randomUUID } from "node:crypto";
import { blockStart, encodeChunk, StoreError } from "@mon/store";
import type { ChunkVersion } from "@mon/store/internal";
import { cutSamples, type DeletionFilter } from "@mon/store/internal";
import { columnField } from "../keys/chunk-field.ts";
import { fragmentFieldBytes, putFragmentField } from "../keys/fragment-field.ts";
import { dayStart } from "../keys/key-space.ts";
import { sectionFields } from "../keys/segment-field.ts";
import { textOf } from "../read/ask.ts";
import { fetchChunks } from "../read/chunk-reader.ts";
import { type FragmentPlace, listBuckets, listFragments } from "../read/fragment-reader.ts";
import { HostLink } from "../read/host-link.ts";
import { type ChunkPlace, listDays, type PackedPlace, type SegmentPlace } from "../read/packed-list.ts";
import { fetchSegments } from "../read/segment-reader.ts";
import { fragmentsAt } from "../read/stored-fragments.ts";
import { openSeriesList } from "../segments/sections.ts";
import { decodeSeries, keyOfId, listedSeries } from "../segments/series-id.ts";
import type { Script } from "../servers/script.ts";
import { commandsOf } from "../servers/server-commands.ts";
import { type PackedValues, valuesOfChunk, valuesOfSegment } from "../upkeep/replacement.ts";
import { newSegmentId, type PackingDeps } from "../upkeep/segment-packing.ts";
import { resolvePointers } from "../write/resolve-pointers.ts";
import { cutFragmentsScript, cutPackedScript } from "./scripts.ts";

export interface DataCutterDeps extends PackingDeps {
  /** Returns the format version for rewritten chunks. */
  readonly chunkVersion: () => ChunkVersion;
}

/** The buckets that are listed, and the fragments that are fetched, in one round trip. */
const bucketsPerPage = 256;
const fragmentsPerPage = 64;
/** How often the chunks and segments of a day are listed while packers keep replacing them. */
const passesMax = 32;
const nothing = new Uint8Array(0);

/**
 * Removes the samples of a deletion from the fragments, chunks and segments of one host.
 *
 * Packers of any broker may move samples meanwhile. Samples move only from fragments to packed values, so fragments come first, and a
 * day is listed until it has nothing left to cut. Each cut changes the host's delete token, so a packer that has read deleted samples
 * either has published them before that listing, or cannot publish them at all.
 */
export class DataCutter {
  /** Describes the first value that could not be read, and may still have samples of the deletion. */
  damage: string | undefined;
  readonly #deps: DataCutterDeps;
  readonly #filter: DeletionFilter;
  readonly #link: HostLink;
  /** The fields of the chunks and segments that have nothing left to delete. */
  readonly #done = new Set<string | undefined>();
  /** The ids of the matching series, by series list id. */
  readonly #matching = new Map<string, readonly string[]>();

  constructor(deps: DataCutterDeps, hostId: string, filter: DeletionFilter) {
    this.#deps = deps;
    this.#filter = filter;
    this.#link = new HostLink(deps, hostId);
  }

  /** @throws {StoreError} STORE_UNAVAILABLE */
  async run(): Promise<void> {
    const link = this.#link;
    const { range } = this.#filter;
    const buckets = await listBuckets(link, blockStart(link.hostId, range.startMs), range.endMs);
    for (let begin = 0; begin < buckets.length; begin += bucketsPerPage) {
      const places = await listFragments(link, buckets.slice(begin, begin + bucketsPerPage), range);
      // Save the newest fragments in the host's hash first, because they also hold the last values of series that are kept.
      if (places.length > 0) await resolvePointers(this.#deps, link.hostId);
      for (let at = 0; at < places.length; at += fragmentsPerPage)
        await this.#cutFragments(places.slice(at, at + fragmentsPerPage));
    }
    for (const day of new Set(buckets.map((start) => dayStart(blockStart(link.hostId, start)))))
      await this.#cutDay(day);
  }

  async #cutFragments(places: readonly FragmentPlace[]): Promise<void> {
    const { hostId, keys } = this.#link;
    const bodies = await fragmentsAt(
      this.#deps,
      places.map((place) => ({ hostId, ...place })),
    );
    const edits = new Map<number, Uint8Array[]>();
    for (const [i, place] of places.entries()) {
      if (bodies[i] === undefined) continue;
      const fragment = { hostId, ...place, bytes: bodies[i] };
      const rest = this.#readable(
        `a fragment at ${place.timestampMs}`,
        () => this.#filter.restOf(fragment),
        fragment,
      );
      if (rest === fragment) continue;
      const field = Buffer.alloc(rest === undefined ? 0 : fragmentFieldBytes);
      if (rest !== undefined) putFragmentField(field, rest);
      const own = edits.get(place.bucketStartMs) ?? [];
      edits.set(place.bucketStartMs, [...own, place.field, field, rest?.bytes ?? nothing]);
    }
    await Promise.all(
      Array.from(edits, ([start, values]) =>
        this.#call(cutFragmentsScript, [keys.metrics(hostId, start)], values),
      ),
    );
  }

  async #cutDay(day: number): Promise<void> {
    const { startMs, endMs } = this.#filter.range;
    const isDue = ({ field }: PackedPlace): boolean => !this.#done.has(textOf(field));
    for (let pass = 0; pass < passesMax; pass++) {
      const listed = await listDays(this.#link, [day]);
      const chunks = listed.chunks.filter(isDue);
      const segments = listed.segments.filter(
        (one) => isDue(one) && one.firstMs <= endMs && one.lastMs >= startMs,
      );
      let isClean = true;
      for (const place of chunks) isClean = (await this.#cutChunk(place)) && isClean;
      for (const place of segments) isClean = (await this.#cutSegment(place)) && isClean;
      if (isClean) return;
    }
    const reason = `the data of ${this.#link.hostId} was packed again ${passesMax} times during the delete: try again`;
    throw new StoreError("STORE_UNAVAILABLE", reason);
  }

  /** Removes the deleted samples from a chunk. Returns false if the chunk was replaced, so the day must be listed again. */
  async #cutChunk(place: ChunkPlace): Promise<boolean> {
    const { range } = this.#filter;
    const what = `the chunk at ${place.blockStartMs}`;
    const matches = this.#filter.matches.bind(this.#filter, this.#link.hostId);
    const onDamage = (_: ChunkPlace, { message }: StoreError): void => this.#noteDamage(what, message);
    const headers = await fetchChunks(this.#link, [place], { range, wants: () => false, onDamage });
    if (headers === undefined) return false;
    if (headers[0]?.chunk.series.some(matches) !== true) return this.#keep(place);
    const [found] = (await fetchChunks(this.#link, [place], { range, wants: () => true, onDamage })) ?? [];
    if (found === undefined) return false;
    const columns = this.#readable(what, () => [...found.chunk.columns()], []);
    const cut = columns.map((column) => (matches(column.series) ? cutSamples(column, range) : column));
    if (cut.every((column, i) => column === columns[i])) return this.#keep(place);
    const rest = cut.filter(({ values }) => values.length > 0);
    const chunk = rest.length === 0 ? undefined : encodeChunk(rest, { version: this.#deps.chunkVersion() });
    const fields = [...found.columns.keys()].map((index) => columnField(place.field, index));
    return await this.#replace(place, fields, chunk && valuesOfChunk(place.blockStartMs, chunk));
  }

  /** Removes the deleted samples from a segment. Returns false if the segment was replaced, so the day must be listed again. */
  async #cutSegment(place: SegmentPlace): Promise<boolean> {
    const seriesIds = await this.#matchingIn(place);
    if (seriesIds === undefined) return false;
    if (seriesIds.length === 0) return this.#keep(place);
    const [segment] = (await fetchSegments(this.#link, [place])) ?? [];
    if (segment === undefined) return false;
    const job = { format: "cut", id: newSegmentId(), segment, seriesIds, range: this.#filter.range } as const;
    const encoding = await this.#deps.encoder.encode(job);
    const fields = sectionFields(place).map((field) => Buffer.from(field, "latin1"));
    switch (encoding.kind) {
      case "segment":
        return await this.#replace(place, fields, valuesOfSegment(encoding.segment));
      case "empty":
        return await this.#replace(place, fields, undefined);
      case "unchanged":
        return this.#keep(place);
      case "damaged":
        this.#noteDamage(`the segment at ${place.firstMs}`, encoding.reason);
        return this.#keep(place);
      default:
        throw new StoreError("STORE_UNAVAILABLE", "the store is closing");
    }
  }

  /** Returns the ids of a segment's series that match; undefined if the segment is gone. */
  async #matchingIn(place: SegmentPlace): Promise<readonly string[] | undefined> {
    const known = this.#matching.get(place.seriesListId);
    if (known !== undefined) return known;
    const { hostId, keys } = this.#link;
    const [list] = await this.#link.each([place], (commands, { dayStartMs, field }) =>
      commands.begin(3).text("HGET").text(keys.chunks(hostId, dayStartMs)).bytes(field),
    );
    if (!(list instanceof Uint8Array)) return undefined;
    const read = (): string[] => {
      const all = listedSeries(openSeriesList(place, list));
      const ids = all.filter(({ bytes }) => this.#filter.matches(hostId, decodeSeries(bytes))).map(keyOfId);
      this.#matching.set(place.seriesListId, ids);
      return ids;
    };
    return this.#readable(`the segment at ${place.firstMs}`, read, []);
  }

  #keep({ field }: PackedPlace): true {
    this.#done.add(textOf(field));
    return true;
  }

  async #replace(
    place: PackedPlace,
    columnFields: readonly Uint8Array[],
    rest: PackedValues | undefined,
  ): Promise<false> {
    const { hostId, keys } = this.#link;
    const names = [keys.chunks(hostId, place.dayStartMs), keys.columns(hostId, place.dayStartMs)];
    const made = rest === undefined ? [] : [rest.field, rest.header, ...rest.columns.flat()];
    const count = Buffer.from(String(columnFields.length));
    await this.#call(cutPackedScript, names, [place.field, count, ...columnFields, ...made]);
    if (rest !== undefined) this.#done.add(textOf(rest.field));
    return false;
  }

  async #call({ sha }: Script, names: readonly string[], values: readonly Uint8Array[]): Promise<void> {
    const { hostId, keys } = this.#link;
    const buffers = values.map(({ buffer, byteOffset, length }) => Buffer.from(buffer, byteOffset, length));
    await commandsOf(this.#deps.servers).send(hostId, [
      ["EVALSHA", sha, 1 + names.length, keys.deleteToken(hostId), ...names, randomUUID(), ...buffers],
    ]);
  }

  #readable<T>(what: string, read: () => T, otherwise: T): T {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof StoreError) || error.code === "STORE_MATCHER_INVALID") throw error;
      this.#noteDamage(what, error.message);
      return otherwise;
    }
  }

  #noteDamage(what: string, reason: string): void {
    this.damage ??= `${what} of ${this.#link.hostId}: ${reason}`;
  }
}
