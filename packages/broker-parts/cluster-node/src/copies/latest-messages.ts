/** The responses of `GetLatest`. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { ConnectError } from "@connectrpc/connect";
import { nextQueryTurn } from "@mon/base/node";
import type { GetLatestResponse, GetLatestResponseSchema, ReplicaColumn } from "@mon/proto/internal";
import type { PeerReply } from "@mon/replication";
import { HostPacker, type PackedHost, unpackHosts } from "@mon/rpc";
import type { HostLatest, Series, SeriesRun } from "@mon/store";
import { type LatestControl, type LatestSample, Slabs } from "@mon/store/internal";
import { bytesOf, replyOf, seriesMessage, statusMessage } from "./replica-messages.ts";

type Reply = PeerReply<readonly HostLatest[]>;

/** The approximate memory of a received value with its labels, and of its message in the form of 0.5.0. */
const sampleBytes = { received: 300, column: 1_000 } as const;
/** The values that are converted together. */
const samplesAtOnce = 1_024;

/** Converts a reply to messages of bounded size or, for a broker of 0.5.0, to a single one. */
export async function* latestMessages(
  reply: Reply,
  isPacked: boolean,
  { hold, signal }: LatestControl = {},
): AsyncGenerator<MessageInitShape<typeof GetLatestResponseSchema>> {
  const hosts = reply.status === "ok" ? reply.value : [];
  const packer = new HostPacker(true);
  const slabs = new Slabs();
  const columns: ReturnType<typeof columnOf>[][] = [];
  for (const { hostId, samples } of hosts) {
    if (!isPacked) hold?.(sampleBytes.column * samples.length);
    columns.push(isPacked ? [] : samples.map((sample) => columnOf(runOf(sample, slabs))));
    for (let from = 0; isPacked && from < samples.length; from += samplesAtOnce) {
      const runs = samples.slice(from, from + samplesAtOnce).map((sample) => runOf(sample, slabs));
      for (const packed of packer.addRuns(hostId, runs)) {
        yield { packed };
        await nextQueryTurn(signal);
      }
    }
  }
  yield {
    status: statusMessage(reply),
    hosts: hosts.map(({ hostId, lastSeenMs }, i) => ({
      hostId,
      lastSeenMs: BigInt(lastSeenMs),
      samples: columns[i]!,
    })),
    ...(isPacked && { packed: packer.take() }),
  };
}

/** Reads a reply in either form. @throws {RangeError} if it is malformed */
export async function latestReplyOf(
  messages: AsyncIterable<GetLatestResponse>,
  { hold, signal }: LatestControl = {},
): Promise<Reply> {
  const byHost = new Map<string, LatestSample[]>();
  let reply: Reply | undefined;
  for await (const { packed, status, hosts } of messages) {
    const unpacked = hosts.map(
      ({ hostId, samples }): PackedHost => ({ hostId, runs: samples.map(runOfColumn) }),
    );
    if (packed !== undefined) unpackHosts(packed, unpacked);
    for (const { hostId, runs } of unpacked) {
      hold?.(sampleBytes.received * runs.length);
      const samples = byHost.get(hostId) ?? [];
      byHost.set(hostId, samples);
      for (const run of runs) samples.push(sampleOf(run));
    }
    if (status === undefined) await nextQueryTurn(signal);
    else
      reply = replyOf(status, () =>
        hosts.map(({ hostId, lastSeenMs }) => ({
          hostId,
          lastSeenMs: Number(lastSeenMs),
          samples: byHost.get(hostId)!,
        })),
      );
  }
  if (reply === undefined) throw new ConnectError("the broker ended its last values without a status");
  return reply;
}

/** A NaN keeps its exact bits, because Prometheus's stale marker is a NaN. */
function runOf(sample: LatestSample, slabs: Slabs): SeriesRun {
  const timestampsMs = slabs.allocate(1).fill(sample.timestampMs);
  const values = slabs.allocate(1).fill(sample.value);
  if (sample.nan !== undefined) halvesOf(values).set([sample.nan.low, sample.nan.high]);
  return {
    series: sample,
    timestampsMs,
    values,
    ...(sample.flags !== 0 && { flags: Uint32Array.of(sample.flags) }),
  };
}

function sampleOf({ series: { name, labels, kind }, timestampsMs, values, flags }: SeriesRun): LatestSample {
  if (timestampsMs.length !== 1 || values.length !== 1)
    throw new RangeError("the latest value of a series does not hold exactly one sample");
  const sample = {
    name,
    labels,
    kind,
    value: values[0]!,
    flags: flags?.[0] ?? 0,
    timestampMs: timestampsMs[0]!,
  };
  if (!Number.isNaN(sample.value)) return sample;
  const [low, high] = halvesOf(values);
  return { ...sample, nan: { high: high!, low: low! } };
}

function halvesOf({ buffer, byteOffset }: Float64Array): Uint32Array {
  return new Uint32Array(buffer, byteOffset, 2);
}

function columnOf({ series, timestampsMs, values, flags = Uint32Array.of(0) }: SeriesRun) {
  return {
    ...seriesMessage(series),
    timestampsMs: bytesOf(timestampsMs),
    values: bytesOf(values),
    flags: bytesOf(flags),
  };
}

function runOfColumn({ name, labels, kind, timestampsMs, values, flags }: ReplicaColumn): SeriesRun {
  return {
    series: {
      name,
      labels: labels.map((label) => ({ name: label.name, value: label.value })),
      // Kinds are numbered as on the wire; one of a newer version is kept as it is.
      kind: kind as Series["kind"],
    },
    // The copies are aligned, which the bytes of a message are not.
    timestampsMs: new Float64Array(new Uint8Array(timestampsMs).buffer),
    values: new Float64Array(new Uint8Array(values).buffer),
    flags: new Uint32Array(new Uint8Array(flags).buffer),
  };
}
