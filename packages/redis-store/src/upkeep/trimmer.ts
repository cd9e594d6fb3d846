import { blockMs } from "@mon/store";
import { instantAt, putInstant } from "../keys/fragment-field.ts";
import { HostBuckets } from "../keys/host-buckets.ts";
import { dayStart } from "../keys/key-space.ts";
import { blocksOf, hoursOf } from "../keys/segment-field.ts";
import { seriesEntry } from "../keys/series-entry.ts";
import { ask, bytesOf, numberOf, textOf } from "../read/ask.ts";
import { HostLink } from "../read/host-link.ts";
import { type HostRecord, type LatestFragment, readHostRecord, samplesOf } from "../read/host-record.ts";
import { withPointers } from "../read/latest-pointers.ts";
import type { Mirror } from "../read/mirror.ts";
import { listDays } from "../read/packed-list.ts";
import { ServerError } from "../servers/server-error.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import type { Registry } from "../write/registry.ts";
import { callWithBuckets, resolvePointers } from "../write/resolve-pointers.ts";
import { trimBucketsScript, trimHostScript } from "../write/scripts.ts";
import type { WriterHosts } from "../write/writer-hosts.ts";
import type { DutyCycle } from "./duty-cycle.ts";
import { deletePacked } from "./replacement.ts";
import { mergeSegments, type PackingDeps } from "./segment-packing.ts";

export interface TrimDeps extends PackingDeps {
  readonly mirror: Mirror;
  readonly registry: Registry;
  readonly writerHosts: WriterHosts;
  readonly now: () => number;
}

/** Specifies what a trim removes. */
export interface TrimBounds {
  /** Returns a host's cutoff for blocks: those that ended at or before it are removed. */
  readonly blocksBefore: (hostId: string) => number;
  /** Returns a host's cutoff for series: those whose newest sample is older are removed, and the host too if none remain. */
  readonly seriesBefore: (hostId: string) => number;
  /** Whether a host is known to have data that its index may have lost. Such a host stays in the registry. */
  readonly hasData?: (hostId: string) => boolean;
  /** Counts what would be removed, and changes nothing. */
  readonly isDry?: boolean;
  /** Throttles the trim by pausing between pages of hosts. */
  readonly dutyCycle?: DutyCycle;
  /** Aborts the trim between pages. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each page of hosts with what was removed from them. */
  readonly onPage?: (removed: Trimmed) => void;
}

/** What was removed. */
export interface Trimmed {
  readonly blocks: number;
  readonly series: number;
  readonly hosts: number;
}

/** The number of hosts that are read in one round trip. */
const hostsPerPage = 256;
/** The maximum number of buckets removed in one call, because each key is an argument of the script. */
const bucketsPerCall = 1_000;
/** The maximum number of attempts for a host that is written to during the trim. */
const attemptsMax = 8;

/** A host and its change number in the registry. */
interface HostView {
  readonly hostId: string;
  readonly change: number;
}

/**
 * Removes blocks that ended at or before a cutoff, and series and hosts whose newest sample is older than a cutoff. The script
 * that removes series first checks that the host has not changed since it was read, so concurrent writes are never lost.
 */
export class Trimmer {
  /** Returns a host's cutoff for series in the trim that started last. */
  seriesBefore: TrimBounds["seriesBefore"] = () => Number.NEGATIVE_INFINITY;
  readonly #deps: TrimDeps;

  constructor(deps: TrimDeps) {
    this.#deps = deps;
  }

