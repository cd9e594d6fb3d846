import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { steadyClock } from "@mon/base/node";
import { membersWithout, safeDefaultsSince } from "@mon/cluster";
import { Batcher, type BatcherOptions } from "@mon/intake";
import type { SeriesException, SeriesSenderSchema } from "@mon/proto/internal";
import { epochOf } from "@mon/replication";
import { isAvoided, type JudgedMembers, untilAvoided } from "../members/heartbeats.ts";
import type { ClusterPeers } from "../peers/cluster-peers.ts";
import { type FlushStream, refusalOf } from "../peers/flush-stream.ts";
import { compressParts } from "./series-messages.ts";

export interface SeriesForwarderDeps {
  readonly cluster: JudgedMembers &
    Pick<ClusterPeers, "nodeId" | "state" | "takesReports"> & {
      peer(nodeId: string): { readonly flushes: Pick<FlushStream, "send"> };
    };
  /** Returns the brokers that write a host's samples to a store, in order of preference. */
  readonly ownersOf: (hostId: string, timestampMs: number) => readonly string[];
  /** Whether this broker acknowledges no reports now (R11). */
  readonly isRefusing: () => boolean;
  readonly now: () => number;
}

/** A part of a remote write request. Its pieces must not change until it has its reply. */
interface Part {
  readonly sender: MessageInitShape<typeof SeriesSenderSchema>;
  readonly pieces: readonly Uint8Array[];
  readonly bytes: number;
}

/** It is undefined if the owner has not taken the part, or if that is not known. */
type Reply =
  | { readonly samplesStored: number; readonly exception: SeriesException | undefined }
  | { readonly overload: string }
  | undefined;

/**
 * An owner that works responds within two timeouts of its own flushes. One that has stalled is given up much earlier. Twice this time is
 * still below the 30 s that Prometheus waits, which leaves time to store the part from here. A full message is just below the size
 * from which the allocator maps fresh memory.
 */
const batching: BatcherOptions = {
  batchReportsMax: 1_024,
  batchBytesMax: 245_760,
  flushesInFlightMax: 8,
  lingerMs: 0,
  flushTimeoutMs: 10_000,
};

/** Sends series of remote write to the brokers that own their hosts. Parts that wait for the same broker share one message. */
export class SeriesForwarder {
  /** The samples that other brokers have stored for this one, and the parts that they have not taken. */
  readonly counters: { samples: number; untaken: number } = { samples: 0, untaken: 0 };
  readonly #deps: SeriesForwarderDeps;
  readonly #batchers = new Map<string, Batcher<Part, Reply>>();

  constructor(deps: SeriesForwarderDeps) {
    this.#deps = deps;
  }

  /** Returns a function that chooses the broker for the series of a host. That is this one, as "", if it is an owner or no owner is fit. */
  route(): (hostId: string, timestampMs: number | undefined) => string {
    const { cluster, ownersOf, isRefusing, now } = this.#deps;
    if (isRefusing()) return () => "";
    const older = membersWithout(safeDefaultsSince, cluster.state).map(({ nodeId }) => nodeId);
    const verdicts = new Map<string, boolean>();
    const isFit = (id: string): boolean => {
      const verdict =
        verdicts.get(id) ?? (cluster.takesReports(id) && !isAvoided(cluster, id) && !older.includes(id));
      verdicts.set(id, verdict);
      return verdict;
    };
    return (hostId, timestampMs) => {
      const owners = ownersOf(hostId, timestampMs ?? now());
      return owners.includes(cluster.nodeId) && isFit(cluster.nodeId)
        ? ""
        : (owners.find((id) => id !== cluster.nodeId && isFit(id)) ?? "");
    };
  }

  /** Has another broker store a part. Never rejects. */
  async forward(nodeId: string, part: Part): Promise<Reply> {
    const reply = await new Promise<Reply>((landed) =>
      this.#batcherOf(nodeId).add([{ item: part, bytes: part.bytes, landed }]),
    );
    if (reply !== undefined && "overload" in reply) return reply;
    if (reply === undefined || reply.exception?.isDeclined) this.counters.untaken++;
    else this.counters.samples += reply.samplesStored;
    return reply;
  }

  #batcherOf(nodeId: string): Batcher<Part, Reply> {
    let batcher = this.#batchers.get(nodeId);
    if (batcher === undefined) {
      const write = (parts: readonly Part[]): Promise<readonly Reply[]> => this.#send(nodeId, parts);
      batcher = new Batcher<Part, Reply>(
        { write, failed: () => undefined, isRemote: true },
        steadyClock,
        batching,
      );
      this.#batchers.set(nodeId, batcher);
    }
    return batcher;
  }

  async #send(nodeId: string, parts: readonly Part[]): Promise<readonly Reply[]> {
    const { cluster } = this.#deps;
    if (isAvoided(cluster, nodeId)) return parts.map(() => undefined);
    const compressed = compressParts(parts);
    const senders = parts.map(({ sender }) => sender);
    const value = {
      nodeId: cluster.nodeId,
      ringEpoch: BigInt(epochOf(cluster.state)),
      senders,
      sizes: parts.map(({ bytes }) => bytes),
      compressed,
    };
    try {
      const sent = cluster
        .peer(nodeId)
        .flushes.send({ case: "series", value }, compressed.length, batching.flushTimeoutMs);
      const outcome = await untilAvoided(cluster, nodeId, sent);
      if (outcome.case !== "seriesStored") throw refusalOf(outcome);
      const exceptions = new Map(outcome.value.exceptions.map((each) => [each.index, each]));
      return outcome.value.samplesStored.map((samplesStored, index) => ({
        samplesStored,
        exception: exceptions.get(index),
      }));
    } catch (error) {
      const { code, rawMessage } = ConnectError.from(error);
      // Storing it from here would send the same owner a copy, at a higher cost.
      return parts.map(() =>
        code === Code.ResourceExhausted ? { overload: `${nodeId}: ${rawMessage}` } : undefined,
      );
    }
  }
}
