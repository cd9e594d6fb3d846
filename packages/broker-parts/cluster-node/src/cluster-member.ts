import type { ConnectRouter } from "@connectrpc/connect";
import type { ClusterState, ConfiguredRing, MemberState, StoreScope } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import type { AuditLog } from "@mon/rpc";
import { type Logger, pause } from "@mon/runtime";
import { type AnyPart, hostsPart, replicatedParts } from "@mon/shared-state";
import { PeerCredentials } from "./access/peer-credentials.ts";
import { AgreedLog } from "./agreement/agreed-log.ts";
import { Consensus } from "./agreement/consensus.ts";
import type { IdentityFile } from "./joining/identity-file.ts";
import { AgentRouting } from "./members/agent-routing.ts";
import { reportedState } from "./members/departures.ts";
import type { Heartbeats } from "./members/heartbeats.ts";
import { OwnStatus } from "./members/own-status.ts";
import { Participation } from "./members/participation.ts";
import { ClusterPeers } from "./peers/cluster-peers.ts";
import type { MemberServices } from "./peers/member-services.ts";
import { PeerClients } from "./peers/peer-clients.ts";
import { PeerGate } from "./peers/peer-gate.ts";
import { addPeerRoutes } from "./peers/peer-routes.ts";
import { PeerServer } from "./peers/peer-server.ts";
import type { CallHeaders } from "./peers/peer-session.ts";
import type { PeerTls } from "./peers/peer-tls.ts";
import type { ClosedConnection } from "./peers/unused-connections.ts";
import { ClusterBackup } from "./recovery/cluster-backup.ts";

/** The dependencies of a {@link ClusterMember}. */
export interface ClusterMemberDeps {
  readonly config: BrokerConfig;
  readonly identity: IdentityFile;
  readonly scope: StoreScope;
  /** As semver. */
  readonly version: string;
  /** Its content may change; see {@link ClusterMember.renewTls}. */
  readonly tls: PeerTls | undefined;
  readonly logger: Logger;
  readonly audit: Pick<AuditLog, "refused">;
  /** Returns a message if this clock is too far from the store's. It is used while there is no peer to compare with (R11). */
  readonly storeClockProblem: () => string | undefined;
  /** The ring settings in this broker's configuration, which applied only when it joined. */
  readonly configuredRing: ConfiguredRing;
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
 * This broker as a member of its cluster. It starts and stops the peer port, the {@link AgreedLog}, and the {@link Participation}
 * that joins the cluster and pings its members. The rest of the broker uses the cluster through one object for each job:
 * {@link consensus}, {@link peers}, {@link status}, {@link routing} and {@link backup}.
 *
 *     created ─▶ listening ─▶ joining or forming, if it is new ─▶ member ─▶ stopped
 */
export class ClusterMember {
  readonly consensus: Consensus;
  readonly peers: ClusterPeers;
  readonly status: OwnStatus;
  readonly routing: AgentRouting = new AgentRouting(() => this.state);
  readonly backup: ClusterBackup = new ClusterBackup(this, () => this.#log.isReplaying);
  readonly #deps: ClusterMemberDeps;
  /** Undefined if the brokers have certificates. */
  readonly #credentials: PeerCredentials | undefined;
  readonly #clients: PeerClients;
  readonly #gate: PeerGate;
  readonly #server: PeerServer;
  readonly #log: AgreedLog;
  readonly #stopped = new AbortController();
  /** Resolves when {@link Consensus.knowsTokens}. */
  readonly #tokensKnown = Promise.withResolvers<void>();
  /** The removed brokers whose connections have already been closed. */
  #removed: ClusterState["removed"];
  /** The current `cluster` settings, some of which can change at run time. */
  #options: BrokerConfig["cluster"];
  #services: MemberServices | undefined;
  #peerPort: number | undefined;
  /** Set once the peer port is open. */
  #participation: Participation | undefined;

  constructor(deps: ClusterMemberDeps) {
    const { tls, audit, logger, identity, config, parts = replicatedParts, fatal } = deps;
    this.#deps = deps;
    this.#options = config.cluster;
    const onRequired = (): void => this.#server.retireConnections();
    const credentials =
      tls === undefined ? new PeerCredentials({ config, identity, logger, onRequired }) : undefined;
    const headers: CallHeaders = () => credentials?.headers() ?? {};
    this.#credentials = credentials;
    this.#clients = new PeerClients(tls, headers);
    this.#gate = new PeerGate({
      state: () => this.state,
      isStateStale: () => this.#participation?.knowsMembers !== true,
      isSecure: tls !== undefined,
      credentials,
      audit,
    });
    const routes = (router: ConnectRouter): void => this.#addRoutes(router);
    this.#server = new PeerServer({ tls, routes, gate: this.#gate, logger });
    this.#log = new AgreedLog({
      dataDir: config.dataDir,
      tls,
      headers,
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
    const { nodeId } = config;
    const state = (): ClusterState => this.state;
    const heartbeats = (): Heartbeats | undefined => this.#participation?.heartbeats;
    this.consensus = new Consensus(this.#log, identity, this.#stopped.signal);
    this.peers = new ClusterPeers({
      nodeId,
      state,
      heartbeats,
      clients: this.#clients,
      services: () => this.#services,
    });
    this.status = new OwnStatus({
      nodeId,
      state,
      heartbeats,
      storeClockProblem: () => deps.storeClockProblem(),
      configuredRing: deps.configuredRing,
    });
  }

  /** Short for {@link Consensus.state}. */
  get state(): ClusterState {
    return this.consensus.state;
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
    if (hosts !== undefined) this.consensus.part(hostsPart).subscribe((keys) => hosts.agreedOn(keys));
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
      credentials: this.#credentials,
      consensus: this.consensus,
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

  /** Sets the listener for the idle connections that the peer port closes at its limit. */
  onConnectionClosed(listener: (closed: ClosedConnection) => void): void {
    this.#server.unused.onClosed = listener;
  }

  /** The state of a member as operators see it: one that has left is still `leaving` while it must keep running. */
  reportedStateOf(nodeId: string): MemberState {
    return reportedState(this, this.state, nodeId);
  }

  #addRoutes(router: ConnectRouter): void {
    const { identity } = this.#deps;
    addPeerRoutes(router, {
      member: this,
      peers: this.peers,
      gate: this.#gate,
      credentials: this.#credentials,
      services: this.#services,
      identity: () => identity.identity,
      self: () => this.#participation?.search.self,
      versions: () => this.#participation?.versions,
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
    this.#credentials?.follow(state);
    if (this.consensus.knowsTokens) this.#tokensKnown.resolve();
  }

  /** Ends the replay once the log has caught up, so that the other services start acting on the state. */
  async #endReplayIfCaughtUp(): Promise<void> {
    if (!this.#log.isReplaying || !this.#log.isCaughtUp || this.state.clusterId === "") return;
    // The owner of a host would overwrite the changes that are applied after it has begun to watch the host.
    const signal = AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(confirmReplayMs)]);
    if (!(await this.#log.confirmCaughtUp({ signal })) || signal.aborted || !this.#log.isReplaying) return;
    for (const { key, configured, agreed, command } of this.status.idleSettings)
      this.#deps.logger.warn(
        `${key} is ${configured} here, which has no effect: the cluster has ${agreed || "none"}; to change it run ${command}`,
      );
    this.#services?.hosts?.follow(this.state);
    this.#log.endReplay();
  }
}
