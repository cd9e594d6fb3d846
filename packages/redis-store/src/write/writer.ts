import { type Durability, decodeSamples, type Fragment, StoreError, type WriteFate } from "@mon/store";
import {
  limitReason,
  refusedSamplesOf,
  type SeriesLimits,
  SeriesRoom,
  withoutSamples,
} from "@mon/store/internal";
import { hostIdRule, isHostId } from "../keys/key-space.ts";
import type { SeriesEntry } from "../keys/series-entry.ts";
import type { StoredHosts } from "../read/stored-hosts.ts";
import type { KnownLayout, KnownSeriesList } from "../series-lists/known-series-list.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import { ServerError } from "../servers/server-error.ts";
import type { Servers, SlotOutcome } from "../servers/servers.ts";
import type { Backlog } from "../upkeep/backlog.ts";
import { readEndedSeries } from "./ended-series-ids.ts";
import { addTo, emptyGroup, type Group, hasRoom } from "./group.ts";
import { GroupEncoder, type WriterOptions } from "./group-encoder.ts";
import type { Registry } from "./registry.ts";
import { answerTo, type Unit } from "./unit.ts";
import { clocksDiffer, olderThanRetention } from "./write-results.ts";
import type { WriterHost } from "./writer-host.ts";
import type { WriterHosts } from "./writer-hosts.ts";

export interface WriterDeps {
  readonly servers: Servers;
  readonly seriesLists: KnownSeriesLists;
  readonly writerHosts: WriterHosts;
  readonly storedHosts: Pick<StoredHosts, "read">;
  readonly registry: Registry;
  readonly backlog: Pick<Backlog, "add" | "roomFor">;
  readonly now: () => number;
  readonly options: WriterOptions;
}

/** Series are refused only if the host's cached state is at most this old. Otherwise the host is reloaded first. */
const limitAgeMsMax = 60_000;
/** The maximum number of attempts for a fragment whose host other writers keep changing. */
const attemptsMax = 8;

/** The admission state of one write. A place is the index of a fragment in the array that was passed to `write`. */
interface Admissions {
  /** The fragments to store, without the samples that the series limit has refused. */
  readonly admitted: Fragment[];
  readonly results: WriteFate[];
  /** Places of fragments to retry after their host has been loaded again. */
  readonly doubtful: number[];
  /** Places of fragments that must wait, because their host has a write in flight. */
  readonly waiting: number[];
  /** Places of fragments that can be admitted only after the ended series of their host have been read. */
  readonly deferred: Map<WriterHost, number[]>;
  /** Whether the series limits are enforced. */
  readonly isLimited: boolean;
}

/**
 * Writes fragments with optimistic concurrency, so that brokers need no locks.
 *
 * The writer caches each host's version and series. It checks the series limits against that cache, groups the fragments by host
 * and bucket, and sends all groups in one pipeline. If a reply shows that the cache was stale, it reloads the host and writes the
 * affected fragments again, which is safe because writes are idempotent.
 */
export class Writer {
  readonly #deps: WriterDeps;
  limits: SeriesLimits;
  readonly #encoder: GroupEncoder;

  constructor(deps: WriterDeps, limits: SeriesLimits) {
    this.#deps = deps;
    this.limits = limits;
    this.#encoder = new GroupEncoder(deps);
  }