  /** @throws {StoreError} STORE_UNAVAILABLE; what was removed by then stays removed */
  async trim(bounds: TrimBounds): Promise<Trimmed> {
    const { mirror } = this.#deps;
    if (bounds.isDry !== true) this.seriesBefore = bounds.seriesBefore;
    await mirror.refresh();
    const hosts = [...mirror.registered()];
    const all = { blocks: 0, series: 0, hosts: 0 };
    for (let begin = 0; begin < hosts.length; begin += hostsPerPage) {
      const page = hosts.slice(begin, begin + hostsPerPage);
      const work = async (): Promise<Trimmed> => {
        const blocks = await this.#trimBlocks(page, bounds);
        const removed = await this.#trimSeries(page, blocks, bounds);
        return { blocks: [...blocks.values()].reduce((sum, count) => sum + count, 0), ...removed };
      };
      const removed =
        bounds.dutyCycle === undefined ? await work() : await bounds.dutyCycle.step(work, bounds.signal);
      all.blocks += removed.blocks;
      all.series += removed.series;
      all.hosts += removed.hosts;
      bounds.onPage?.(removed);
    }
    await mirror.refresh();
    return all;
  }

  /** Removes old blocks, and returns their number for each host that had any. */
  async #trimBlocks(
    page: readonly HostView[],
    { blocksBefore, isDry = false }: TrimBounds,
  ): Promise<ReadonlyMap<string, number>> {
    const { servers, keys } = this.#deps;
    const removed = new Map<string, number>();
    const replies = await ask(
      servers,
      page.map(({ hostId }) => ({
        slot: slotOf(hostId),
        encode: (commands) =>
          commands
            .begin(4)
            .text("ZRANGEBYSCORE")
            .text(keys.index(hostId))
            .text("-inf")
            .text(`(${Math.ceil(blocksBefore(hostId))}`),
      })),
    );
    for (const [i, { hostId }] of page.entries()) {
      const buckets = new HostBuckets(hostId, 1);
      const beforeMs = blocksBefore(hostId);
      const starts = bytesOf(replies[i]![0])
        .map((member) => Number(textOf(member)))
        .filter((start) => buckets.blockOf(start) + blockMs <= beforeMs);
      if (starts.length === 0) continue;
      const blocks = new Set(starts.map((start) => buckets.blockOf(start)));
      removed.set(hostId, blocks.size);
      if (!isDry) await this.#removeBlocks(hostId, starts, blocks);
    }
    return removed;
  }

  /** Removes chunks and segments first, and buckets with their index entries last, so that the next trim finds any leftovers. */
  async #removeBlocks(hostId: string, starts: readonly number[], blocks: ReadonlySet<number>): Promise<void> {
    await removeChunks(this.#deps, hostId, blocks);
    await removeFromSegments(this.#deps, hostId, blocks);
    const { servers, keys } = this.#deps;
    for (let begin = 0; begin < starts.length; begin += bucketsPerCall) {
      const page = starts.slice(begin, begin + bucketsPerCall);
      await callWithBuckets(servers, hostId, (commands, others) => {
        commands
          .begin(7 + 2 * page.length + others.length)
          .text("EVALSHA")
          .text(trimBucketsScript.sha)
          .integer(3 + page.length + others.length)
          .text(keys.host(hostId))
          .text(keys.index(hostId))
          .text(keys.unpacked(hostId));
        for (const start of [...page, ...others]) commands.text(keys.metrics(hostId, start));
        commands.integer(Math.max(...blocks));
        for (const start of page) commands.integer(start);
      });
    }
  }

  async #trimSeries(
    page: readonly HostView[],
    blocksRemoved: ReadonlyMap<string, number>,
    { seriesBefore, hasData = () => false, isDry = false }: TrimBounds,
  ): Promise<{ hosts: number; series: number }> {
    const removed = { hosts: 0, series: 0 };
    const changed: string[] = [];
    const gone: HostView[] = [];
    const emptied = new Set<string>();
    for (let left = page, attempt = 0; left.length > 0 && attempt < attemptsMax; attempt++) {
      const again: HostView[] = [];
      const states = await this.#statesOf(left);
      for (const [i, host] of left.entries()) {
        const state = states[i]!;
        const done = await this.#trimHost(host.hostId, state, seriesBefore(host.hostId), isDry);
        if (done === undefined) {
          again.push(host);
          continue;
        }
        removed.series += done.series;
        if (done.isGone) {
          removed.hosts++;
          emptied.add(host.hostId);
        }
        if (done.series > 0 && !done.isGone) changed.push(host.hostId);
        // A host stays in the registry while it has data, which may outlive its series in a block that has not ended.
        const hasNothing = state.buckets === 0 && !hasData(host.hostId);
        if (hasNothing && (done.isGone || state.record.version === "")) gone.push(host);
        else if (done.isGone) changed.push(host.hostId);
      }
      left = again;
    }
    // A host whose keys had already expired counts as removed when it leaves the registry. A host that still had blocks was
    // counted earlier, when its series were removed.
    removed.hosts += gone.filter(({ hostId }) => !emptied.has(hostId) && !blocksRemoved.has(hostId)).length;
    if (isDry) return removed;
    await this.#deps.registry.registerHosts(changed);
    await this.#deps.registry.unregister(gone);
    return removed;
  }

  async #statesOf(page: readonly HostView[]): Promise<HostState[]> {
    const { servers, keys } = this.#deps;
    const replies = await ask(
      servers,
      page.map(({ hostId }) => ({
        slot: slotOf(hostId),
        encode: (commands) =>
          commands
            .begin(2)
            .text("HGETALL")
            .text(keys.host(hostId))
            .begin(2)
            .text("HKEYS")
            .text(keys.series(hostId))
            .begin(2)
            .text("ZCARD")
            .text(keys.index(hostId)),
      })),
    );
    const hosts = page.map(({ hostId }, i) => ({
      hostId,
      record: readHostRecord(bytesOf(replies[i]![0]), this.#deps.seriesLists),
    }));
    const records = await withPointers(this.#deps, hosts);
    return replies.map(([, series, buckets], i) => ({
      record: records[i]!,
      seriesIds: bytesOf(series).map((id) => textOf(id)!),
      buckets: numberOf(buckets),
    }));
  }

  /** @returns undefined when the host has changed meanwhile */
  async #trimHost(
    hostId: string,
    { record, seriesIds }: HostState,
    beforeMs: number,
    isDry: boolean,
  ): Promise<{ series: number; isGone: boolean } | undefined> {
    const { version } = record;
    const latestFragments = [...record.latestFragments, ...expiredIn(record)];
    const stale = latestFragments.filter(({ timestampMs }) => timestampMs < beforeMs);
    if (version === "" || stale.length === 0 || seriesIds.length === 0) return { series: 0, isGone: false };
    const freshIds = new Set<string>();
    for (const { timestampMs, bytes } of latestFragments) {
      if (timestampMs < beforeMs) continue;
      const samples = bytes === nothing ? undefined : samplesOf({ bytes });
      // The fragment cannot be read, so it is unknown which series are still in use. Keep them all.
      if (samples === undefined) return { series: 0, isGone: false };
      for (const sample of samples) freshIds.add(seriesEntry(sample).id);
    }
    const staleIds = seriesIds.filter((id) => !freshIds.has(id));
    const isGone = staleIds.length === seriesIds.length && stale.length === latestFragments.length;
    if (isDry) return { series: staleIds.length, isGone };
    if (stale.some(({ isPointer, bytes }) => isPointer && bytes !== nothing)) {
      // Resolve the pointers first, because a writer treats an existing pointer as proof that its series exist.
      await resolvePointers(this.#deps, hostId);
      return undefined;
    }
    const nextVersion = Math.max(Math.floor(Number(version)) + 1, Math.floor(this.#deps.now()) * 1_000);
    const { servers, keys } = this.#deps;
    const commands = new CommandWriter();
    commands
      .begin(9 + 2 * latestFragments.length + stale.length + staleIds.length)
      .text("EVALSHA")
      .text(trimHostScript.sha)
      .text("2")
      .text(keys.host(hostId))
      .text(keys.series(hostId))
      .text(version)
      .text(isGone ? "" : String(nextVersion))
      .integer(latestFragments.length);
    for (const { field, isPointer, timestampMs } of latestFragments) {
      putInstant(instant, 0, timestampMs);
      commands.bytes(field).bytes(isPointer ? nothing : instant);
    }
    commands.integer(stale.length);
    for (const { field } of stale) commands.bytes(field);
    for (const id of staleIds) commands.text(id);
    const [outcome] = await servers.send([{ slot: slotOf(hostId), commands: commands.take(), count: 1 }]);
    if (outcome!.error !== undefined) throw outcome!.error;
    this.#deps.writerHosts.drop(hostId);
    return outcome!.replies[0] === 1 ? { series: staleIds.length, isGone } : undefined;
  }
}

const instant = Buffer.alloc(8);
const nothing = Buffer.alloc(0);

/** Returns placeholders for pointers whose block expired before they were resolved. The block's start is used as their time. */
function expiredIn({ latestFragments, pointers }: HostRecord): LatestFragment[] {
  const known = new Set(latestFragments.map(({ field }) => textOf(field)));
  return pointers
    .filter(({ field }) => !known.has(textOf(field)))
    .map(({ field, blockStartMs }) => ({
      field,
      isPointer: true,
      timestampMs: blockStartMs,
      bytes: nothing,
    }));
}

/** Everything that Redis stores about a host except its samples. */
interface HostState {
  readonly record: HostRecord;
  readonly seriesIds: readonly string[];
  /** The number of buckets in the host's index. */
  readonly buckets: number;
}

/** Removes the chunks of some blocks of a host. */
async function removeChunks(
  { servers, keys }: Pick<TrimDeps, "servers" | "keys">,
  hostId: string,
  blocks: ReadonlySet<number>,
): Promise<void> {
  const slot = slotOf(hostId);
  const days = [...new Set([...blocks].map(dayStart))];
  const hashes = days.flatMap((day) => [keys.chunks(hostId, day), keys.columns(hostId, day)]);
  const replies = await ask(
    servers,
    hashes.map((key) => ({ slot, encode: (commands) => commands.begin(2).text("HKEYS").text(key) })),
  );
  const commands = new CommandWriter();
  for (const [i, key] of hashes.entries()) {
    const fields = bytesOf(replies[i]![0]).filter(
      (field) => (field.length === 16 || field.length === 20) && blocks.has(instantAt(field, 0)),
    );
    if (fields.length === 0) continue;
    commands
      .begin(2 + fields.length)
      .text("HDEL")
      .text(key);
    for (const field of fields) commands.bytes(field);
  }
  const count = commands.commands;
  if (count === 0) return;
  const [outcome] = await servers.send([{ slot, commands: commands.take(), count }]);
  if (outcome!.error !== undefined) throw outcome!.error;
}

/** Removes some blocks of a host, and all older ones of their days, from its segments. A segment with newer blocks is rewritten. */
async function removeFromSegments(
  deps: PackingDeps,
  hostId: string,
  blocks: ReadonlySet<number>,
): Promise<void> {
  const lastMs = Math.max(...blocks);
  const { segments } = await listDays(new HostLink(deps, hostId), [...new Set([...blocks].map(dayStart))]);
  for (const segment of segments) {
    const { originMs, hours } = segment;
    const kept = hoursOf(
      originMs,
      blocksOf(segment).filter((blockStartMs) => blockStartMs > lastMs),
    );
    if (kept === 0)
      await deletePacked(deps, { hostId, blockStartMs: originMs }, nothing, { segments: [segment] });
    else if (kept !== hours) {
      await mergeSegments(deps, hostId, [segment], kept).catch((error: unknown) => {
        // Ignore OOM, so that a full server can still delete the rest. The blocks leave the index, and the next clean finds them.
        if (!(error instanceof ServerError && error.fault === "out-of-memory")) throw error;
      });
    }
  }
}
