import { setImmediate as nextTurn } from "node:timers/promises";
import type { ColumnSlice, HostRuns, HostSeries, ReadRequest, SampleSelector } from "@mon/store";
import { readRuns, selectInBatches } from "@mon/store/driver";
import { DecodeTurns } from "./decode-turns.ts";
import type { HostRequest } from "./host-reader.ts";
import { JoinedReads } from "./joined-reads.ts";
import { ColumnReducer, type ReducedCache } from "./reduced-cache.ts";
import type { ReadServers } from "./replica-view.ts";

/** What reading many hosts needs. */
export interface HostBatchesDeps {
  readonly servers: ReadServers;
  readonly cache: ReducedCache;
  /** How many series a host has, wanted or not. */
  readonly seriesOf: (hostId: string) => number;
  readonly read: (
    request: HostRequest,
    servers: ReadServers,
    turns: DecodeTurns,
  ) => AsyncIterable<ColumnSlice>;
}

/** Hosts that are read side by side, and all their series: fragments are fetched whole. */
const hostsPerBatch = 128;
const seriesPerBatch = 4_096;
/** Samples of a batch, about: 20 MiB. */
const samplesPerRead = 1_048_576;

/** Reads hosts in batches, each in as many round trips as one host takes. */
export function selectHostBatches(
  { servers, cache, seriesOf, read }: HostBatchesDeps,
  hosts: AsyncIterable<HostSeries>,
  selector: SampleSelector,
): AsyncIterable<HostRuns> {
  const joined = new JoinedReads(servers, selector.signal);
  const turns = new DecodeTurns();
  const reducer = selector.reduction && new ColumnReducer(selector.reduction, cache);
  const source = {
    read(request: ReadRequest): AsyncIterable<ColumnSlice> {
      const slices = read({ ...request, reducer }, joined, turns);
      return reducer === undefined ? slices : withSkipped(slices);
    },
  };
  return selectInBatches(hosts, selector.range, {
    samplesPerRead,
    breathe: nextTurn,
    shareOf: ({ hostId }) => Math.min(1, Math.max(1 / hostsPerBatch, seriesOf(hostId) / seriesPerBatch)),
    async read(batch, range) {
      const reads = batch.map((host) => readRuns(source, host, { ...selector, range }));
      // None goes on after a failure.
      await Promise.allSettled(reads);
      return await Promise.all(reads);
    },
  });
}

/** Counts of skipped samples have come in place of flags, which folding and cutting keep. */
async function* withSkipped(slices: AsyncIterable<ColumnSlice>): AsyncGenerator<ColumnSlice> {
  for await (const slice of slices) {
    const columns = slice.columns.map((column) => ({ ...column, skipped: new Float64Array(column.flags) }));
    yield { ...slice, columns };
  }
}
