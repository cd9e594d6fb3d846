import type { HostRuns, SeriesRun } from "@mon/store";
import { HeldMemory, type MemoryAccount, SamplePicker } from "@mon/store/internal";
import type { DigestRequest, PeerRuns, PeerScanRequest } from "../peer.ts";
import type { Placement } from "../topology.ts";
import { BlockDigester } from "./block-digests.ts";

/** A batch ends after `readMax` samples were read or `sentMax` were added to it. Each series counts as `perSeries` extra samples. */
const batchSize = { readMax: 262_144, sentMax: 49_152, perSeries: 32 } as const;
/** Each shard searches all series of its host again, so it must hold at least this many samples for each of them. */
const shardSamplesPerSeries = 256;
/**
 * A shard has one series for each of this many bytes of the memory for queries. A reader needs about 2 KB for all copies of a series, and
 * the heap of a full broker has room for only a part of that memory.
 */
const queryBytesPerShardSeries = 8_192;
/** The approximate memory of a run with its series, without its samples. */
const runBytes = 300;

/**
 * Groups what a member has selected into the batches of a scan, of which there is at least one. A batch has whole hosts. While a large
 * host is being read, empty batches show the reader that the member is alive.
 *
 * @param queryBytesMax - the limit on the memory of all queries, which limits the series of a shard
 */
export async function* scanBatches(
  selected: AsyncIterable<HostRuns>,
  { digests, hostSamplesMax }: PeerScanRequest,
  placement: Placement,
  memory?: MemoryAccount,
  queryBytesMax: number = Number.POSITIVE_INFINITY,
): AsyncGenerator<PeerRuns> {
  const shardMax =
    hostSamplesMax === undefined
      ? undefined
      : { samples: hostSamplesMax, series: Math.ceil(queryBytesMax / queryBytesPerShardSeries) };
  using held = new HeldMemory(memory);
  /** Only the largest host is charged, because a batch with several hosts is small. */
  let paidRuns = 0;
  const picker = new SamplePicker(digests?.reduction);
  const digester = digests && new BlockDigester(digests.endMs, omitsFor(digests, placement), picker);
  let batch: Batch | undefined;
  let host: OpenHost | undefined;
  for await (const result of selected) {
    batch ??= new Batch(result.targets);
    batch.missing.push(...result.missing);
    if (result.runs.length === 0) continue;
    if (host !== undefined && host.hostId !== result.hostId) {
      batch.add(host);
      host = undefined;
    }
    if (batch.isFull) {
      yield batch.take();
      if (host === undefined) picker.reuseMemory();
    }
    host ??= new OpenHost(result.hostId, shardMax, digester && []);
    batch.read += sizeOf(result.runs);
    host.add(digester?.digest(result, host.digests).runs ?? result.runs);
    const runs = host.runs?.length ?? 0;
    if (runs > paidRuns) held.hold(runBytes * (runs - paidRuns));
    paidRuns = Math.max(paidRuns, runs);
    // The digester has copied what is sent.
    if (digester !== undefined) result.release?.();
  }
  batch ??= new Batch([]);
  if (host !== undefined) batch.add(host);
  yield batch.take();
}

/** The samples of a block come from the reader if it is an owner, and otherwise from the first owner that responds. */
function omitsFor({ nodeId, readerId, absentIds = [] }: DigestRequest, placement: Placement) {
  return (hostId: string, blockStartMs: number): boolean => {
    const owners = placement.owners(hostId, blockStartMs);
    return nodeId !== (owners.includes(readerId) ? readerId : owners.find((id) => !absentIds.includes(id)));
  };
}

interface ShardSize {
  readonly samples: number;
  readonly series: number;
}

/** Collects what is sent of a host. Above the size of a shard, it drops the samples and only counts them. */
class OpenHost {
  readonly hostId: string;
  readonly digests: number[] | undefined;
  /** Undefined once the host is too large. */
  runs: SeriesRun[] | undefined = [];
  readonly #shardMax: ShardSize | undefined;
  #samples = 0;
  #series = 0;

  /** @param shardMax - undefined if the reader needs the host whole */
  constructor(hostId: string, shardMax: ShardSize | undefined, digests: number[] | undefined) {
    this.hostId = hostId;
    this.#shardMax = shardMax;
    this.digests = digests;
  }

  get shards(): number {
    if (this.#shardMax === undefined) return 1;
    const shardSamples = Math.max(this.#shardMax.samples, shardSamplesPerSeries * this.#series);
    const shards = Math.max(this.#samples / shardSamples, this.#series / this.#shardMax.series);
    return Math.min(this.#series, Math.ceil(shards));
  }

  add(runs: readonly SeriesRun[]): void {
    for (const run of runs) {
      this.runs?.push(run);
      this.#samples += run.values.length;
    }
    this.#series += runs.length;
    if (this.shards > 1) this.runs = undefined;
  }
}

class Batch {
  readonly missing: string[] = [];
  /** The size of what the store has yielded since the last batch. */
  read = 0;
  #sent = 0;
  readonly #hosts: PeerRuns["hosts"][number][] = [];
  #largeHost: PeerRuns["largeHost"];
  #targets: PeerRuns["targets"];

  /** @param targets - are sent with the first batch */
  constructor(targets: PeerRuns["targets"]) {
    this.#targets = targets;
  }

  get isFull(): boolean {
    return this.#largeHost !== undefined || this.read >= batchSize.readMax || this.#sent >= batchSize.sentMax;
  }

  add({ hostId, runs, digests, shards }: OpenHost): void {
    if (runs === undefined) this.#largeHost = { hostId, shards };
    else {
      this.#hosts.push(digests === undefined ? { hostId, runs } : { hostId, runs, digests });
      this.#sent += sizeOf(runs);
    }
  }

  /** Returns the contents, and begins the next batch. */
  take(): PeerRuns {
    const taken = {
      hosts: this.#hosts.splice(0),
      missing: this.missing.splice(0),
      largeHost: this.#largeHost,
      targets: this.#targets,
    };
    this.#largeHost = this.#targets = undefined;
    this.read = this.#sent = 0;
    return taken;
  }
}

function sizeOf(runs: readonly SeriesRun[]): number {
  return runs.reduce((sum, { values }) => sum + batchSize.perSeries + values.length, 0);
}
