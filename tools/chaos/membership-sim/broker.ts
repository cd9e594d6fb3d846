import { type Client, Code, ConnectError, createClient, createRouterTransport } from "@connectrpc/connect";
import {
  announcedVersion,
  type ClusterCommand,
  ClusterFsm,
  type ClusterOutcome,
  ClusterRefusal,
  type ClusterState,
  commandVersion,
  encodeCommand,
  type MemberFacts,
  type StoreScope,
} from "@mon/cluster";
import type { ClusterMember } from "@mon/cluster-node";
import { AdminService } from "@mon/proto";
import {
  MemoryLogStore,
  type MemoryNetwork,
  MemorySnapshotStore,
  RaftError,
  RaftNode,
  type Status,
  type Transport,
} from "@mon/raft";
import type { SeededRandom } from "@mon/raft/testing";
import { createClusterService } from "../../../packages/broker-parts/cluster-node/src/members/cluster-service.ts";
import { admit } from "../../../packages/broker-parts/cluster-node/src/members/departures.ts";
import {
  Heartbeats,
  type HeartbeatsDeps,
} from "../../../packages/broker-parts/cluster-node/src/members/heartbeats.ts";
import {
  MembershipReconciler,
  type MembershipReconcilerDeps,
} from "../../../packages/broker-parts/cluster-node/src/members/membership-reconciler.ts";
import { SimProcess, type VirtualLoop } from "../../../packages/raft/src/testing/virtual-loop.ts";
import { SimCopies } from "./copies.ts";
import type { Disk } from "./disk.ts";

const clusterId = "simulated";
const heartbeatMs = 500;

/** What a broker needs from the simulated world. */
interface World {
  readonly loop: VirtualLoop;
  readonly random: SeededRandom;
  readonly network: MemoryNetwork;
  readonly scope: StoreScope;
  readonly copies: number;
  readonly replaceAfterMs: number;
  readonly running: ReadonlyMap<string, SimBroker>;
  readonly trace: (event: string) => void;
  readonly fail: (error: unknown) => void;
  call<Result>(answer: Promise<Result>): Promise<Result>;
}

/**
 * One process of a broker. Raft, the state machine, heartbeats, the reconciler, the admission of joining brokers and the admin
 * service are the real ones; this class takes the place of `ClusterMember`, which connects them to sockets, files and timers.
 */
export class SimBroker {
  readonly nodeId: string;
  readonly disk: Disk;
  readonly process: SimProcess;
  readonly admin: Client<typeof AdminService>;
  /** It does these jobs of a `ClusterMember` itself. */
  readonly consensus: SimBroker = this;
  readonly peers: SimBroker = this;
  readonly #world: World;
  readonly #fsm: ClusterFsm;
  readonly #transport: Transport;
  readonly #raft: RaftNode<ClusterOutcome>;
  readonly #heartbeats: Heartbeats;
  /** Whether its last known state was one from which the cluster evicts a silent member. */
  #isEvictable = false;

