import { setImmediate as nextTurn } from "node:timers/promises";
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ConnectRouter } from "@connectrpc/connect";
import { nextQueryTurn, steadyClock } from "@mon/base/node";
import { type ClusterState, originOf } from "@mon/cluster";
import { type ByteBudget, forwardedEpochOf, type IntakeRoutes, storedOf } from "@mon/intake";
import type { CopyProgressSchema } from "@mon/proto";
import { ReplicaService } from "@mon/proto/internal";
import type { OpenedShare, QuerySource, QueryView } from "@mon/query";
import {
  CatalogueServer,
  type ClusterLosses,
  Coordinator,
  CopyShares,
  DeleteApplier,
  epochOf,
  ForeignPartitions,
  JoinedPlans,
  type LostData,
  lostCopyIn,
  type MarkedStore,
  missedHolders,
  type ReadPeer,
  ReplicaServer,
  type ReplicaStore,
  ReplicationError,
  type Rings,
  skippedHolders,
  UnionCatalogue,
  UnionReader,
} from "@mon/replication";
import type { WatchHub } from "@mon/rpc";
import { type Logger, pause, Recurring } from "@mon/runtime";
import type { SeriesSelector } from "@mon/store";
import { blockMs, type Deletion, type Fragment, StoreError, type WriteFate } from "@mon/store";
import type { CompleteStore, HostShare } from "@mon/store/internal";
import {
  copyColumns,
  hasDictionaries,
  meteredReads,
  type OpenAccount,
  rowCountOf,
  slotsOf,
} from "@mon/store/internal";
import type { ClusterMember } from "../cluster-member.ts";
import { isAvoided, type JudgedMembers } from "../members/heartbeats.ts";
import type { ClusterPeers } from "../peers/cluster-peers.ts";
import type { ReplicaServices } from "../peers/member-services.ts";
import type { PeerConnection } from "../peers/peer-clients.ts";
import type { PeerGate } from "../peers/peer-gate.ts";
import { watchPeer } from "../watches/peer-watch.ts";
import { WatchUnion } from "../watches/watch-union.ts";
import { type ChangeMark, ChangeMirror, type Changes, changesSince, logIdOf } from "./change-mirror.ts";
import { ClusterRings, type RingSource } from "./cluster-rings.ts";
import { CopyUpkeep } from "./copy-upkeep.ts";
import { isWorthDividing } from "./list-division.ts";
import { RemotePeer } from "./remote-peer.ts";
import { copyProgressMessage } from "./replica-messages.ts";
import { type CopyReceiver, createReplicaService } from "./replica-service.ts";
import { scanOf } from "./scans.ts";
import { shareView } from "./share-view.ts";
import type { OwnStoreSize } from "./store-sizes.ts";
import { surveyOf } from "./surveys.ts";
import { UnionView } from "./union-view.ts";

/** What replication needs of the cluster. */
interface ReplicatedCluster extends Pick<ClusterMember, "nodeId" | "clusterId"> {
  readonly consensus: RingSource;
  readonly peers: JudgedMembers &
    Pick<ClusterPeers, "nodeId" | "takesReports" | "noteTimeout" | "peer" | "isHeard">;
}

/** A store that can be replicated. */
export type OwnStore = ReplicaStore & MarkedStore & CompleteStore;

export interface ReplicationDeps {
  readonly cluster: ReplicatedCluster;
  readonly store: OwnStore;
  readonly dataDir: string;
  readonly losses: ClusterLosses;
  readonly storeSize: OwnStoreSize;
  /** Runs each delete, and records it for later backups. */
  readonly recordDelete: (deletion: Deletion, apply: () => Promise<void>) => Promise<void>;
  readonly watchHub: WatchHub;
  /** Called with the reports whose write this broker has coordinated successfully. */
  readonly stored: (fragments: readonly Fragment[]) => void;
  /** Called with the copies that this broker has written for other coordinators. */
  readonly receivedCopies: (fragments: readonly Fragment[]) => void;
  /** The memory budget for data from other brokers, which is separate from that for agents. */
  readonly budget: ByteBudget;
  /** Limits the memory of the reads that this broker serves. */
  readonly openAccount?: OpenAccount | undefined;
  /** The limit on the memory of all queries. */
  readonly queryBytesMax?: number | undefined;
  readonly retentionMs: () => number;
  /** Returns the cluster's time, which may differ from this broker's clock. */
  readonly knownNow: () => number;
  /** The rate limit for copying. */
  readonly copyBytesPerSecondMax: number;
  /** Called when the epoch changes. Data may have new owners then, so the cache of recent writes is no longer valid (R9). */
  readonly epochChanged: () => void;
  /** Whether this broker has more writes than it can store. Handoffs are then postponed. */
  readonly isOverloaded: () => boolean;
  /** Aborted when the broker stops. */
  readonly draining: AbortSignal;
  readonly logger: Logger;
}