  /**
   * Writes fragments, and returns a result for each.
   *
   * @param isLimited - whether the series limits are enforced
   */
  async write(fragments: readonly Fragment[], isLimited: boolean): Promise<readonly WriteFate[]> {
    const { writerHosts, backlog } = this.#deps;
    const room = backlog.roomFor(fragments);
    if (room !== undefined) await room;
    const results: WriteFate[] = new Array(fragments.length);
    const admitted: Fragment[] = fragments.slice();
    let places: number[] = [];
    for (let place = 0; place < fragments.length; place++) {
      const reason = refusalOf(fragments[place]!);
      if (reason === undefined) places.push(place);
      else results[place] = { status: "rejected", reason };
    }
    for (let attempts = 0; places.length > 0; ) {
      const unknown = writerHosts.unknownOf(fragments, places);
      if (unknown.length > 0) {
        const failures = await writerHosts.load(unknown);
        if (failures.size > 0) {
          places = places.filter((place) => {
            const failure = failures.get(fragments[place]!.hostId);
            if (failure !== undefined) results[place] = retryAfter(failure);
            return failure === undefined;
          });
        }
      }
      const doubtful: number[] = [];
      const waiting: number[] = [];
      const deferred = new Map<WriterHost, number[]>();
      const groups = this.#group(fragments, places, {
        admitted,
        results,
        doubtful,
        waiting,
        deferred,
        isLimited,
      });
      const settled = waiting.map((place) => writerHosts.get(fragments[place]!.hostId)!.settled);
      const [again] = await Promise.all([this.#send(groups, admitted, results), ...settled]);
      places = doubtful.concat(again);
      if (places.length > 0 && ++attempts === attemptsMax) {
        for (const place of places) results[place] = contended;
        places = [];
      }
      places = places.concat(waiting);
      if (deferred.size > 0) places = places.concat(await this.#readEnded(deferred, fragments, results));
    }
    return results;
  }

  /** Reads the ended series of hosts, as of the first deferred fragment of each. @returns the places to admit again */
  async #readEnded(
    deferred: Admissions["deferred"],
    fragments: readonly Fragment[],
    results: WriteFate[],
  ): Promise<number[]> {
    const reads = Array.from(deferred, async ([writerHost, places]) => {
      try {
        const { timestampMs } = fragments[places[0]!]!;
        writerHost.ended = await readEndedSeries(this.#deps.storedHosts, writerHost, timestampMs);
        return places;
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        for (const place of places) results[place] = retryAfter(error);
        return [];
      }
    });
    return (await Promise.all(reads)).flat();
  }

  /** Admits fragments and groups them. It updates the cached state of their hosts optimistically, before anything is stored. */
  #group(
    fragments: readonly Fragment[],
    places: readonly number[],
    { admitted, results, doubtful, waiting, deferred, isLimited }: Admissions,
  ): Group[] {
    const { writerHosts, now } = this.#deps;
    const heads = new Map<WriterHost, Group>();
    const groups: Group[] = [];
    const nowMs = now();
    for (const place of places) {
      let fragment = fragments[place]!;
      const writerHost = writerHosts.get(fragment.hostId);
      if (writerHost === undefined) {
        doubtful.push(place);
        continue;
      }
      if (writerHost.isBusy) {
        waiting.push(place);
        continue;
      }
      if (deferred.has(writerHost)) {
        deferred.get(writerHost)!.push(place);
        continue;
      }
      writerHost.usedAtMs = nowMs;
      let layout: KnownLayout;
      try {
        layout = this.#deps.seriesLists.of(fragment);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        results[place] = { status: "rejected", reason: error.message };
        continue;
      }
      let { seriesList } = layout;
      let newSeries: SeriesEntry[] | undefined;
      results[place] = stored;
      if (!writerHost.series.covers(seriesList)) {
        newSeries = writerHost.series.missing(seriesList);
        if (isLimited && this.#exceeds(writerHost, newSeries)) {
          if (nowMs - writerHost.loadedAtMs > limitAgeMsMax) {
            // Another process may have removed series since the host was loaded, so reload it before refusing any.
            writerHosts.forget(writerHost);
            doubtful.push(place);
            continue;
          }
          if (writerHost.ended?.isValidAt(fragment.timestampMs) !== true) {
            deferred.set(writerHost, [place]);
            continue;
          }
          writerHost.ended.resume(seriesList.entries);
          const refusedSamples = this.#refused(writerHost, seriesList);
          if (refusedSamples.length === seriesList.frame.length) {
            results[place] = { status: "rejected", reason: limitReason(this.limits), refusedSamples };
            continue;
          }
          if (refusedSamples.length > 0) {
            fragment = withoutSamples(fragment, refusedSamples);
            layout = this.#deps.seriesLists.of(fragment);
            ({ seriesList } = layout);
            newSeries = writerHost.series.missing(seriesList);
            results[place] = { ...stored, refusedSamples };
          }
        }
        writerHost.series = writerHost.series.with(seriesList);
      }
      admitted[place] = fragment;
      const bucketStartMs = writerHost.buckets.startOf(fragment.timestampMs);
      let group = heads.get(writerHost);
      while (group !== undefined && !hasRoom(group, bucketStartMs, fragment, layout, admitted))
        group = group.previous;
      if (group === undefined) {
        group = emptyGroup(writerHost, bucketStartMs, heads.get(writerHost));
        heads.set(writerHost, group);
        groups.push(group);
      }
      if (newSeries !== undefined) group.newSeries = group.newSeries.concat(newSeries);
      addTo(group, place, layout, admitted);
    }
    // The groups of each host must be adjacent, so that one transaction can hold them all.
    return groups.length === heads.size
      ? groups
      : [...Map.groupBy(groups, ({ writerHost }) => writerHost).values()].flat();
  }

