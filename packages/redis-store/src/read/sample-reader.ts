import { nextQueryTurn } from "@mon/base/node";
import {
  blockMs,
  type ColumnSlice,
  type HostRuns,
  type HostSeries,
  type ReadRequest,
  type SampleSelector,
  type TimeRange,
} from "@mon/store";
import { listSubset, RunJoiner, selectByTime, selectInBatches } from "@mon/store/internal";
import { isHostId } from "../keys/key-space.ts";
import type { Servers } from "../servers/servers.ts";
import { HostLink } from "./host-link.ts";
import { readHost, readSlices } from "./host-reader.ts";
import { JoinedReads } from "./joined-reads.ts";
import { listAhead } from "./listed-ahead.ts";
import type { ReadCaches, UsableCaches } from "./read-caches.ts";
import { ReplicaView } from "./replica-view.ts";
import { SeriesAllowance } from "./series-allowance.ts";
import { SharedReads } from "./shared-reads.ts";
import { SliceDecoder } from "./slice-decoder.ts";
import type { BucketDeps } from "./stored-fragments.ts";
import { SelectedSeries } from "./wanted-series.ts";

export interface SampleReaderDeps extends BucketDeps {
  readonly servers: Servers;
  readonly caches: ReadCaches;
  /** Describes what servers may have lost of a host in a range. */
  readonly lossesIn: (range: TimeRange & { readonly hostId: string }) => string[];
  /** Returns the number of series that a host has, wanted or not. */
  readonly seriesOf: (hostId: string) => number;
}

/** What the reads of one selection share. */
interface Selection {
  readonly selector: SampleSelector;
  readonly primaries: JoinedReads;
  readonly decoder: SliceDecoder;
  readonly caches: UsableCaches;
}

/** The number of hosts that are read concurrently. */
const hostsPerBatch = 64;
/** The limit on the total series of the hosts that concurrently fetch series lists, chunk headers or whole fragments. */
const seriesAtOnce = 65_536;
/** The approximate number of samples in a batch: 16 MiB. */
const samplesPerRead = 1_048_576;
/** The estimated size of an hour of one series in the cache, and the hours beyond a range that its segments also hold. */
const cachedPage = { bytes: 250, extraHours: 4 } as const;

/** Reads the samples of one host, or of many. */
export class SampleReader {
  readonly #deps: SampleReaderDeps;
  readonly #shared = new SharedReads();
  #conflicts = 0;

  constructor(deps: SampleReaderDeps) {
    this.#deps = deps;
  }

  /** The number of timestamps at which reads have found conflicting samples. */
  get conflicts(): number {
    return this.#conflicts;
  }