/** How long a broker may take to store copies, in milliseconds. It is shorter than the flush timeout. */
const writeTimeoutMs = 2_000;
/** How long reports wait for the cluster's state after a start, in milliseconds. It is shorter than the flush timeout. */
const learnTimeoutMs = 3_000;
/** How long a query waits for a member's change log, in milliseconds. After that it runs without cached results. */
const changesTimeoutMs = 500;
/** How long a query waits for a delete, in milliseconds. After that it runs without the brokers that are still applying it. */
const deleteTimeoutMs = 20_000;
/** How often it is checked whether the store can be written to, in milliseconds. */
const storePeriodMs = 1_000;
/** How long a returning broker may spend handing off data that it does not own before it serves anyway, in milliseconds. */
const offerTimeoutMs = 30_000;
const retryDelayMs = 1_000;
/** Samples of this age have usually reached all their owners, in milliseconds. Queries read newer ones from every copy. */
const writeLagMs = 60_000;
/** The lane for fragments that too few brokers are available to store. */
const nowhere = "?";
/** Made-up host ids that are spread evenly over the ring, for estimating the share of refused reports. */
const sampleHosts = Array.from({ length: 64 }, (_, index) => `sample-${index}`);

/**
 * Runs replication on a broker with its own store: it writes reports to their owners, and answers queries from all members.
 * {@link CopyUpkeep} moves data in the background.
 *
 *     created ─▶ reading the cluster's state ─▶ handing off foreign data ─▶ serving ─▶ stopped
 */
export class Replication implements IntakeRoutes, ReplicaServices, QuerySource {
  /** Streams the reports that any broker acknowledges to watchers. */
  readonly watches: WatchUnion;
  readonly receiver: CopyReceiver;
  /** The number of acknowledged fragments whose write this broker has coordinated. */
  replicated = 0;
  readonly #deps: ReplicationDeps;
  readonly #stopped = new AbortController();
  readonly #rings: ClusterRings;
  readonly #server: ReplicaServer;
  readonly #catalogueServer: CatalogueServer;
  readonly #coordinator: Coordinator;
  readonly #changes = new ChangeMirror();
  readonly #catalogue: UnionCatalogue;
  readonly #shares: CopyShares;
  readonly #upkeep: CopyUpkeep;
  readonly #deletes: DeleteApplier;
  /** The tail of the chain that applies deletes one at a time. */
  #deleting: Promise<unknown> = Promise.resolve();
  /** Whether a delete was being applied at the last check of the store. */
  #wasDeleting = false;
  readonly #checkingStore: Recurring = new Recurring(() => this.#checkStore(), storePeriodMs);
  readonly #lostData: LostData = () => this.#deps.losses.ledger.ofData;
  readonly #keptFromMs = (): number => this.#deps.knownNow() - this.#deps.retentionMs() - blockMs;
  readonly #timedOut = (nodeId: string): void => this.#deps.cluster.peers.noteTimeout(nodeId);
  readonly #isWorking = (nodeId: string): boolean =>
    nodeId === this.#deps.cluster.nodeId || this.#deps.cluster.peers.isHeard(nodeId);
  #storeProblem: string | undefined;
  #starting: Promise<void> = Promise.resolve();

