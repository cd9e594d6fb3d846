import { create } from "@bufbuild/protobuf";
import type { RejectionLog } from "@mon/intake";
import { type RejectionGroup, RejectionGroupSchema } from "@mon/proto";
import { reasonMessage } from "@mon/rpc";
import type { HostPeerClient } from "../host-cluster.ts";

/** Dependencies of {@link Rejections}. */
export interface RejectionsDeps {
  readonly nodeId: string;
  readonly log: () => Pick<RejectionLog, "recent"> | undefined;
  /** The other brokers, by id. */
  readonly others: () => readonly string[];
  /** @throws {ConnectError} UNAVAILABLE for a broker that does not answer */
  readonly peerOf: (nodeId: string) => Pick<HostPeerClient, "listOwnRejections">;
}

const groupsMax = 200;
const peerTimeoutMs = 1_000;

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
   */
  own(hostId: string): RejectionGroup[] {
    const recent = this.#deps.log()?.recent(hostId === "" ? undefined : hostId) ?? [];
    return recent
      .sort((a, b) => b.lastMs - a.lastMs)
      .slice(0, groupsMax)
      .map((group) =>
        create(RejectionGroupSchema, {
          // The intake truncates these strings, possibly within a surrogate pair.
          hostId: group.hostId.toWellFormed(),
          name: group.name.toWellFormed(),
          message: group.message.toWellFormed(),
          reason: reasonMessage(group.reason),
          count: BigInt(group.count),
          firstMs: BigInt(Math.round(group.firstMs)),
          lastMs: BigInt(Math.round(group.lastMs)),
        }),
      );
  }

  /** Returns the rejections of all brokers, the latest first. An unreachable broker is listed, and causes no error. */
  async list(hostId: string): Promise<{ groups: RejectionGroup[]; silentBrokerIds: string[] }> {
    const { nodeId, others, peerOf } = this.#deps;
    const ids = others();
    const answers = await Promise.allSettled(
      ids.map(async (id) => peerOf(id).listOwnRejections?.({ nodeId, hostId }, { timeoutMs: peerTimeoutMs })),
    );
    const lists = answers.map((answer) => (answer.status === "fulfilled" ? answer.value?.groups : undefined));
    const all = [...this.own(hostId), ...lists.flatMap((list) => list ?? [])].sort((a, b) =>
      Number(b.lastMs - a.lastMs),
    );
    const alike = Map.groupBy(all, (group) => JSON.stringify([group.hostId, group.reason, group.name]));
    return {
      groups: [...alike.values()].slice(0, groupsMax).map((groups) => groups.reduce(merged)),
      silentBrokerIds: ids.filter((_, index) => lists[index] === undefined),
    };
  }
}

function merged(later: RejectionGroup, earlier: RejectionGroup): RejectionGroup {
  // biome-ignore lint/complexity/useMathMinMax: Math.min does not accept bigints.
  const firstMs = earlier.firstMs < later.firstMs ? earlier.firstMs : later.firstMs;
  return { ...later, firstMs, count: later.count + earlier.count };
}