  constructor(world: World, nodeId: string, disk: Disk, isFounder: boolean) {
    this.#world = world;
    this.nodeId = nodeId;
    this.disk = disk;
    this.process = new SimProcess(nodeId, 0, world.loop);
    this.#fsm = new ClusterFsm((state) => {
      this.#heartbeats.follow(state);
      const own = state.members.get(nodeId)?.state ?? "left";
      if (own !== "left") this.#isEvictable = own === "active" || own === "down";
    });
    this.#transport = world.network.transport(nodeId);
    // Long ticks keep the number of events low.
    const timing = { tickMs: 500, heartbeatMs: 500, electionTimeoutMs: 2_000 };
    this.#raft = new RaftNode(
      { id: nodeId, clusterId, bootstrap: isFounder ? { voters: [nodeId] } : undefined, ...timing },
      {
        fsm: this.#fsm,
        log: new MemoryLogStore(disk.log),
        stable: disk.stable,
        snapshots: new MemorySnapshotStore(),
        transport: this.#transport,
        clock: this.process,
        random: world.random.stream(`${nodeId} ${disk.incarnation} ${world.loop.now}`),
      },
    );
    // Heartbeats call only `ping` of a client.
    const clients = { of: (id: string) => ({ client: () => ({ ping: () => this.#ping(id) }) }), retain() {} };
    this.#heartbeats = new Heartbeats({
      nodeId,
      clusterId,
      clients: clients as unknown as HeartbeatsDeps["clients"],
      epoch: () => this.state.ring.epoch,
      leader: () => ({ leaderId: undefined, term: 0 }),
      decidesAlone: () => false,
      meters: {
        busyMs: () => 0,
        cpuMs: () => 0,
        resources: () => ({ disk: undefined, isCertificateExpired: false }),
      },
      impairmentChanged: () => {},
      monotonicNow: () => world.loop.now,
      wallNow: () => this.process.now(),
    });
    const transport = createRouterTransport((router) =>
      router.service(AdminService, createClusterService(this.node)),
    );
    this.admin = createClient(AdminService, transport);
  }

  /** This broker for code that takes a `ClusterMember`, of which it has the members that membership changes use. */
  get node(): ClusterMember {
    return this as unknown as ClusterMember;
  }

  get state(): ClusterState {
    return this.#fsm.state;
  }

  /** Whether it runs and answers other brokers. */
  get isUp(): boolean {
    return this.process.state === "running" && this.#raft.state === "running";
  }

  get facts(): MemberFacts {
    const { nodeId, disk } = this;
    const address = "127.0.0.1:1";
    const version = announcedVersion("0.1.0", commandVersion);
    return {
      nodeId,
      incarnation: disk.incarnation,
      agentAddress: address,
      peerAddress: address,
      zone: "",
      weight: 1,
      version,
    };
  }

  /** Starts as a broker with `--join` does. @param form - the command with which a founder forms the cluster */
  async start(form?: ClusterCommand): Promise<void> {
    const isNew = !this.disk.hasJoined;
    if (isNew && form === undefined) await this.#join();
    this.disk.hasJoined = true;
    await this.#raft.start();
    const reconciler = this.#createReconciler();
    this.#every(heartbeatMs, async () => {
      this.#heartbeats.beat();
      reconciler.look();
    });
    // A member that gets no answer asks to join, since Raft may have removed it.
    while (!(await this.#catchUp())) {
      if (!isNew) await this.#askToJoin();
      await this.#pause(heartbeatMs);
    }
    if (form !== undefined) await this.propose(form);
    else if (!isNew && (this.state.members.get(this.nodeId)?.state ?? "left") === "left") await this.#join();
    if (this.state.scope === "shared") return;
    this.#every(1_000, () => this.#stay());
    const copies = new SimCopies(this.#world.random, this);
    this.#every(2_000, () => copies.handOver());
    this.#every(10_000, () => copies.sweep());
  }

  /** Ends the process. @param isGraceful - whether a leader transfers the leadership first, as at SIGTERM */
  stop(isGraceful: boolean): void {
    if (isGraceful) void this.#raft.stop();
    this.process.kill();
    void this.#transport.stop();
  }

  read(): Promise<ClusterState> {
    return this.#raft.read(() => this.state);
  }

  async propose(command: ClusterCommand): Promise<ClusterState> {
    const { result } = await this.#raft.propose(encodeCommand(command));
    if (!result.ok) throw new ClusterRefusal(result.code, result.reason);
    this.#world.trace(
      `${this.nodeId} committed ${command.kind} ${"nodeId" in command ? command.nodeId : ""}`,
    );
    return this.state;
  }

  raftStatus(): Status | undefined {
    return this.#raft.state === "running" ? this.#raft.status() : undefined;
  }

  transferLeadership(to: string): Promise<void> {
    return this.#raft.transferLeadership(to);
  }

  healthOf(nodeId: string): ReturnType<Heartbeats["healthOf"]> {
    return this.#heartbeats.healthOf(nodeId);
  }

  silentMsOf(nodeId: string): number | undefined {
    return this.#heartbeats.silentMsOf(nodeId);
  }

  copyingOf(): undefined {}

  stateHash(): string {
    return "";
  }

  /** The disk of a member, if this broker can reach it: as `ClusterPeers.peer`, only while it answers heartbeats. */
  diskOf(nodeId: string): Disk | undefined {
    const peer = this.#world.running.get(nodeId);
    return peer?.isUp && (peer === this || this.#heartbeats.isHeard(nodeId)) ? peer.disk : undefined;
  }

  #createReconciler(): MembershipReconciler {
    const { loop, replaceAfterMs, trace } = this.#world;
    const info = ({ steps }: { steps?: unknown }): void => {
      if (steps !== undefined) trace(`${this.nodeId} plans ${JSON.stringify(steps)}`);
    };
    return new MembershipReconciler({
      nodeId: this.nodeId,
      raft: () => this.#raft,
      state: () => this.state,
      heartbeats: this.#heartbeats,
      mayActivate: true,
      options: () => ({ replaceAfterMs, votersMax: 5 }),
      propose: (command) => this.propose(command),
      monotonicNow: () => loop.now,
      wallNow: () => this.process.now(),
      logger: { info, debug() {} } as unknown as MembershipReconcilerDeps["logger"],
    });
  }

  /** Whether the cluster's state could be read. */
  async #catchUp(): Promise<boolean> {
    try {
      await this.read();
      return true;
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      return false;
    }
  }

  /** Joins again after an eviction, as `Membership.stay` does. */
  async #stay(): Promise<void> {
    if (!this.#isEvictable || this.state.removed?.has(this.disk.incarnation)) return;
    const hasLeft = (this.state.members.get(this.nodeId)?.state ?? "left") === "left";
    if (hasLeft || this.raftStatus()?.leaderId === undefined) await this.#askToJoin();
  }

  async #join(): Promise<void> {
    while (!(await this.#askToJoin())) await this.#pause(2_000);
  }

  /** @throws {ClusterRefusal} when asking again would not help */
  async #askToJoin(): Promise<boolean> {
    const others = [...this.#world.running.values()].filter((other) => other !== this && other.isUp);
    if (others.length === 0) return false;
    const asked = this.#world.random.pick(others);
    if (asked.state.clusterId === "") return false;
    const join = { kind: "join", clusterId, member: this.facts, atMs: this.process.now() } as const;
    try {
      await this.#world.call(admit(asked, join));
      // The answer reaches only a process that still runs.
      await this.#pause(0);
      return true;
    } catch (error) {
      await this.#pause(0);
      if (error instanceof ClusterRefusal && error.code !== "CLUSTER_NOT_YET") throw error;
      return false;
    }
  }

  async #ping(nodeId: string): Promise<object> {
    const peer = this.#world.running.get(nodeId);
    if (!peer?.isUp || !peer.state.members.has(this.nodeId)) throw unreachable;
    return {
      incarnation: peer.disk.incarnation,
      timeMs: peer.process.now(),
      ringEpoch: peer.state.ring.epoch,
      unreachableNodeIds: [],
      ...peer.#heartbeats.health.report,
    };
  }

  #every(periodMs: number, work: () => Promise<void>): void {
    this.process.setTimeout(() => {
      void work().then(() => this.#every(periodMs, work), this.#world.fail);
    }, periodMs);
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.process.setTimeout(resolve, delayMs));
  }
}

/** The command with which a broker forms the simulated cluster. */
export function formCommand({ facts }: SimBroker, { scope, copies }: World): ClusterCommand {
  const parameters = {
    vnodes: 4,
    hash: "crc32-fmix32",
    seed: 0,
    shardBucketMs: 3_600_000,
    replicationFactor: copies,
  };
  return { kind: "form", clusterId, scope, member: facts, parameters, atMs: 0 };
}

/** One error for all failed pings, since creating errors is slow. */
const unreachable = new ConnectError("no answer", Code.Unavailable);