  constructor(deps: ReplicationDeps) {
    this.#deps = deps;
    const { cluster, store, budget, logger, watchHub } = deps;
    const { nodeId } = cluster;
    const clock = steadyClock;
    const changed = (before: Rings): void => this.#ringsChanged(before);
    this.#rings = new ClusterRings({
      cluster: cluster.consensus,
      changed,
      logger,
      stopped: this.#stopped.signal,
    });
    const book = this.#rings.view;
    this.#deletes = new DeleteApplier({
      nodeId,
      clusterId: () => originOf(cluster.clusterId),
      store,
      book,
      recordDelete: deps.recordDelete,
    });
    const foreign = new ForeignPartitions(nodeId, store);
    const reads = meteredReads(store, deps.openAccount);
    const server = new ReplicaServer(
      {
        openAccount: deps.openAccount,
        foreign,
        store,
        book,
        clock,
        breathe: nextTurn,
        nextQueryTurn,
        lostData: () => [...this.#lostData(), ...deps.losses.ledger.ofFormerStores],
      },
      { queryBytesMax: deps.queryBytesMax },
    );
    this.#server = server;
    this.receiver = {
      server,
      budget,
      dictionaries: hasDictionaries(store) ? store : undefined,
      receivedCopies: deps.receivedCopies,
    };
    const catalogueServer = new CatalogueServer({ store, reads, server });
    this.#catalogueServer = catalogueServer;
    const peers = (id: string): RemotePeer | ReplicaServer => (id === nodeId ? server : this.#remote(id));
    const takesReports = (id: string): boolean => cluster.peers.takesReports(id);
    this.#upkeep = new CopyUpkeep({
      ...deps,
      nodeId,
      rings: this.#rings,
      peers,
      server,
      foreign,
      takesReports,
      isHeard: (id) => cluster.peers.isHeard(id),
      refusesCopies: () => this.#storeProblem !== undefined,
    });
    this.#coordinator = new Coordinator(
      {
        book,
        peers,
        isLive: takesReports,
        gather: nextTurn,
        clock,
        clusterTimeMs: deps.knownNow,
        isOverdue: (id) => isAvoided(cluster.peers, id),
        timedOut: this.#timedOut,
        underReplicated: (fragment) => this.#upkeep.noteMissingCopies(fragment),
      },
      { timeoutMs: writeTimeoutMs, retryDelayMs },
    );
    this.#catalogue = new UnionCatalogue({
      lostCopyOf: (nodeId, extent) => lostCopyIn(this.#deps.losses.ledger.open, nodeId, extent),
      divide: (selector) => this.#divide(selector),
      isWorking: this.#isWorking,
      nextQueryTurn,
      book,
      clock,
      peers: (id) => (id === nodeId ? catalogueServer : new RemotePeer(this.#readPeer(id), nodeId)),
    });
    this.#shares = new CopyShares({
      nodeId,
      store: {
        targets: (selector) => reads.targets(selector),
        checksums: (request) => store.checksums(request),
      },
      book,
      server,
      clock,
      nextQueryTurn,
      storeMark: () => (store.changes === undefined ? "" : logIdOf(store.changes)),
      timedOut: this.#timedOut,
      keptFromMs: this.#keptFromMs,
      queryBytesMax: deps.queryBytesMax,
      peers: (id) => ({
        survey: (request) => surveyOf(this.#readPeer(id).client(ReplicaService), nodeId, request),
      }),
    });
    this.watches = new WatchUnion({
      own: watchHub,
      watchPeer: (id, ...wanted) =>
        watchPeer(cluster.peers.peer(id).client(ReplicaService), nodeId, ...wanted),
      peers: () => this.#others(),
    });
  }

  get copying(): MessageInitShape<typeof CopyProgressSchema> | undefined {
    const { change } = this.#rings.view.rings;
    const { progress } = this.#upkeep;
    if (change === undefined || progress?.epoch !== change.ring.epoch) return undefined;
    const { nodeId } = this.#deps.cluster;
    return copyProgressMessage(nodeId, progress, !change.uncopied.includes(nodeId));
  }

  get refusesCopies(): boolean {
    return !this.#server.isServing || this.#storeProblem !== undefined || this.#deps.draining.aborted;
  }

  /** A human-readable reason why this broker accepts no reports, or undefined if it does. */
  get problem(): string | undefined {
    if (!this.#rings.isCurrent) return "this broker waits for a majority of the cluster";
    if (!this.#server.isServing) return "this broker was away, and first hands over what it no longer owns";
    if (this.refusedShare < 1) return undefined;
    const { cluster } = this.#deps;
    const others = this.#rings.view.topology.allHolders().nodeIds.filter((id) => id !== cluster.nodeId);
    if (!others.every((id) => cluster.peers.isHeard(id))) return "too few brokers answer to store reports";
    return (
      this.#storeProblem ??
      "too few brokers answer that their store accepts writes: see monctl status on each of them"
    );
  }

  /** The estimated share of reports, from 0 to 1, that are refused because too few brokers are available to store them. */
  get refusedShare(): number {
    const { cluster, knownNow } = this.#deps;
    const timestampMs = knownNow();
    const isWhole = this.#rings.view.topology
      .allHolders()
      .nodeIds.every((id) => cluster.peers.takesReports(id));
    // While every member takes reports, the result is the same for all hosts.
    const hostIds = isWhole ? sampleHosts.slice(0, 1) : sampleHosts;
    return (
      hostIds.filter((hostId) => this.laneOf({ hostId, timestampMs }) === nowhere).length / hostIds.length
    );
  }

  /** The absent members that may have the only copies of acknowledged samples, so that results are partial. */
  get missedHolders(): readonly string[] {
    return missedHolders(this.#rings.view, this.#deps.cluster.peers);
  }

  /** Starts in the background, because the cluster's state may take a while to arrive. */
  start(): void {
    this.#checkingStore.wake();
    this.#starting = this.#begin();
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all([this.#starting, this.#upkeep.stop(), this.#checkingStore.stop()]);
  }

  routes(router: ConnectRouter, gate: PeerGate): void {
    const { store, watchHub, draining } = this.#deps;
    const service = createReplicaService({
      ...this.receiver,
      catalogue: this.#catalogueServer,
      storeSize: this.#deps.storeSize,
      openAccount: this.#deps.openAccount,
      shares: this.#shares,
      store,
      watchHub,
      draining,
      gate,
    });
    router.service(ReplicaService, service);
  }

  follow(state: ClusterState): void {
    this.#rings.follow(state);
  }

  /** Applies the deletes that the store lacks. @returns the epoch of the last that it has; 0 until the cluster's state is known */
  async applyDeletes(): Promise<number> {
    if (!this.#rings.isCurrent) return 0;
    const step = this.#deleting.then(() => this.#deletes.step());
    this.#deleting = step.catch(() => {});
    await step;
    return this.#rings.view.deletedEpoch;
  }

  async #divide(selector: SeriesSelector): ReturnType<CopyShares["divide"]> {
    const isWorth = this.#rings.isCurrent && (await isWorthDividing(selector, this.#deps.store));
    return isWorth ? await this.#shares.divide(selector) : undefined;
  }

  view(): QueryView {
    const { cluster, knownNow } = this.#deps;
    const { view } = this.#rings;
    const remote = (id: string): ReadPeer => ({
      scan: (request) => scanOf(this.#readPeer(id).client(ReplicaService), cluster.nodeId, request),
    });
    return new UnionView({
      openAccount: this.#deps.openAccount,
      reader: new UnionReader(
        {
          book: view,
          clock: steadyClock,
          lostData: this.#lostData,
          divide: (selector) => this.#divide(selector),
          isWorking: this.#isWorking,
          timedOut: this.#timedOut,
          peers: (id) => (id === cluster.nodeId ? this.#server : remote(id)),
        },
        {
          keptFromMs: this.#keptFromMs,
          equalCopies: {
            nodeId: cluster.nodeId,
            beforeMs: () => knownNow() - writeLagMs,
            absentIds: () => this.#others().filter((id) => !cluster.peers.isHeard(id) || this.#isSkipped(id)),
          },
        },
      ),
      catalogue: this.#catalogue,
      divide: (selector) => this.#divide(selector),
      isLatestCostly: (atMs, hostIds) => this.#deps.store.isLatestCostly(atMs, hostIds),
      shares: new JoinedPlans((selections, signal) => this.#shares.plan(selections, signal), nextTurn),
      changes: (signal) =>
        this.#changes.refresh({ epoch: view.epoch, ...view.topology.allHolders() }, (id, mark) =>
          this.#changesOf(id, mark, signal),
        ),
      deleted: () => this.#awaitDelete(),
      doubt: () => {
        if (view.epoch === 0) throw new StoreError("STORE_UNAVAILABLE", this.problem ?? "no ring is known");
        return this.#rings.isCurrent ? undefined : this.problem;
      },
    });
  }

  openShare({ copy }: HostShare): OpenedShare {
    if (copy === undefined) throw new StoreError("STORE_UNAVAILABLE", "this broker does not share its store");
    return {
      view: shareView(this.#deps.store, () => this.view(), copy),
      assertCurrent: () => this.#shares.assertCurrent(copy),
    };
  }

  async #awaitDelete(): Promise<void> {
    if (this.#rings.view.isInStep) return;
    const applied = new AbortController();
    void this.#deleting.then(() => applied.abort());
    await pause(deleteTimeoutMs, applied.signal);
  }

  async #changesOf(nodeId: string, mark: ChangeMark, signal: AbortSignal): Promise<Changes> {
    const { cluster, store } = this.#deps;
    if (nodeId === cluster.nodeId) return changesSince(store.changes, mark);
    const caller = { nodeId: cluster.nodeId, epoch: BigInt(this.#rings.view.epoch) };
    const request = { caller, logId: mark.logId, change: BigInt(mark.change) };
    const found = await this.#readPeer(nodeId)
      .client(ReplicaService)
      .getChanges(request, { signal, timeoutMs: changesTimeoutMs });
    return { ...found, change: Number(found.change), timestampsMs: found.timestampsMs.map(Number) };
  }

  /** Returns a fragment's lane: the ids of the brokers that store it. A slow broker then delays only the lanes that include it. */
  laneOf({ hostId, timestampMs }: Pick<Fragment, "hostId" | "timestampMs">): string {
    const isLive = (id: string): boolean => this.#deps.cluster.peers.takesReports(id);
    const targets = this.#rings.view.topology.targets(hostId, timestampMs, isLive);
    if (targets === undefined) return nowhere;
    return [...new Set(targets.flatMap(({ nodeIds }) => nodeIds))].sort().join(" ");
  }

  isStoredHere(hostId: string, timestampMs: number): boolean {
    return this.ownersOf(hostId, timestampMs).includes(this.#deps.cluster.nodeId);
  }

  /** Returns the members that should have the copies of new samples, in order of preference. */
  ownersOf(hostId: string, timestampMs: number): readonly string[] {
    return this.#rings.view.topology.forWrites.owners(hostId, timestampMs);
  }

  async write(_lane: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const fates = await this.copy(fragments);
    const stored = storedOf(fragments, fates);
    for (const fragment of stored) this.replicated += rowCountOf(fragment);
    this.#deps.stored(stored);
    return fates;
  }

  /** Writes fragments to their owners, without showing them to watchers. */
  async copy(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    await this.#rings.untilCurrent(learnTimeoutMs);
    if (!this.#rings.isCurrent) {
      const reason = this.problem ?? "the cluster is not known";
      return fragments.map(() => ({ status: "retry", reason, retryDelayMs }));
    }
    // The bytes are copied, because writes to a slow broker may still be in flight when the results are returned.
    return await this.#coordinator.write(copied(fragments), fragments.map(forwardedEpochOf));
  }

  /** Sets a host's metadata on this broker and on all healthy others, because any of them may be queried for it. */
  async setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    const { cluster, store, logger } = this.#deps;
    const { view } = this.#rings;
    const elsewhere = this.#others().map(async (id) => {
      if (cluster.peers.impairmentOf(id) !== undefined) return;
      try {
        const reply = await this.#remote(id).setMetadata(view.epoch, hostId, metadata);
        if (reply.status === "wrongEpoch") view.learn(reply.rings);
      } catch (error) {
        // The host registers again with the next broker that it connects to.
        logger.debug(
          { err: error, nodeId: id, hostId },
          "could not send a host's metadata to another broker",
        );
      }
    });
    await Promise.all([store.setMetadata(hostId, metadata), ...elsewhere]);
  }

  /** The other brokers. */
  #others(): string[] {
    const { nodeIds } = this.#rings.view.topology.allHolders();
    return nodeIds.filter((id) => id !== this.#deps.cluster.nodeId);
  }

  /** Whether queries leave out another member, because it is impaired and the rest have all data. */
  #isSkipped(nodeId: string): boolean {
    const { cluster, losses } = this.#deps;
    const isImpaired = (id: string): boolean =>
      id !== cluster.nodeId && cluster.peers.impairmentOf(id) !== undefined && cluster.peers.isHeard(id);
    if (!isImpaired(nodeId)) return false;
    const mayBeAbsent = (id: string): boolean =>
      !cluster.peers.takesReports(id) ||
      losses.ledger.open.some(({ copies }) => copies.some(({ brokerId }) => brokerId === id));
    return skippedHolders(this.#rings.view.topology.allHolders(), isImpaired, mayBeAbsent).includes(nodeId);
  }

  /** Returns the connection for a query. @throws for a member that is silent or skipped, which readers then count as absent */
  #readPeer(nodeId: string): PeerConnection {
    const { cluster } = this.#deps;
    if (!this.#isSkipped(nodeId)) return cluster.peers.peer(nodeId);
    const reason = `it was not asked, because it is impaired (${cluster.peers.impairmentOf(nodeId)})`;
    throw new ReplicationError("REPLICATION_PEER_UNAVAILABLE", reason);
  }

  #remote(nodeId: string): RemotePeer {
    const { cluster } = this.#deps;
    return new RemotePeer(cluster.peers.peer(nodeId), cluster.nodeId);
  }

  /** Changes the rate limit for copying. */
  setCopyRate(bytesPerSecond: number): void {
    this.#upkeep.setCopyRate(bytesPerSecond);
  }

  async #begin(): Promise<void> {
    const { signal } = this.#stopped;
    await this.#rings.catchUp();
    await this.#deps.losses.checkForRollback(signal);
    // `ClusterDeletes` logs a failure, and tries again.
    await this.applyDeletes().catch(() => {});
    while (!this.#rings.view.isInStep && !signal.aborted) await pause(retryDelayMs, signal);
    if (signal.aborted) return;
    this.#upkeep.followRings();
    await this.#upkeep.offer(signal, offerTimeoutMs);
    if (signal.aborted) return;
    this.#server.serve();
    this.#deps.logger.info({ epoch: this.#rings.view.epoch }, "serving copies");
    await this.#upkeep.start(signal);
  }

  #ringsChanged(before: Rings): void {
    const { view, isCurrent } = this.#rings;
    if (view.epoch !== epochOf(before)) this.#deps.epochChanged();
    if (!isCurrent) return;
    this.#upkeep.followRings();
    if (before.change !== undefined && view.rings.change === undefined) this.#upkeep.ringInForce();
  }

  /** Checks whether the store accepts writes. Heartbeats report the result to the other brokers. */
  async #checkStore(): Promise<void> {
    try {
      const isDeleting = this.#server.isServing && !this.#rings.view.takesWrites;
      // Writes wait briefly for a delete to begin, and go to other members if that takes long.
      const deleting = isDeleting && this.#wasDeleting ? "a delete is being applied" : undefined;
      this.#wasDeleting = isDeleting;
      this.#storeProblem = (await this.#deps.store.stats()).unavailable ?? deleting;
    } catch (error) {
      if (!this.#stopped.signal.aborted)
        this.#deps.logger.warn({ err: error }, "could not check whether the store can be written to");
    }
  }
}

/** Copies fragments into one newly allocated buffer. Those with slots own their memory already. */
function copied(fragments: readonly Fragment[]): readonly Fragment[] {
  const borrowed = fragments.filter((fragment) => slotsOf(fragment) === undefined);
  if (borrowed.length === 0) return fragments;
  const memory = new Uint8Array(borrowed.reduce((sum, { bytes }) => sum + bytes.length, 0));
  let at = 0;
  return fragments.map((fragment) => {
    if (slotsOf(fragment) !== undefined) return fragment;
    const bytes = memory.subarray(at, at + fragment.bytes.length);
    bytes.set(fragment.bytes);
    at += bytes.length;
    return { ...fragment, bytes, columns: fragment.columns && copyColumns(fragment.columns) };
  });
}
