import { TokenBucket } from "@mon/base/internal";
import type { ClusterCommand } from "@mon/cluster";
import { SimProcess, type VirtualLoop } from "@mon/raft/internal";
import type { SeededRandom } from "@mon/raft/testing";
import { type Fragment, type Partition, StoreError, type WriteFate } from "@mon/store";
import { collect } from "../../../../../tools/harness/collect.ts";
import { callWithin } from "../../src/call.ts";
import { Coordinator } from "../../src/coordinator.ts";
import { Copier } from "../../src/copier.ts";
import { DeleteApplier } from "../../src/delete-applier.ts";
import { ReplicationError } from "../../src/errors.ts";
import { ForeignPartitions } from "../../src/foreign-partitions.ts";
import { HandOver } from "../../src/hand-over.ts";
import { LossAudit } from "../../src/loss-audit.ts";
import { PartitionHandoff } from "../../src/partition-handoff.ts";
import { UnionReader } from "../../src/read/union-reader.ts";
import { Repair } from "../../src/repair.ts";
import { ReplicaServer } from "../../src/replica-server.ts";
import { RingView } from "../../src/ring-view.ts";
import { UnderReplicated } from "../../src/under-replicated.ts";
import { FaultyStore } from "./faulty-store.ts";
import { SimLosses } from "./sim-losses.ts";
import type { SimNetwork } from "./sim-network.ts";
import { SimQueries } from "./sim-queries.ts";
import type { SimRaft } from "./sim-raft.ts";
import type { SimStore } from "./sim-store.ts";

/** Pieces that all brokers of a simulation share. */
export interface SimWorld {
  readonly loop: VirtualLoop;
  readonly random: SeededRandom;
  readonly network: SimNetwork;
  readonly raft: SimRaft;
  readonly graceMs: number;
  readonly doesRepair: boolean;
  readonly hasZones: boolean;
  /** Whether `from` thinks that `to` answers. */
  isLive(from: string, to: string): boolean;
  clusterTimeMs(): number;
}

/** One run of a broker, from its start to its death. */
export class SimBroker {
  readonly process: SimProcess;
  readonly book: RingView;
  readonly server: ReplicaServer;
  readonly coordinator: Coordinator;
  readonly reader: UnionReader;
  readonly queries: SimQueries;
  readonly handOver: HandOver;
  readonly handoff: PartitionHandoff;
  readonly repair: Repair;
  readonly underReplicated: UnderReplicated = new UnderReplicated();
  readonly deletes: DeleteApplier;
  /** These two exist only on a store that can lose data. */
  readonly losses: SimLosses | undefined;
  readonly #audit: LossAudit | undefined;
  readonly #world: SimWorld;

  constructor(world: SimWorld, nodeId: string, run: number, store: SimStore, appliedIndex: number) {
    const { loop, network, raft } = world;
    this.#world = world;
    const clock = new SimProcess(nodeId, run, loop);
    this.process = clock;
    store.process = clock;
    const peers = (to: string) => network.peer(clock, to);
    const book = new RingView(raft.states[appliedIndex]!);
    this.book = book;
    this.deletes = new DeleteApplier({ nodeId, clusterId: () => "c", store, book });
    const propose = (command: ClusterCommand): Promise<void> => raft.propose(clock, command);
    const clusterTimeMs = (): number => world.clusterTimeMs();
    const losses =
      store instanceof FaultyStore ? new SimLosses(clock, network, store, clusterTimeMs) : undefined;
    this.losses = losses;
    const lostData = () => losses?.ledger.ofData ?? [];
    const foreign = new ForeignPartitions(nodeId, store);
    const server = new ReplicaServer({ store, foreign, book, clock, lostData }, { catchUpMs: 300 });
    this.server = server;
    const isLive = (to: string): boolean => world.isLive(nodeId, to);
    const underReplicated = (fragment: Fragment): void => this.underReplicated.note(fragment);
    this.coordinator = new Coordinator(
      { book, peers, isLive, clock, clusterTimeMs, underReplicated },
      { timeoutMs: 500 },
    );
    const equalCopies = { nodeId, beforeMs: clusterTimeMs };
    this.reader = new UnionReader({ book, peers, clock, lostData }, { timeoutMs: 500, equalCopies });
    this.queries = new SimQueries({
      nodeId,
      store,
      book,
      server,
      clock,
      reader: this.reader,
      storeMark: () => `${run}`,
      peers: (to) => ({
        survey: (request) => network.call(clock, to, ({ queries }) => queries.shares.survey(request)),
      }),
      async ask(request) {
        // A long query reads its last hosts much later than the survey.
        await new Promise<void>((resolve) =>
          clock.setTimeout(resolve, world.random.pick([0, 0, 0, 300, 2_500])),
        );
        return await network.call(clock, request.share.nodeId, ({ queries }) => queries.evaluate(request));
      },
    });
    const throttle = new TokenBucket(100_000, clock.now());
    const copier = new Copier(
      { store, book, peers, clock, throttle },
      { timeoutMs: 500, batchBytesMax: 200 },
    );
    const shared = { nodeId, book, server, copier, propose, clock, clusterTimeMs, store, foreign };
    this.handoff = new PartitionHandoff(shared, { graceMs: world.graceMs, partitionsMax: 9 });
    const audit = losses && new LossAudit({ ...shared, losses, handoff: this.handoff });
    this.#audit = audit;
    this.handOver = new HandOver({ ...shared, audit }, { pageSize: 7 });
    this.repair = new Repair({ ...shared, audit }, { pageSize: 7 });
  }

