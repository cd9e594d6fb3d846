import { type ClusterCommand, ClusterRefusal, type ClusterState } from "@mon/cluster";
import { RaftError } from "@mon/raft";
import type { SeededRandom } from "@mon/raft/testing";
import { HandOver, type HandOverDeps, ReplicationError, RingView, Topology } from "@mon/replication";
import type { Partition } from "@mon/store";
import type { SimProcess } from "../../../packages/raft/src/testing/virtual-loop.ts";
import type { Disk } from "./disk.ts";

/** The broker whose copies are moved. */
interface Holder {
  readonly nodeId: string;
  readonly disk: Disk;
  readonly process: SimProcess;
  readonly state: ClusterState;
  diskOf(nodeId: string): Disk | undefined;
  propose(command: ClusterCommand): Promise<unknown>;
}

/** All reports are in one block, so a host stands for a partition. */
export const blockStartMs = 1_767_225_600_000;

/** Moves the copies of one broker: by the real hand-over, over disks that hold only the names of hosts. */
export class SimCopies {
  readonly #broker: Holder;
  readonly #view: RingView;
  readonly #handOver: HandOver;

  constructor(random: SeededRandom, broker: Holder) {
    this.#broker = broker;
    this.#view = new RingView(broker.state);
    const reach = (nodeId: string): Disk => {
      const disk = broker.diskOf(nodeId);
      if (disk === undefined)
        throw new ReplicationError("REPLICATION_PEER_SILENT", `${nodeId} does not answer`);
      return disk;
    };
    const copier = {
      own: async (partitions: readonly Partition[]) => partitions,
      // The hand-over asks only for the list of partitions that become this broker's.
      ask: async (source: string): Promise<Partition[]> =>
        [...reach(source).hosts]
          .filter((hostId) =>
            this.#view.topology.forWrites.owners(hostId, blockStartMs).includes(broker.nodeId),
          )
          .map((hostId) => ({ hostId, blockStartMs })),
      async *pull(source: string, partitions: readonly Partition[]) {
        await new Promise<void>((resolve) => broker.process.setTimeout(resolve, random.below(2_000)));
        const { hosts } = reach(source);
        for (const { hostId } of partitions) if (hosts.has(hostId)) broker.disk.hosts.add(hostId);
        yield { partitions: partitions.length, bytes: 0 };
      },
    };
    this.#handOver = new HandOver({
      nodeId: broker.nodeId,
      book: this.#view,
      server: { drained: async () => {} } as unknown as HandOverDeps["server"],
      copier: copier as unknown as HandOverDeps["copier"],
      propose: async (command) => void (await broker.propose(command)),
      clock: broker.process,
      clusterTimeMs: () => broker.process.now(),
    });
  }

  /** Does this broker's next step of a pending change of the ring. */
  async handOver(): Promise<void> {
    if (this.#broker.state.change === undefined) return;
    this.#view.follow(this.#broker.state);
    await this.#handOver.step().catch(ignoreRetryable);
  }

  /** As `PartitionHandoff.sweep`: gives owners what this broker no longer owns, deletes it, and reports earlier rings as cleared. */
  async sweep(): Promise<void> {
    const broker = this.#broker;
    const { nodeId, disk, state } = broker;
    if (state.change !== undefined) return;
    const { inForce, standInsMax } = new Topology(state);
    let isHidden = false;
    for (const hostId of disk.hosts) {
      const owners = inForce.owners(hostId, blockStartMs);
      if (owners.includes(nodeId)) continue;
      const disks = owners.map((owner) => broker.diskOf(owner));
      for (const each of disks) each?.hosts.add(hostId);
      if (!disks.includes(undefined)) disk.hosts.delete(hostId);
      else isHidden ||= !inForce.candidates(hostId, blockStartMs, standInsMax).includes(nodeId);
    }
    if (isHidden) return;
    for (const { ring, uncleared } of state.past) {
      if (!uncleared.includes(nodeId)) continue;
      await broker.propose({ kind: "cleared", epoch: ring.epoch, nodeId, atMs: 0 }).catch(ignoreRetryable);
    }
  }
}

/** A step that fails for one of these reasons is repeated later. */
function ignoreRetryable(error: unknown): void {
  if (!(error instanceof RaftError || error instanceof ClusterRefusal || error instanceof ReplicationError))
    throw error;
}
