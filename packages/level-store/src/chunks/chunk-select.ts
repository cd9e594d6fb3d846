/** Selects series while LevelDB has chunks: before a directory is converted, and after chunks came from another store. */
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  blockMs,
  compileMatchers,
  type HostRuns,
  type HostSeries,
  type SampleSelector,
  type SeriesSelector,
  selectByHost,
} from "@mon/store";
import { RunJoiner } from "@mon/store/driver";
import type { Snapshot } from "../database/database.ts";
import { maxInstantMs } from "../database/key.ts";
import { FragmentList, nowhere } from "../head/fragment-list.ts";
import { selectSeries } from "../query/select.ts";
import { firstKeyOfBlock, parseChunkKey } from "./chunk-key.ts";
import { type ReadDeps, readView } from "./reader.ts";

export interface ChunkSelectDeps extends ReadDeps {
  /** Lists the series of the catalogue, which include those of all chunks. */
  readonly listSeries: (selector: SeriesSelector) => AsyncGenerator<HostSeries>;
}

/** Up to this many bytes of chunks are scanned to find the hosts that have any. With more, each selected host is looked up. */
const scanBytesMax = 8 * 1024 * 1024;

/** Folds the samples in chunks into those of the segments and the head (R4). No block is reduced, because it may be in both. */
export async function* selectWithChunks(
  deps: ChunkSelectDeps,
  selector: SampleSelector,
): AsyncGenerator<HostRuns> {
  const whole = { ...selector, reduction: undefined, omits: undefined };
  const joiner = new RunJoiner(nextTurn);
  const others = selectSeries(deps, whole);
  // The first `next()` pins the segments and the head synchronously with the snapshot, so no sample can move between them
  // unseen.
  await using snapshot = deps.database.snapshot();
  try {
    let next = await others.next();
    // The chunks may have further targets.
    if (!next.done) next = { value: { ...next.value, targets: undefined } };
    for await (const host of selectInChunks(deps, whole, snapshot)) {
      if (host.runs.length + host.missing.length === 0) continue;
      for (; !next.done && next.value.hostId < host.hostId; next = await others.next()) yield next.value;
      if (next.done || next.value.hostId !== host.hostId) {
        yield host;
        continue;
      }
      const runs = await joiner.joinAny([...next.value.runs, ...host.runs]);
      yield { hostId: host.hostId, runs, missing: [...host.missing, ...next.value.missing] };
      next = await others.next();
    }
    for (; !next.done; next = await others.next()) yield next.value;
  } finally {
    await others.return(undefined);
  }
}

async function* selectInChunks(
  deps: ChunkSelectDeps,
  selector: SampleSelector,
  snapshot: Snapshot,
): AsyncGenerator<HostRuns> {
  const found = await hostsWithChunks(deps, selector, snapshot);
  const hostIds = found && (selector.hostIds?.filter((hostId) => found.has(hostId)) ?? [...found].sort());
  if (hostIds?.length === 0) return;
  const view = { snapshot, head: new FragmentList(nowhere), segments: [] };
  const { matchesSeries } = compileMatchers(selector.matchers ?? []);
  yield* selectByHost(
    {
      series: deps.listSeries,
      // `selectSeries` reports the losses already.
      read: (request) => readView({ ...deps, losses: [] }, view, { ...request, wants: matchesSeries }),
    },
    { ...selector, ...(hostIds && { hostIds }) },
  );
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