  /** Hands off the data that this broker does not own, starts serving, and starts the periodic tasks. */
  start(): void {
    void this.deletes.step().then(async () => {
      this.#every(40, () => this.#applyDeletes());
      await settled(this.handoff.offer(undefined, "hidden"));
      this.server.serve();
    });
    this.#every(150, () => this.handOver.step());
    this.#every(400, () => this.handoff.sweep());
    this.#every(400, () => this.#share());
    if (this.#world.doesRepair) this.#every(1_500, () => this.repair.round());
    if (this.#world.hasZones)
      this.#every(300, () =>
        this.repair.confirm((command) => this.#world.raft.propose(this.process, command)),
      );
    if (this.losses === undefined) return;
    this.#every(500, () => this.losses!.sync(this.book.rings.members.keys()));
    this.#every(500, () => this.#audit!.returnCopies());
    this.#every(500, () => collect(this.repair.replaceDamaged()));
  }

  /** Forwards a report to its first owner, as remote write does, and writes it from here if that gives no result in time. */
  async writeThroughOwner(fragment: Fragment): Promise<readonly WriteFate[]> {
    const { network, random } = this.#world;
    const { epoch, topology } = this.book;
    const [owner = this.process.id] = topology.forWrites.owners(fragment.hostId, fragment.timestampMs);
    // A connection can deliver a message long after its sender has given up.
    const lateMs = random.pick([0, 0, 0, 1_500]);
    const forward = () =>
      network.call(this.process, owner, async ({ coordinator, process }) => {
        await new Promise<void>((resolve) => process.setTimeout(resolve, lateMs));
        return await coordinator.write([fragment], [epoch]);
      });
    return (
      (await settled(callWithin(this.process, 200, forward))) ?? (await this.coordinator.write([fragment]))
    );
  }

  async #applyDeletes(): Promise<void> {
    await this.deletes.step();
    const { deletedEpoch: epoch, rings } = this.book;
    const nodeId = this.process.id;
    if (rings.deletes?.kept.some((one) => one.epoch <= epoch && one.pending.includes(nodeId)) !== true)
      return;
    await this.#world.raft.propose(this.process, {
      kind: "deleted",
      epoch,
      nodeId,
      atMs: this.#world.clusterTimeMs(),
    });
  }

  async #share(): Promise<void> {
    const partitions = this.underReplicated.take(() => true);
    let kept: readonly Partition[] = partitions;
    try {
      kept = await this.handoff.share(partitions);
    } finally {
      for (const partition of kept) this.underReplicated.add(partition);
    }
  }

  #every(periodMs: number, step: () => Promise<unknown>): void {
    const again = (): void => {
      void settled(step()).then(() => this.process.setTimeout(again, periodMs));
    };
    this.process.setTimeout(again, this.#world.random.between(0, periodMs));
  }
}

/** Returns the result, or undefined after a failure that is expected between brokers, or from a faulty disk. */
async function settled<Value>(promise: Promise<Value>): Promise<Value | undefined> {
  try {
    return await promise;
  } catch (error) {
    if (error instanceof ReplicationError || error instanceof StoreError) return undefined;
    throw error;
  }
}
