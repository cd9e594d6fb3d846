import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import {
  agreedCommandVersion,
  assertAgreed,
  type ClusterCommand,
  ClusterRefusal,
  type ClusterState,
  type ConfiguredRing,
  type IdleSetting,
  idleSettings,
  longTermStorageSince,
  type MemberState,
  membersWithout,
  nativeHistogramsSince,
  type PeerHealth,
  type StoreScope,
} from "@mon/cluster";
import type { ElectionLog } from "@mon/cluster/internal-ha";
import type { BrokerConfig } from "@mon/config";
import type { HostsCommand, HostsFsm } from "@mon/hostmgr/hosts";
import {
  AlertPeerService,
  type BrokerLoadSchema,
  ConfigPeerService,
  type CopyProgressSchema,
  HostPeerService,
  type ReportRingSchema,
  ScanPeerService,
} from "@mon/proto";
import type { CallOptions, FSM, Status } from "@mon/raft";
import type { AuditLog } from "@mon/rpc";
import { type Logger, pause } from "@mon/runtime";
import type { SharedLog } from "@mon/shared-state/internal";
import {
  type AgreedAlerts,
  type AnyPart,
  agreedAlerts,
  agreedBoards,
  agreedElections,
  agreedVersions,
  type BoardStore,
  hostsPart,
  type PartOutcome,
  type ReplicatedPart,
  replicatedParts,
  type VersionLog,
} from "@mon/shared-state/internal";
import type { ChunkVersion, Fragment, WriteFate } from "@mon/store";
import { AgreedLog, type AgreedPart } from "./agreement/agreed-log.ts";
import { agreedChunkVersion, agreedDirectoryFormat } from "./agreement/agreement.ts";
import type { IdentityFile } from "./joining/identity-file.ts";
import { reportedState } from "./members/departures.ts";
import type { Heartbeats } from "./members/heartbeats.ts";
import type { Impairment } from "./members/impairments.ts";
import type { HealthReport } from "./members/member-health.ts";
import { Participation } from "./members/participation.ts";
import { reportRingOf } from "./members/report-ring.ts";
import type { SplitWatch } from "./members/split-watch.ts";
import type { MemberServices } from "./peers/member-services.ts";
import { PeerClients, type PeerConnection } from "./peers/peer-clients.ts";
import { PeerGate } from "./peers/peer-gate.ts";
import { addPeerRoutes } from "./peers/peer-routes.ts";
import { PeerServer } from "./peers/peer-server.ts";
import type { PeerTls } from "./peers/peer-tls.ts";
import type { ClosedConnection } from "./peers/unused-connections.ts";
import { ClusterBackup } from "./recovery/cluster-backup.ts";
import { forwardTo } from "./shared-store/forwarding.ts";

/** The dependencies of a {@link ClusterNode}. */
export interface ClusterNodeDeps {
  readonly config: BrokerConfig;
  readonly identity: IdentityFile;
  readonly scope: StoreScope;
  /** As semver. */
  readonly version: string;
  /** Its content may change; see {@link ClusterNode.renewTls}. */
  readonly tls: PeerTls | undefined;
  readonly logger: Logger;
  readonly audit: Pick<AuditLog, "refused">;
  /** Returns a message if this clock is too far from the store's. It is used while there is no peer to compare with (R11). */
  readonly storeClockProblem: () => string | undefined;
  /** The ring settings in this broker's configuration, which applied only when it joined. */
  readonly configuredRing?: ConfiguredRing;
  /** What the members agree on in addition to the cluster; by default all replicated parts. */
  readonly parts?: readonly AnyPart[];
  /** Called after the start if the broker cannot continue as a member. */
  readonly fatal: (error: Error) => void;
}

/**
 * How long startup waits for the cluster's tokens, in milliseconds. A new member gets them from the members that have just
 * admitted it. An existing member waits only briefly, because there may be no majority.
 */
