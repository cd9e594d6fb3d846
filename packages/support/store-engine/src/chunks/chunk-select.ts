/** Selects series while LevelDB has chunks: before a directory is converted, and after chunks came from another store. */
import { nextQueryTurn } from "@mon/base/node";
import {
  blockMs,
  compileMatchers,
  type HostRuns,
  type HostSeries,
  type ReadRequest,
  type SampleSelector,
  type SeriesSelector,
  seriesKey,
} from "@mon/store";
import { RunJoiner, type SeriesTarget, selectByHost } from "@mon/store/internal";
import type { Snapshot } from "../database/database.ts";
import { maxInstantMs } from "../database/key.ts";
import { FragmentList, nowhere } from "../head/fragment-list.ts";
import { selectSeries } from "../query/select.ts";
import { targetLabels } from "../segments/series-parts.ts";
import { firstKeyOfBlock, parseChunkKey } from "./chunk-key.ts";
import { type ReadDeps, readColumns, readView } from "./slice-reader.ts";

export interface ChunkSelectDeps extends ReadDeps {
  /** Lists the series of the catalogue, which include those of all chunks. */
  readonly listSeries: (selector: SeriesSelector) => AsyncGenerator<HostSeries>;
  /** The selected hosts that may have chunks; undefined if any may. */
  readonly chunkHostIds: readonly string[] | undefined;
}

/** Up to this many bytes of chunks are scanned to find the hosts that have any. With more, each selected host is looked up. */
const scanBytesMax = 8 * 1024 * 1024;
/** Up to this many hosts are looked up without that scan. */
const lookedUpHostsMax = 4;
/** The series whose targets are found between two turns of the event loop. */
const seriesPerTurn = 2_000;

/**
 * Folds the samples in chunks into those of the segments and the head (R4). The results of hosts without chunks pass through. No block
 * is reduced, because it may be in both.
 */
export async function* selectWithChunks(
  deps: ChunkSelectDeps,
  selector: SampleSelector,
): AsyncGenerator<HostRuns> {
  const whole = { ...selector, reduction: undefined, omits: undefined };
  const others = selectSeries(deps, whole);
  // The first `next()` pins the segments and the head synchronously with the snapshot, so no sample can move between them
  // unseen.
  await using snapshot = deps.database.snapshot();
  try {
    const first = await others.next();
    const indexed = first.done ? [] : first.value.targets;
    let targets = indexed && (await targetsInChunks(deps, selector))?.concat(indexed);
    const inChunks = selectInChunks(deps, whole, snapshot);
    for await (const result of mergeByHost(inChunks, others, first, selector)) {
      yield { ...result, targets };
      targets = undefined;
    }
  } finally {
    await others.return(undefined);
  }
}

/** Lists the targets of the hosts that may have chunks, or returns undefined if those hosts are unknown. */
export async function targetsInChunks(
  { listSeries, chunkHostIds }: ChunkSelectDeps,
  selector: SeriesSelector,
): Promise<SeriesTarget[] | undefined> {
  if (chunkHostIds === undefined) return undefined;
  const targets = new Map<string, SeriesTarget>();
  let listed = 0;
  for await (const { hostId, series } of listSeries({ ...selector, hostIds: chunkHostIds })) {
    for (const one of series) {
      const labels = one.labels.filter(({ name }) => targetLabels.has(name));
      targets.set(seriesKey({ name: hostId, labels }), { hostId, labels });
      if (++listed % seriesPerTurn === 0) await nextQueryTurn(selector.signal);
    }
  }
  return [...targets.values()];
}

/** @param first - the result that was already taken from `others` */
async function* mergeByHost(
  inChunks: AsyncIterable<HostRuns>,
  others: AsyncIterator<HostRuns>,
  first: IteratorResult<HostRuns>,
  { openSeriesMax, signal }: SampleSelector,
): AsyncGenerator<HostRuns> {
  // `inChunks` then has all samples of its hosts, and replaces their other results.
  const isComplete = openSeriesMax !== undefined;
  const joiner = new RunJoiner(() => nextQueryTurn(signal));
  let next = first;
  for await (const result of inChunks) {
    const { hostId, runs, missing } = result;
    if (!isComplete && runs.length + missing.length === 0) continue;
    for (; !next.done && next.value.hostId < hostId; next = await others.next()) yield next.value;
    const results = [result];
    for (; !next.done && next.value.hostId === hostId; next = await others.next()) {
      if (!isComplete) results.push(next.value);
      else if (next.value.missing.length > 0) yield { hostId, runs: [], missing: next.value.missing };
    }
    yield isComplete ? result : await joiner.joinResults(hostId, results);
  }
  for (; !next.done; next = await others.next()) yield next.value;
}

/** With `openSeriesMax`, this reads the segments and the head too, block by block, so that no host has to be held for a join. */
async function* selectInChunks(
  deps: ChunkSelectDeps,
  selector: SampleSelector,
  snapshot: Snapshot,
): AsyncGenerator<HostRuns> {
  let hostIds = deps.chunkHostIds ?? selector.hostIds;
  if (deps.chunkHostIds === undefined || deps.chunkHostIds.length > lookedUpHostsMax) {
    const found = await hostsWithChunks(deps, selector, snapshot);
    if (found !== undefined) hostIds = hostIds?.filter((hostId) => found.has(hostId)) ?? [...found].sort();
  }
  if (hostIds?.length === 0) return;
  const view = { snapshot, head: new FragmentList(nowhere), segments: [] };
  // `selectSeries` reports the losses already.
  const lossless = { ...deps, losses: [] };
  const { matchesSeries } = compileMatchers(selector.matchers ?? []);
  const read = (request: ReadRequest) => {
    // The matchers reject most series without building their keys.
    const own: ReadRequest = {
      ...request,
      wants: (series) => matchesSeries(series) && request.wants!(series),
    };
    return selector.openSeriesMax === undefined ? readView(lossless, view, own) : readColumns(lossless, own);
  };
  yield* selectByHost({ series: deps.listSeries, read }, { ...selector, ...(hostIds && { hostIds }) });
}

/** Returns the hosts that may have chunks in the range, or undefined when there are too many chunks or some are damaged. */
async function hostsWithChunks(
  { database }: ReadDeps,
  { range }: SampleSelector,
  snapshot: Snapshot,
): Promise<Set<string> | undefined> {
  const hostIds = new Set<string>();
  const startMs = Math.max(Math.ceil(range.startMs), -maxInstantMs);
  const endMs = Math.min(Math.floor(range.endMs), maxInstantMs);
  // The negation also catches NaN.
  if (!(startMs <= endMs)) return hostIds;
  const keys = { gte: firstKeyOfBlock(startMs - blockMs + 1), lt: firstKeyOfBlock(endMs + 1) };
  let isDamaged = false;
  const onDamage = (): void => {
    isDamaged = true;
  };
  let bytes = 0;
  for await (const entries of database.scan(keys, { snapshot, onDamage })) {
    for (const [key, value] of entries) {
      const partition = parseChunkKey(key);
      bytes += key.length + value.length;
      if (partition === undefined || bytes > scanBytesMax) return undefined;
      hostIds.add(partition.hostId);
    }
  }
  return isDamaged ? undefined : hostIds;
}
