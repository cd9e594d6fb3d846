import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import {
  assertAgreed,
  type ClusterCommand,
  ClusterRefusal,
  type ClusterState,
  type ConfiguredRing,
  type IdleSetting,
  idleSettings,
  type MemberState,
  type PeerHealth,
  type StoreScope,
} from "@mon/cluster";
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
import type { ChunkVersion, Fragment, WriteFate } from "@mon/store";
import { AgreedLog, type AgreedPart } from "./agreement/agreed-log.ts";
import {
  type AgreedAlerts,
  type AgreedBoards,
  type AgreedVersions,
  agreedAlerts,
  agreedBoards,
  agreedVersions,
} from "./agreement/agreed-views.ts";
import { agreedChunkVersion, agreedDirectoryFormat } from "./agreement/agreement.ts";
import {
  type AnyPart,
  everyPart,
  type PartOutcome,
  type ReplicatedPart,
  replicatedParts,
} from "./agreement/replicated-parts.ts";
import type { IdentityFile } from "./joining/identity-file.ts";
import { reportedState } from "./members/departures.ts";
import type { Heartbeats } from "./members/heartbeats.ts";
import { Participation } from "./members/participation.ts";
import { reportRingOf } from "./members/report-ring.ts";
import type { SplitWatch } from "./members/split-watch.ts";
import type { MemberServices } from "./peers/member-services.ts";
import { PeerClients, type PeerConnection } from "./peers/peer-clients.ts";
import { PeerGate } from "./peers/peer-gate.ts";
import { addPeerRoutes } from "./peers/peer-routes.ts";
import { PeerServer } from "./peers/peer-server.ts";
import type { PeerTls } from "./peers/peer-tls.ts";
import { forwardTo } from "./shared-store/forwarding.ts";

/** What a member of a cluster is made of. */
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
  /** Why this clock is too far from the store's, when it is: what counts while there is no peer to compare it with (R11). */
  readonly storeClockProblem: () => string | undefined;
  /** What this broker's configuration says of the ring, which counted when it joined. */
  readonly configuredRing?: ConfiguredRing;
  /** What the members agree on in addition to the cluster; by default all replicated parts. */
  readonly parts?: readonly AnyPart[];
  /** Called when the broker cannot continue as a member, once it runs. */
  readonly fatal: (error: Error) => void;
}

/**
 * How long a start waits until it is known who may call this broker, in milliseconds. A new member learns it from those that have just
 * admitted it; any other cannot while there is no majority.
 */
const learnTokensMs = { newMember: 30_000, member: 3_000 } as const;

/**
 * This broker as a member of its cluster: its identity, its copy of the cluster's state, kept by Raft, and its port for other
 * brokers. The rest of the broker uses the cluster through this class alone. The state is in the {@link AgreedLog}, and the
 * {@link Participation} joins the cluster and pings its members.
 *
 *     created ─▶ listening ─▶ joining or forming, if it is new ─▶ member ─▶ stopped
 */
export class ClusterNode {
  readonly #deps: ClusterNodeDeps;
  readonly #clients: PeerClients;
  readonly #gate: PeerGate;
  readonly #server: PeerServer;
  readonly #log: AgreedLog;
  readonly #stopped = new AbortController();
  /** Resolves when {@link knowsTokens}. */
  readonly #tokensKnown = Promise.withResolvers<void>();
  /** Those whose connections were ended. */
  #removed: ClusterState["removed"];
  /** Of which some keys can change. */
  #options: BrokerConfig["cluster"];
  #services: MemberServices | undefined;
  #peerPort: number | undefined;
  /** From when the peer port is open. */
  #participation: Participation | undefined;