  /** Whether new series exceed a host's limit if none of its series has ended. */
  #exceeds(writerHost: WriterHost, newSeries: readonly SeriesEntry[]): boolean {
    const room = new SeriesRoom(writerHost.series, this.limits);
    return newSeries.some(({ id, hasInstance }) => !writerHost.series.has(id) && !room.take(hasInstance));
  }

  /** Returns the indexes of the samples whose series would exceed the host's limit. */
  #refused(writerHost: WriterHost, seriesList: KnownSeriesList): number[] {
    const room = new SeriesRoom(writerHost.series, this.limits, writerHost.ended);
    const newPlaces = seriesList.entries.flatMap(({ id }, place) => (writerHost.series.has(id) ? [] : place));
    return refusedSamplesOf(room, decodeSamples(seriesList.frame.bytes), newPlaces);
  }

  /** Sends groups, and returns the places of the fragments that must be written again because their host has changed. */
  async #send(
    groups: readonly Group[],
    admitted: readonly Fragment[],
    results: WriteFate[],
  ): Promise<number[]> {
    if (groups.length === 0) return [];
    const batches = this.#encoder.encode(groups, admitted);
    let outcomes: readonly SlotOutcome[];
    try {
      outcomes = await this.#deps.servers.send(batches);
    } finally {
      for (const { units } of batches)
        for (const { groups, pointerWriter } of units)
          if (pointerWriter !== undefined) groups[0]!.writerHost.end();
    }
    const again: number[] = [];
    const unregistered = new Set<WriterHost>();
    for (const [index, { units }] of batches.entries()) {
      const outcome = outcomes[index]!;
      for (const unit of units) {
        const { writerHost } = unit.groups[0]!;
        if (this.#settle(unit, outcome, admitted, results))
          for (const { places } of unit.groups) again.push(...places);
        else if (writerHost.storedVersion !== "" && !writerHost.isRegistered) unregistered.add(writerHost);
      }
    }
    if (unregistered.size > 0) await this.#register(groups, unregistered, results);
    return again;
  }

  /** Applies the result of one atomic write for a host. @returns whether it has to be repeated */
  #settle(unit: Unit, outcome: SlotOutcome, admitted: readonly Fragment[], results: WriteFate[]): boolean {
    const { writerHosts } = this.#deps;
    const { groups, pointerWriter } = unit;
    const [{ writerHost }] = groups as [Group, ...Group[]];
    if (outcome.error !== undefined) {
      writerHosts.forget(writerHost);
      this.#fail(unit, results, retryAfter(outcome.error));
      return false;
    }
    const answer = answerTo(unit, outcome.replies);
    if (answer.kind !== "stored") {
      writerHosts.forget(writerHost);
      // Plain commands do not check the host's other keys, so data written since the loss may be missing from the indexes.
      if (answer.kind === "lost" && writerHost.pointerWriter !== undefined)
        writerHosts.lost.add(writerHost.hostId);
      if (answer.kind === "stale" || answer.kind === "lost") return true;
      if (answer.kind === "expired") this.#refuseExpired(unit, admitted, results);
      else this.#fail(unit, results, { status: "retry", reason: answer.reason, retryDelayMs: 1_000 });
      return false;
    }
    writerHost.storedVersion = unit.version;
    // The script stores all fragments of closed blocks, and the first one of an open block.
    if (unit.way === "script") {
      this.#addToBacklog(groups[0]!, pointerWriter === undefined);
      writerHost.noteStored(groups[0]!.bucketStartMs, this.#deps.now());
    }
    // The lost-keys check prefers an open bucket, because for a closed block the script rewrites all index entries each time.
    if (pointerWriter !== undefined || !writerHosts.written.has(writerHost))
      writerHosts.written.set(writerHost, groups.at(-1)!.bucketStartMs);
    if (answer.hostFields !== undefined) {
      writerHost.fields = answer.hostFields;
      writerHost.hasSeries ||= groups[0]!.newSeries.length > 0;
    }
    if (writerHost.fields > writerHost.fieldsMax) writerHosts.condense(writerHost);
    if (pointerWriter !== undefined) {
      // If another link executed the unit, the pointer writer's cached state cannot be trusted for its own link (R14).
      if (outcome.incarnation !== pointerWriter.incarnation) writerHost.leave(pointerWriter);
      pointerWriter.bucketStartMs = groups.at(-1)!.bucketStartMs;
    }
    if (outcome.copies > 1)
      for (const { places } of groups)
        for (const place of places) raiseCopies(results, place, outcome.copies);
    return false;
  }

  #addToBacklog({ writerHost, bucketStartMs, layouts }: Group, isClosed: boolean): void {
    this.#deps.backlog.add({
      hostId: writerHost.hostId,
      blockStartMs: writerHost.buckets.blockOf(bucketStartMs),
      isClosed,
      fragments: layouts.length,
      samples: layouts.reduce((sum, { seriesList }) => sum + seriesList.frame.length, 0),
    });
  }

  /**
   * Handles fragments that are expired by the server's clock. They are rejected if the local clock agrees, and otherwise retried.
   */
  #refuseExpired({ groups }: Unit, admitted: readonly Fragment[], results: WriteFate[]): void {
    const { now, options } = this.#deps;
    for (const { writerHost, places } of groups) {
      const keepFromMs = now() - options.retentionMs(writerHost.hostId);
      for (const place of places) {
        const { timestampMs } = admitted[place]!;
        results[place] =
          timestampMs < keepFromMs ? olderThanRetention(timestampMs, keepFromMs) : clocksDiffer;
      }
    }
  }

  #fail({ groups }: Unit, results: WriteFate[], result: WriteFate): void {
    for (const { places } of groups)
      for (const place of places) if (isStored(results[place])) results[place] = result;
  }

  async #register(
    groups: readonly Group[],
    writerHosts: ReadonlySet<WriterHost>,
    results: WriteFate[],
  ): Promise<void> {
    const failures = await this.#deps.registry.register([...writerHosts]);
    if (failures.size === 0) return;
    for (const { writerHost, places } of groups) {
      const failure = failures.get(writerHost);
      if (failure === undefined) continue;
      for (const place of places) if (isStored(results[place])) results[place] = retryAfter(failure);
    }
  }
}