  /** Implements `HostReader.read`. */
  async *read(request: ReadRequest): AsyncGenerator<ColumnSlice> {
    const { hostId, startMs, endMs, ageMsMax = 0, signal } = request;
    signal?.throwIfAborted();
    if (!isHostId(hostId)) return;
    const view = ageMsMax > 0 ? new ReplicaView(this.#deps.servers, ageMsMax) : undefined;
    const withAge = (slice: ColumnSlice): ColumnSlice =>
      view?.ageMs ? { ...slice, ageMs: view.ageMs } : slice;
    const lost = this.#deps.lossesIn(request);
    for await (const slice of readHost({ ...this.#deps, servers: view ?? this.#deps.servers }, request)) {
      this.#conflicts += slice.conflicts;
      yield withAge(lost.length === 0 ? slice : { ...slice, missing: [...slice.missing, ...lost.splice(0)] });
    }
    if (lost.length > 0) yield withAge({ startMs, endMs, columns: [], conflicts: 0, missing: lost });
  }

  /** Reads the listed series of hosts in batches, each in as many round trips as one host takes. */
  async *select(listed: AsyncIterable<HostSeries>, selector: SampleSelector): AsyncGenerator<HostRuns> {
    const { range, splitsHosts, openSeriesMax, subset, withFlags, ageMsMax, signal } = selector;
    const { caches } = this.#deps;
    const breathe = (): Promise<void> => nextQueryTurn(signal);
    const ahead = await listAhead(subset === undefined ? listed : listSubset(listed, subset, breathe));
    const hours = (range.endMs - range.startMs) / blockMs + cachedPage.extraHours;
    const selection = {
      // A larger selection would evict its own pages before it is repeated, and those of all others.
      caches:
        ahead.series * hours * cachedPage.bytes <= caches.bytesMax / 2
          ? caches
          : { rows: caches.rows, listings: caches.listings },
      selector,
      primaries: new JoinedReads(this.#deps.servers, signal),
      decoder: new SliceDecoder(signal),
    };
    const allowance = new SeriesAllowance(seriesAtOnce);
    const joiner = new RunJoiner(breathe);
    const readLarge = (host: HostSeries): AsyncIterable<HostRuns> =>
      selectByTime(host, openSeriesMax!, (some) => this.#selectHost(selection, some, range));
    const readWhole = (host: HostSeries, part: TimeRange): Promise<HostRuns> =>
      allowance.run(this.#deps.seriesOf(host.hostId), async (admitted) => {
        const slices: HostRuns[] = [];
        for await (const slice of this.#selectHost(selection, host, part, admitted)) slices.push(slice);
        return slices.length === 1 && !withFlags ? slices[0]! : await joiner.joinResults(host.hostId, slices);
      });
    const sharer = withFlags || ageMsMax ? undefined : this.#shared.join(ahead.listed, range);
    const results = selectInBatches(ahead.hosts, range, {
      samplesPerRead,
      splitsHosts,
      readLarge: openSeriesMax === undefined ? undefined : readLarge,
      breathe,
      shareOf: () => 1 / hostsPerBatch,
      read: async (batch, batchRange) => {
        await selection.decoder.beforeBatch(batch.length);
        const reads = batch.map((host) =>
          sharer === undefined
            ? readWhole(host, batchRange)
            : this.#shared.read(sharer, host, batchRange, (some) => readWhole(host, some)),
        );
        // Wait for all reads, so that none is still running when an error is thrown.
        await Promise.allSettled(reads);
        return await Promise.all(reads);
      },
    });
    let { targets } = ahead;
    try {
      for await (const result of results) {
        yield targets === undefined ? result : { ...result, targets };
        targets = undefined;
      }
    } finally {
      if (sharer !== undefined) this.#shared.leave(sharer);
    }
  }

  /** Yields the samples of the listed series of a host in order of time. */
  async *#selectHost(
    { selector: { withFlags, ageMsMax = 0, signal }, primaries, decoder, caches }: Selection,
    host: HostSeries,
    range: TimeRange,
    mayFetchAll?: () => Promise<void>,
  ): AsyncGenerator<HostRuns> {
    const replica = ageMsMax > 0 ? new ReplicaView(this.#deps.servers, ageMsMax) : undefined;
    const { hostId } = host;
    const { servers, keys, seriesLists, lossesIn } = this.#deps;
    const deps = replica === undefined ? { servers, keys, joined: primaries } : { servers: replica, keys };
    const link = new HostLink(deps, hostId, signal, mayFetchAll);
    const wanted = new SelectedSeries(host, this.#deps.caches, seriesLists);
    const lost = lossesIn({ hostId, startMs: range.startMs, endMs: range.endMs });
    for await (const { runs, missing, conflicts } of readSlices({ link, wanted, decoder, caches }, range)) {
      this.#conflicts += conflicts;
      if (withFlags) yield { hostId, runs, missing, conflicts };
      else
        yield {
          hostId,
          runs: runs.map(({ series, timestampsMs, values }) => ({ series, timestampsMs, values })),
          missing,
        };
    }
    if (lost.length > 0 || replica?.ageMs) yield { hostId, runs: [], missing: lost, ageMs: replica?.ageMs };
  }
}