const learnTokensMs = { newMember: 30_000, member: 3_000 } as const;
/** How long the confirmation that the log has caught up may take. Each heartbeat asks again. */
const confirmReplayMs = 10_000;

/**
 * This broker as a member of its cluster: its identity, its copy of the cluster's state, kept by Raft, and its port for other
 * brokers. The rest of the broker uses the cluster through this class alone. The state is in the {@link AgreedLog}, and the
 * {@link Participation} joins the cluster and pings its members.
 *
 *     created ─▶ listening ─▶ joining or forming, if it is new ─▶ member ─▶ stopped
 */
export class ClusterNode {
  readonly backup: ClusterBackup = new ClusterBackup(this, () => this.#log.isReplaying);
  readonly #deps: ClusterNodeDeps;
  readonly #clients: PeerClients;
  readonly #gate: PeerGate;
  readonly #server: PeerServer;
  readonly #log: AgreedLog;
  readonly #stopped = new AbortController();
  /** Resolves when {@link knowsTokens}. */
  readonly #tokensKnown = Promise.withResolvers<void>();
  /** The removed brokers whose connections have already been closed. */
  #removed: ClusterState["removed"];
  /** The current `cluster` settings, some of which can change at run time. */
  #options: BrokerConfig["cluster"];
  #services: MemberServices | undefined;
  #peerPort: number | undefined;
  /** Set once the peer port is open. */
  #participation: Participation | undefined;

  constructor(deps: ClusterNodeDeps) {
    const { tls, audit, logger, identity, config, parts = replicatedParts, fatal } = deps;
    this.#deps = deps;
    this.#options = config.cluster;
    this.#clients = new PeerClients(tls);
    this.#gate = new PeerGate({
      state: () => this.state,
      isStateStale: () => this.#participation?.knowsMembers !== true,
      isSecure: tls !== undefined,
      audit,
    });
    const routes = (router: ConnectRouter): void => this.#addRoutes(router);
    this.#server = new PeerServer({ tls, routes, gate: this.#gate, logger });
    this.#log = new AgreedLog({
      dataDir: config.dataDir,
      tls,
      logger,
      parts,
      onGivenUp: fatal,
      identity: () => identity.identity,
      addressOf: (nodeId) => this.#participation?.search.addressOf(nodeId),
      serve: (transport) => {
        const withLog = (router: ConnectRouter): void => {
          routes(router);
          transport.routes(router);
        };
        this.#server.serve(withLog, (request, response) => transport.take(request, response));
      },
      clusterChanged: (state) => this.#changed(state),
    });
  }

  get nodeId(): string {
    return this.#deps.config.nodeId;
  }

  /** The id of the cluster, which is known before its state is. It is empty until the broker has joined or formed one. */
  get clusterId(): string {
    return this.#deps.identity.identity.clusterId;
  }

  /** Identifies this broker's data directory. A broker that lost its disk has another. */
  get incarnation(): string {
    return this.#deps.identity.identity.incarnation;
  }

  /** The port for other brokers; undefined before it is open. */
  get peerPort(): number | undefined {
    return this.#peerPort;
  }

  /** A human-readable reason why the broker has not joined a cluster yet, while it is searching for one. */
  get waitsFor(): string | undefined {
    return this.#participation?.waitsFor;
  }

  /**
   * Opens the peer port and, unless the broker is a member already, joins or forms a cluster, however long that takes. It then
   * waits a limited time for the cluster's tokens, without which it would have to refuse callers.
   *
   * @returns the port for other brokers
   * @throws {ClusterStartError} if the cluster refuses it; RaftError if its log cannot be used; the error of `listen`
   */
  async start(services: MemberServices): Promise<number> {
    this.#services = services;
    const { hosts } = services;
    if (hosts !== undefined) this.part(hostsPart).subscribe((keys) => hosts.agreedOn(keys));
    const { config } = this.#deps;
    const peerPort = await this.#server.listen(config.cluster.listenAddress, config.cluster.listenPort);
    this.#peerPort = peerPort;
    this.#participation = new Participation({
      ...this.#deps,
      peerPort,
      services,
      options: () => this.#options,
      log: this.#log,
      clients: this.#clients,
      propose: (command, options) => this.propose(command, options),
      signal: this.#stopped.signal,
      afterBeat: () => void this.#endReplayIfCaughtUp(),
    });
    const isNew = await this.#participation.start();
    const timeout = pause(learnTokensMs[isNew ? "newMember" : "member"], this.#stopped.signal);
    await Promise.race([this.#tokensKnown.promise, timeout]);
    return peerPort;
  }

  /** Uses the live keys of another configuration: the number of voters, and when a dead broker is replaced. */
  configure({ cluster }: BrokerConfig): void {
    this.#options = cluster;
  }

  /** Whether this broker has formed the cluster since its start, or is its only member. */
  get isFounder(): boolean {
    return this.#participation?.hasFormed === true || this.state.members.size === 1;
  }

  /** Uses the renewed certificates for all further incoming and outgoing connections. */
  renewTls(): void {
    if (this.#deps.tls !== undefined) this.#server.renewTls(this.#deps.tls);
  }

  /** Stops the node, after transferring the leadership if it leads. The broker remains a member. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#participation?.stop();
    await this.#log.stop();
    this.#clients.retain(new Set());
    await this.#server.close();
  }

  /** The local state, which may lag behind that of other members. It stays available while the log is down or being replayed. */
  get state(): ClusterState {
    return this.#log.known.cluster.state;
  }

  /** The newest version of chunks that all members read. */
  get chunkVersion(): ChunkVersion {
    return agreedChunkVersion(this.state);
  }

  /** The newest format of store directories that all members open. */
  get directoryFormat(): 2 | 3 {
    return agreedDirectoryFormat(this.state);
  }

  /** Whether all members accept fragments with columns, and open journals that have them. */
  get allowsColumns(): boolean {
    return agreedCommandVersion(this.state) >= longTermStorageSince;
  }

  /**
   * Whether all members keep the parts of native histograms together, and hide them. It is `pending` if no known member is too old, but
   * this broker has yet to learn that the cluster has agreed on it.
   */
  get allowsHistograms(): boolean | "pending" {
    if (agreedCommandVersion(this.state) >= nativeHistogramsSince) return true;
    return membersWithout(nativeHistogramsSince, this.state).length === 0 && "pending";
  }

  /** Reads the cluster's state linearizably. @throws {RaftError} while there is no majority */
  async read(options?: CallOptions): Promise<ClusterState> {
    return await this.#log.read(options);
  }

  /** Returns a snapshot of the cluster's state and all replicated parts. Like {@link state}, it may lag. */
  snapshot(): Promise<Uint8Array> {
    return this.#log.snapshot();
  }

  /**
   * Proposes a command, and waits until it is applied. Any member may call this.
   *
   * @returns the state after the command, which may include later commands
   * @throws {ClusterRefusal} when it is refused, and has changed nothing
   * @throws {RaftError} if it was not committed, or the outcome is unknown; RangeError for an invalid value
   */
  async propose(command: ClusterCommand, options?: CallOptions): Promise<ClusterState> {
    assertAgreed(this.state, command);
    const result = await this.#log.proposeToCluster(command, options);
    // The current state is returned rather than the command's, because later commands of the same batch have been applied too.
    if (result.ok) return this.state;
    throw new ClusterRefusal(result.code, result.reason);
  }

  /** The Raft log, for services that also run on standalone brokers. */
  get sharedLog(): SharedLog {
    return this.#log.shared(this.#stopped.signal);
  }

  /** One of the {@link replicatedParts}, as this member has it. */
  part<Machine extends FSM<PartOutcome>, Command, Change>(
    part: ReplicatedPart<Machine, Command, Change>,
  ): AgreedPart<Machine, Command, Change> {
    return this.#log.part(part);
  }

  /** The replicated host records. Like {@link state}, they may lag. */
  get hosts(): HostsFsm {
    return this.part(hostsPart).machine;
  }

  /** Proposes a change of the {@link hosts}. @throws as `AgreedPart.propose` */
  async proposeHosts(command: HostsCommand, options?: CallOptions): Promise<void> {
    await this.part(hostsPart).propose(command, options);
  }

  /** Returns this member's Raft status, or undefined while its log cannot be used. */
  raftStatus(): Status | undefined {
    return this.#log.status;
  }

  /** Times that this member saw members differ in the cluster's state. */
  get divergences(): number {
    return this.#log.divergences;
  }

  /** Returns a hash of the replicated state. It is equal on members that have applied the same entries. */
  stateHash(): string {
    return this.#log.stateHash;
  }

  /** Transfers the leadership to `to`, or to the best candidate. @throws {RaftError} as `RaftNode.transferLeadership` */
  async transferLeadership(to?: string, options?: CallOptions): Promise<void> {
    await this.#log.transferLeadership(to, options);
  }

  /** Keys of this broker's configuration that have no effect, because the cluster has agreed on something else. */
  get idleSettings(): readonly IdleSetting[] {
    return idleSettings(this.state, this.nodeId, this.#deps.configuredRing ?? {});
  }

  /**
   * Whether the broker knows enough of the cluster's tokens to authorise callers. While it replays its log after a start, its
   * state may still predate the first token.
   */
  get knowsTokens(): boolean {
    const { clusterId, isGuarded } = this.state;
    return clusterId !== "" && (isGuarded || this.#deps.identity.identity.isGuarded !== true);
  }

  /** The ring in the form that agents use to send each report to its owner. */
  get reportRing(): MessageInitShape<typeof ReportRingSchema> {
    return reportRingOf(this.state);
  }

  /** The agent addresses of the brokers in the ring, sorted by node id. */
  get agentAddresses(): readonly string[] {
    const { members, ring } = this.state;
    return ring.members.flatMap(({ id }) => members.get(id)?.agentAddress ?? []);
  }

  /** Whether another member answers heartbeats. */
  isHeard(nodeId: string): boolean {
    return this.#heartbeats?.isHeard(nodeId) === true;
  }

  /** The connection to a member. @throws {ConnectError} UNAVAILABLE at once when it does not answer heartbeats */
  peer(nodeId: string): PeerConnection {
    if (this.isHeard(nodeId)) return this.#connectionTo(nodeId);
    throw new ConnectError(`${nodeId} does not answer heartbeats`, Code.Unavailable);
  }

  /** Returns the client for sending host events to a member. @throws {ConnectError} as {@link peer} */
  hostPeerOf(nodeId: string): Client<typeof HostPeerService> {
    return this.peer(nodeId).client(HostPeerService);
  }

  /** The replicated silences and rules. Like {@link state}, they may lag. */
  get alerts(): AgreedAlerts {
    return agreedAlerts(this.sharedLog, Date.now);
  }

  /** Returns the client for fetching a member's alerts. @throws {ConnectError} as {@link peer} */
  alertPeerOf(nodeId: string): Client<typeof AlertPeerService> {
    return this.peer(nodeId).client(AlertPeerService);
  }

  /** The replicated boards of the console. Like {@link state}, they may lag. */
  get boards(): BoardStore {
    return agreedBoards(this.sharedLog);
  }

  /** The replicated elections of HA pairs. Like {@link state}, they may lag. */
  get haElections(): ElectionLog {
    return agreedElections(this.sharedLog);
  }

  /** The replicated configuration versions. Like {@link state}, they may lag. */
  get configVersions(): VersionLog {
    return agreedVersions(this.sharedLog);
  }

  /** Returns the client for validating a configuration on a member. @throws {ConnectError} as {@link peer}, or if it is impaired */
  configPeerOf(nodeId: string): Client<typeof ConfigPeerService> {
    // A change would wait for a member whose log may have stopped.
    if (this.impairmentOf(nodeId) !== undefined)
      throw new ConnectError(`${nodeId} is impaired`, Code.Unavailable);
    return this.peer(nodeId).client(ConfigPeerService);
  }

  /** Returns the client for coordinating scans with a member. @throws {ConnectError} as {@link peer} */
  scanPeerOf(nodeId: string): Client<typeof ScanPeerService> {
    return this.peer(nodeId).client(ScanPeerService);
  }

  /**
   * Forwards fragments to another member, which stores them.
   *
   * @returns one result for each fragment, in order
   * @throws {ConnectError} RESOURCE_EXHAUSTED when it has no room; any other when it is not known whether it stored them
   */
  async forward(nodeId: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    return await forwardTo(this.#connectionTo(nodeId).flushes, this, fragments);
  }

  /** Returns a member's health according to the failure detector, or undefined for this broker and for non-members. */
  healthOf(nodeId: string): PeerHealth | undefined {
    return this.#heartbeats?.healthOf(nodeId);
  }

  /** Why a member, which may be this broker, should get no work that others can do. It is undefined for one that is healthy or dead. */
  impairmentOf(nodeId: string): Impairment | undefined {
    return this.#heartbeats?.health.impairmentOf(nodeId);
  }

  /** Sets the listener for the idle connections that the peer port closes at its limit. */
  onConnectionClosed(listener: (closed: ClosedConnection) => void): void {
    this.#server.unused.onClosed = listener;
  }

  /** Whether a member's silence may be due to stalls of this process. */
  isExcused(nodeId: string): boolean {
    return this.#heartbeats?.isExcused(nodeId) === true;
  }

  /** Whether a {@link refusal} after a stall is likely to end with the next heartbeat. */
  get expectsConfirmation(): boolean {
    return this.#heartbeats?.expectsConfirmation === true;
  }

  /** The recent share of the time in which the busiest other member that takes writes was busy. */
  get peerBusyShare(): number {
    return this.#heartbeats?.health.peerBusyShare ?? 0;
  }

  /** Records a write or a read that a member did not answer in time. */
  noteTimeout(nodeId: string): void {
    this.#heartbeats?.health.noteTimeout(nodeId);
  }

  /** What this broker's heartbeat responses say about its own health and that of the others. */
  get healthReport(): HealthReport | undefined {
    return this.#heartbeats?.health.report;
  }

  /** How long ago another member answered last, in milliseconds. */
  silentMsOf(nodeId: string): number | undefined {
    return this.#heartbeats?.silentMsOf(nodeId);
  }

  /** The state of a member as operators see it: one that has left is still `leaving` while it must keep running. */
  reportedStateOf(nodeId: string): MemberState {
    return reportedState(this, this.state, nodeId);
  }

  /** Counters of network partitions and second leaders. It is undefined until heartbeats have started. */
  get splits(): SplitWatch | undefined {
    return this.#heartbeats?.splits;
  }

  /** The members that have not responded to this broker for 10 seconds. */
  get unreachableNodeIds(): string[] {
    return this.#heartbeats?.unreachableNodeIds ?? [];
  }

  /** How many connections from other members to running ones are failing now. */
  get brokenLinks(): number {
    return this.#heartbeats?.brokenLinks ?? 0;
  }

  /** The total time for which this process has stalled, in milliseconds. */
  get stalledMs(): number {
    return this.#heartbeats?.stalledMs ?? 0;
  }

  /** Whether a member, which may be this broker, is expected to accept writes. */
  takesReports(nodeId: string): boolean {
    if (nodeId !== this.nodeId) return this.#heartbeats?.takesReports(nodeId) ?? false;
    const { replicas, takesReports } = this.#services ?? {};
    return !(replicas?.refusesCopies ?? takesReports?.() === false);
  }

  /** Returns the copy progress that a member last reported during a ring change. */
  copyingOf(nodeId: string): MessageInitShape<typeof CopyProgressSchema> | undefined {
    if (nodeId === this.nodeId) return this.#services?.replicas?.copying;
    return this.#heartbeats?.answerOf(nodeId)?.copying;
  }

  /** Returns a member's load, or undefined if it has not reported it recently. */
  loadOf(nodeId: string): MessageInitShape<typeof BrokerLoadSchema> | undefined {
    if (nodeId === this.nodeId) return this.#services?.load?.();
    return this.#heartbeats?.answerOf(nodeId)?.load;
  }

  /** The reason that the other brokers give for refusing this one, as after its removal. It is undefined while they accept it. */
  get exclusion(): string | undefined {
    return this.#heartbeats?.exclusion;
  }

  /** Whether this broker has left the cluster or is refused by it. Its view of the cluster is then no longer kept up to date. */
  get hasDeparted(): boolean {
    return this.exclusion !== undefined || this.state.members.get(this.nodeId)?.state === "left";
  }

  /** The reason why no write may be acknowledged now: the broker was removed, has stalled, or has a wrong clock (R11). */
  get refusal(): string | undefined {
    if (this.exclusion !== undefined) return "the other brokers refuse this one";
    if (this.#heartbeats?.isDoubtful === true)
      return "this broker's process stalled, and no other broker has confirmed since that it is still a member";
    return this.clockProblem;
  }

  /** A message if this clock is too far from the median of the peers' clocks or, without peers, from the store's clock. */
  get clockProblem(): string | undefined {
    if (this.#heartbeats?.hasComparedClocks !== true) return this.#deps.storeClockProblem();
    const { skewMs } = this;
    if (skewMs === undefined) return undefined;
    return `this clock is ${Math.round(skewMs / 1_000)} s from the median of the other brokers'`;
  }

  /** How far this clock is from the median of the others', when it is too far (R11). */
  get skewMs(): number | undefined {
    return this.#heartbeats?.skewMs;
  }

  get #heartbeats(): Heartbeats | undefined {
    return this.#participation?.heartbeats;
  }

  #connectionTo(nodeId: string): PeerConnection {
    const address = this.state.members.get(nodeId)?.peerAddress;
    if (address === undefined) throw new ConnectError(`${nodeId} is not a member`, Code.Unavailable);
    return this.#clients.of(nodeId, address);
  }

  #addRoutes(router: ConnectRouter): void {
    const { identity } = this.#deps;
    addPeerRoutes(router, {
      member: this,
      gate: this.#gate,
      services: this.#services,
      identity: () => identity.identity,
      self: () => this.#participation?.search.self,
    });
  }

  #changed(state: ClusterState): void {
    this.#participation?.follow(state);
    this.#services?.replicas?.follow(state);
    this.#services?.deletes?.follow();
    if (!this.#log.isReplaying) this.#services?.hosts?.follow(state);
    if (state.removed !== this.#removed) {
      this.#removed = state.removed;
      this.#server.endRemoved();
    }
    this.#deps.identity.follow(state);
    if (this.knowsTokens) this.#tokensKnown.resolve();
  }

  /** Ends the replay once the log has caught up, so that the other services start acting on the state. */
  async #endReplayIfCaughtUp(): Promise<void> {
    if (!this.#log.isReplaying || !this.#log.isCaughtUp || this.state.clusterId === "") return;
    // The owner of a host would overwrite the changes that are applied after it has begun to watch the host.
    const signal = AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(confirmReplayMs)]);
    if (!(await this.#log.confirmCaughtUp({ signal })) || signal.aborted || !this.#log.isReplaying) return;
    for (const { key, configured, agreed, command } of this.idleSettings)
      this.#deps.logger.warn(
        `${key} is ${configured} here, which has no effect: the cluster has ${agreed || "none"}; to change it run ${command}`,
      );
    this.#services?.hosts?.follow(this.state);
    this.#log.endReplay();
  }
}