const durability: Durability = "process";
const stored: WriteFate & { status: "stored" } = { status: "stored", durability, copies: 1 };
const contended: WriteFate = {
  status: "retry",
  reason: `could not write: others changed the host, or the server removed keys of it, ${attemptsMax} times in a row`,
  retryDelayMs: 100,
};

/** The largest absolute timestamp that a `Date` can hold, in milliseconds. */
const timeMsMax = 8.64e15;

function refusalOf({ hostId, timestampMs }: Fragment): string | undefined {
  if (!Number.isInteger(timestampMs) || Math.abs(timestampMs) > timeMsMax)
    return `expected a time in whole milliseconds within ${timeMsMax} of the epoch, got ${timestampMs}`;
  if (!isHostId(hostId)) return `expected a host id of ${hostIdRule}, got ${JSON.stringify(hostId)}`;
  return undefined;
}

function isStored(result: WriteFate | undefined): boolean {
  return result?.status === "stored";
}

function raiseCopies(results: WriteFate[], place: number, copies: number): void {
  const result = results[place];
  if (result?.status === "stored") results[place] = { ...result, copies };
}

/** The result for a fragment that a server has not accepted. */
export function retryAfter(error: StoreError): WriteFate {
  const retryDelayMs = error instanceof ServerError ? Math.max(error.retryDelayMs, 1) : 1_000;
  return { status: "retry", reason: error.message, retryDelayMs };
}