  constructor(deps: ClusterNodeDeps) {
    const { tls, audit, logger, identity, config, parts = everyPart, fatal } = deps;
    this.#deps = deps;
    this.#options = config.cluster;
    this.#clients = new PeerClients(tls);
    this.#gate = new PeerGate({ state: () => this.state, isSecure: tls !== undefined, audit });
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

  /** The name of its cluster, also before its state is known; empty while it is in none. */
  get clusterId(): string {
    return this.#deps.identity.identity.clusterId;
  }

  /** The port for other brokers; undefined before it is open. */
  get peerPort(): number | undefined {
    return this.#peerPort;
  }

  /** Why it is in no cluster yet, for people, while it looks for one. */
  get waitsFor(): string | undefined {
    return this.#participation?.waitsFor;
  }

  /**
   * Opens the port for other brokers, and becomes a member if it is none yet, however long that takes. A member waits for the
   * others only for a moment: until then it would have to refuse callers.
   *
   * @returns the port for other brokers
   * @throws {ClusterStartError} when it is refused; RaftError when its log cannot be used; what `listen` says
   */
  async start(services: MemberServices): Promise<number> {
    this.#services = services;
    const { hosts } = services;
    if (hosts !== undefined) this.part(replicatedParts.hosts).subscribe((keys) => hosts.agreedOn(keys));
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
      afterBeat: () => this.#endReplayIfCaughtUp(),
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

  /** Uses the new content of the certificates from the next connection on, of either side. */
  renewTls(): void {
    if (this.#deps.tls !== undefined) this.#server.renewTls(this.#deps.tls);
  }

  /** Hands the leadership over first if it leads. It remains a member. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#participation?.stop();
    await this.#log.stop();
    this.#clients.retain(new Set());
    await this.#server.close();
  }

  /** What this member knows; others may be ahead. It stays while the log cannot be used, and while it is replayed. */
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

  /** The state that all members agree on, as of now. @throws {RaftError} while there is no majority */
  async read(options?: CallOptions): Promise<ClusterState> {
    return await this.#log.read(options);
  }

  /** The cluster's state and all replicated parts in one piece, as {@link state}. */
  snapshot(): Promise<Uint8Array> {
    return this.#log.snapshot();
  }

  /**
   * Has a command agreed on. Works on every member.
   *
   * @returns the state after it, and perhaps after others
   * @throws {ClusterRefusal} when it is refused, and has changed nothing
   * @throws {RaftError} when it was not agreed on, or may have been; RangeError for a value that no command takes
   */
  async propose(command: ClusterCommand, options?: CallOptions): Promise<ClusterState> {
    assertAgreed(this.state, command);
    const result = await this.#log.proposeToCluster(command, options);
    // Not the command's own state: others that were agreed on at once have been applied, too, and followed.
    if (result.ok) return this.state;
    throw new ClusterRefusal(result.code, result.reason);
  }

  /** One of the {@link replicatedParts}, as this member has it. */
  part<Machine extends FSM<PartOutcome>, Command, Change>(
    part: ReplicatedPart<Machine, Command, Change>,
  ): AgreedPart<Machine, Command, Change> {
    return this.#log.part(part);
  }

  /** The hosts that the members watch together, as {@link state}. */
  get hosts(): HostsFsm {
    return this.part(replicatedParts.hosts).machine;
  }

  /** Has a change of the {@link hosts} agreed on. @throws as `AgreedPart.propose` */
  async proposeHosts(command: HostsCommand, options?: CallOptions): Promise<void> {
    await this.part(replicatedParts.hosts).propose(command, options);
  }

  /** How it takes part in Raft; undefined while its log cannot be used. */
  raftStatus(): Status | undefined {
    return this.#log.status;
  }

  /** Times that this member saw members differ in the cluster's state. */
  get divergences(): number {
    return this.#log.divergences;
  }

  /** A fingerprint of the state. Equal on members that have applied the same. */
  stateHash(): string {
    return this.#log.stateHash;
  }

  /** Hands the leadership over, to the fittest member unless one is named. @throws {RaftError} as `RaftNode.transferLeadership` */
  async transferLeadership(to?: string, options?: CallOptions): Promise<void> {
    await this.#log.transferLeadership(to, options);
  }

  /** Keys of this broker's configuration that have no effect, because the cluster has agreed on something else. */
  get idleSettings(): readonly IdleSetting[] {
    return idleSettings(this.state, this.nodeId, this.#deps.configuredRing ?? {});
  }

  /**
   * Whether it knows enough to say who may call. After a start it reads its log first, and what it has read by then may be from
   * before there were tokens.
   */
  get knowsTokens(): boolean {
    const { clusterId, isGuarded } = this.state;
    return clusterId !== "" && (isGuarded || this.#deps.identity.identity.isGuarded !== true);
  }

  /** Which broker reports belong to, for agents. */
  get reportRing(): MessageInitShape<typeof ReportRingSchema> {
    return reportRingOf(this.state);
  }

  /** Where agents reach the brokers that have a share, by id. */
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

  /** Where a member receives events about hosts. @throws {ConnectError} as {@link peer} */
  hostPeerOf(nodeId: string): Client<typeof HostPeerService> {
    return this.peer(nodeId).client(HostPeerService);
  }

  /** The silences and rules that the members agree on, as {@link state}. */
  get alerts(): AgreedAlerts {
    return agreedAlerts(this.#log);
  }

  /** Where a member says which alerts it has. @throws {ConnectError} as {@link peer} */
  alertPeerOf(nodeId: string): Client<typeof AlertPeerService> {
    return this.peer(nodeId).client(AlertPeerService);
  }

  /** The boards of the console, as {@link state}. */
  get boards(): AgreedBoards {
    return agreedBoards(this.#log, this.#stopped.signal);
  }

  /** The versions of the configuration, as {@link state}. */
  get configVersions(): AgreedVersions {
    return agreedVersions(this.#log, this.#stopped.signal);
  }

  /** Where a member validates configurations. @throws {ConnectError} as {@link peer} */
  configPeerOf(nodeId: string): Client<typeof ConfigPeerService> {
    return this.peer(nodeId).client(ConfigPeerService);
  }

  /** Where a member takes part in scans. @throws {ConnectError} as {@link peer} */
  scanPeerOf(nodeId: string): Client<typeof ScanPeerService> {
    return this.peer(nodeId).client(ScanPeerService);
  }

  /**
   * Has another member store fragments.
   *
   * @returns their fates, in their order
   * @throws {ConnectError} RESOURCE_EXHAUSTED when it has no room; any other when it is not known whether it stored them
   */
  async forward(nodeId: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    return await forwardTo(this.#connectionTo(nodeId).flushes, this, fragments);
  }

  /** Its health by the failure detector; undefined for this broker, and for one that is no member. */
  healthOf(nodeId: string): PeerHealth | undefined {
    return this.#heartbeats?.healthOf(nodeId);
  }

  /** How long ago another member answered last, in milliseconds. */
  silentMsOf(nodeId: string): number | undefined {
    return this.#heartbeats?.silentMsOf(nodeId);
  }

  /** The state of a member as operators see it: one that has left is still `leaving` while it must keep running. */
  reportedStateOf(nodeId: string): MemberState {
    return reportedState(this, this.state, nodeId);
  }

  /** Signs that the cluster was split; undefined before it has met another member. */
  get splits(): SplitWatch | undefined {
    return this.#heartbeats?.splits;
  }

  /** Whether a member is expected to store what it is sent, this one too. */
  takesReports(nodeId: string): boolean {
    if (nodeId !== this.nodeId) return this.#heartbeats?.takesReports(nodeId) ?? false;
    const { replicas, takesReports } = this.#services ?? {};
    return !(replicas?.refusesCopies ?? takesReports?.() === false);
  }

  /** How far a member's copying is, while the ring changes, as it reported last. */
  copyingOf(nodeId: string): MessageInitShape<typeof CopyProgressSchema> | undefined {
    if (nodeId === this.nodeId) return this.#services?.replicas?.copying;
    return this.#heartbeats?.answerOf(nodeId)?.copying;
  }

  /** How busy a member is, as it reported within the last moments; undefined when it did not. */
  loadOf(nodeId: string): MessageInitShape<typeof BrokerLoadSchema> | undefined {
    if (nodeId === this.nodeId) return this.#services?.load?.();
    return this.#heartbeats?.answerOf(nodeId)?.load;
  }

  /** Why the other brokers refuse this one, as they say when it was removed; undefined while they do not. */
  get exclusion(): string | undefined {
    return this.#heartbeats?.exclusion;
  }

  /** Why nothing may be acknowledged now: it was removed, its process stalled, or its clock is off (R11). Undefined when it may. */
  get refusal(): string | undefined {
    if (this.exclusion !== undefined) return "the other brokers refuse this one";
    if (this.#heartbeats?.isDoubtful === true)
      return "this broker's process stalled, and no other broker has confirmed since that it is still a member";
    return this.clockProblem;
  }

  /** Why this clock is too far from the median of the others', or without others from the store's, when it is. */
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
    if (address === undefined) throw new ConnectError(`${nodeId} is no member`, Code.Unavailable);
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

  /** Lets the other parts act on the state, once all that the log had when it was opened is applied. */
  #endReplayIfCaughtUp(): void {
    if (!this.#log.isReplaying || !this.#log.isCaughtUp || this.state.clusterId === "") return;
    for (const { key, configured, agreed, command } of this.idleSettings)
      this.#deps.logger.warn(
        `${key} is ${configured} here, which has no effect: the cluster has ${agreed || "none"}; to change it run ${command}`,
      );
    this.#services?.hosts?.follow(this.state);
    this.#log.endReplay();
  }
}
