import { create } from "@bufbuild/protobuf";
import type { RejectionEntry, RejectionLog } from "@mon/intake";
import { Reason, type RejectionGroup, RejectionGroupSchema } from "@mon/proto";
import { callPeers, type Peers } from "@mon/rpc";
import { adviceFor } from "@mon/store/internal";
import type { HostPeerClient } from "../host-cluster.ts";

/** Dependencies of {@link Rejections}. */
export interface RejectionsDeps extends Peers<Pick<HostPeerClient, "listOwnRejections">> {
  readonly log: () => Pick<RejectionLog, "entries" | "summary">;
}

const groupsMax = 200;
const timeoutMs = 1_000;
const reasons = Object.entries(Reason).map(([name, reason]) => ({ cause: name.toLowerCase(), reason }));

/** The recent rejections of all brokers. Each broker knows those of the senders that are connected to it. */
export class Rejections {
  readonly #deps: RejectionsDeps;

  constructor(deps: RejectionsDeps) {
    this.#deps = deps;
  }

  /**
   * Returns this broker's rejections, the latest first.
   *
   * @param hostId - empty for all hosts
   * @param summarize - whether to return the log's summary instead
   */
  own(hostId: string, summarize = false): RejectionGroup[] {
    return this.#own(hostId, summarize).map(groupOf);
  }

  /** Returns the rejections of all brokers, the latest first. An unreachable broker is listed, and causes no error. */
  async list(hostId: string): Promise<{ groups: RejectionGroup[]; silentBrokerIds: string[] }> {
    const { entries, silentBrokerIds } = await this.#gather(hostId, false);
    return { groups: limited(entries).map(groupOf), silentBrokerIds };
  }

  /** Returns the merged summaries of all brokers that respond. */
  async summary(): Promise<RejectionEntry[]> {
    return (await this.#gather("", true)).entries;
  }

  #own(hostId: string, summarize: boolean): RejectionEntry[] {
    const log = this.#deps.log();
    return limited(summarize ? log.summary() : log.entries(hostId || undefined));
  }

  async #gather(
    hostId: string,
    summarize: boolean,
  ): Promise<{ entries: RejectionEntry[]; silentBrokerIds: string[] }> {
    const { responses, failures } = await callPeers(this.#deps, { timeoutMs }, (peer, { nodeId, options }) =>
      // A client without the method throws here, and its broker counts as silent.
      peer.listOwnRejections({ nodeId, hostId, summarize }, options),
    );
    const all = [...this.#own(hostId, summarize), ...responses.flatMap(({ groups }) => groups.map(entryOf))];
    const alike = Map.groupBy(all.sort(latestFirst), (entry) =>
      JSON.stringify([
        entry.hostId || entry.address,
        entry.cause,
        entry.protocol,
        summarize ? "" : entry.name,
      ]),
    );
    return {
      entries: [...alike.values()].map((entries) => entries.reduce(merged)),
      silentBrokerIds: failures.map(({ peerId }) => peerId),
    };
  }
}

function latestFirst(a: RejectionEntry, b: RejectionEntry): number {
  return b.lastMs - a.lastMs;
}

/** Selects the latest entries of each cause in turn, so that a cause with many senders does not displace the others. */
function limited(entries: readonly RejectionEntry[]): RejectionEntry[] {
  return [...Map.groupBy(entries.toSorted(latestFirst), ({ cause }) => cause).values()]
    .flatMap((ofCause) => ofCause.map((entry, rank) => ({ entry, rank })))
    .sort((a, b) => a.rank - b.rank)
    .slice(0, groupsMax)
    .map(({ entry }) => entry)
    .sort(latestFirst);
}

function merged(later: RejectionEntry, earlier: RejectionEntry): RejectionEntry {
  return { ...later, firstMs: Math.min(earlier.firstMs, later.firstMs), count: later.count + earlier.count };
}

function groupOf(entry: RejectionEntry): RejectionGroup {
  return create(RejectionGroupSchema, {
    ...entry,
    ...adviceFor(entry.cause),
    reason: reasons.find(({ cause }) => cause === entry.cause)?.reason ?? Reason.UNSPECIFIED,
    count: BigInt(entry.count),
    firstMs: BigInt(Math.round(entry.firstMs)),
    lastMs: BigInt(Math.round(entry.lastMs)),
  });
}

function entryOf(group: RejectionGroup): RejectionEntry {
  const { hostId, address, name, message, cause, protocol } = group;
  return {
    hostId,
    address,
    name,
    message,
    cause,
    protocol,
    count: Number(group.count),
    firstMs: Number(group.firstMs),
    lastMs: Number(group.lastMs),
  };
}
