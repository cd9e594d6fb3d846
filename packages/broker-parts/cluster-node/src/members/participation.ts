import type { ClusterState, ConfiguredRing, StoreScope } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import type { Logger } from "@mon/runtime";
import type { PeerCredentials } from "../access/peer-credentials.ts";
import type { AgreedLog } from "../agreement/agreed-log.ts";
import type { Consensus } from "../agreement/consensus.ts";
import { ClusterStartError } from "../joining/cluster-start-error.ts";
import type { IdentityFile } from "../joining/identity-file.ts";
import { memberFacts } from "../joining/member-facts.ts";
import { Membership } from "../joining/membership.ts";
import { PeerSearch } from "../joining/peer-search.ts";
import type { MemberServices } from "../peers/member-services.ts";
import type { PeerClients } from "../peers/peer-clients.ts";
import { Heartbeats } from "./heartbeats.ts";
import { MembershipReconciler } from "./membership-reconciler.ts";
import { VersionCheck } from "./version-check.ts";

/** How often members are pinged, and the leader reconciles them, in milliseconds. */
const heartbeatMs = 500;
const proposalTimeoutMs = 3_000;

export interface ParticipationDeps {
  readonly config: BrokerConfig;
  /** The current values of the keys under `cluster`, some of which are live. */
  readonly options: () => BrokerConfig["cluster"];
  readonly identity: IdentityFile;
  readonly scope: StoreScope;
  readonly configuredRing: ConfiguredRing;
  readonly version: string;
  readonly peerPort: number;
  readonly services: MemberServices;
  readonly log: AgreedLog;
  readonly clients: PeerClients;
  /** Undefined in a cluster with certificates. */
  readonly credentials: PeerCredentials | undefined;
  readonly consensus: Consensus;
  readonly logger: Logger;
  /** Aborted when the broker stops. */
  readonly signal: AbortSignal;
  /** Called after each round of heartbeats. */
  readonly afterBeat: () => void;
  /** Called when the broker cannot remain a member. */
  readonly fatal: (error: Error) => void;
}

/**
 * What a broker does to become and remain a member, once its peer port is open: it joins or forms the cluster, pings the other
 * members, and reconciles the membership while it is the leader.
 */
export class Participation {
  readonly search: PeerSearch;
  readonly versions: VersionCheck;
  readonly #deps: ParticipationDeps;
  readonly #membership: Membership;
  #heartbeats: Heartbeats | undefined;
  #reconciler: MembershipReconciler | undefined;
  #hasFormed = false;
  #isSharingSecret = false;
  #timer: NodeJS.Timeout | undefined;
  #staying: Promise<void> = Promise.resolve();

  constructor(deps: ParticipationDeps) {
    const { config, identity, scope, version, peerPort, log, clients, consensus, logger, signal } = deps;
    const { agentPort, discovery } = deps.services;
    const { knownVersion } = log;
    this.#deps = deps;
    const facts = memberFacts({
      config,
      identity: identity.identity,
      agentPort,
      peerPort,
      version,
      knownVersion,
    });
    this.search = new PeerSearch({
      config,
      identity,
      facts,
      isStoreShared: scope === "shared",
      clients,
      credentials: deps.credentials,
      signal,
      state: () => this.#state,
      discovered: () => discovery?.brokersOf(identity.identity.clusterId),
    });
    const addressOf = (nodeId: string): string | undefined => this.search.addressOf(nodeId);
    this.versions = new VersionCheck({ facts, consensus, clients, addressOf, signal });
    this.#membership = new Membership({
      config,
      identity,
      scope,
      facts,
      configuredRing: deps.configuredRing,
      search: this.search,
      versions: this.versions,
      isExcluded: () => this.#heartbeats?.exclusion !== undefined,
      log,
      logger,
      signal,
      propose: (command, options) => consensus.propose(command, options),
    });
  }

  /** Undefined until the broker knows its cluster. */
  get heartbeats(): Heartbeats | undefined {
    return this.#heartbeats;
  }

  /** Whether this broker has formed the cluster since its start. */
  get hasFormed(): boolean {
    return this.#hasFormed;
  }

  /** Why this broker is in no cluster yet, while it looks for one. */
  get waitsFor(): string | undefined {
    return this.#membership.waitsFor;
  }

  /** Whether the local state has the cluster's current members. */
  get knowsMembers(): boolean {
    return this.#membership.knowsMembers;
  }

  /** Opens the log, and joins or forms a cluster if the broker is in none, however long that takes. @returns whether it was in none */
  async start(): Promise<boolean> {
    const { identity, log } = this.#deps;
    if (identity.identity.clusterId === "") await this.#membership.enter();
    const heartbeats = this.#createHeartbeats();
    this.#heartbeats = heartbeats;
    await log.start();
    heartbeats.follow(this.#state);
    this.#hasFormed = identity.identity.stage === "forming";
    if (this.#hasFormed) await this.#membership.form();
    const isNew = identity.identity.stage !== "member";
    if (isNew) identity.update({ stage: "member" });
    const reconciler = this.#createReconciler(heartbeats);
    this.#reconciler = reconciler;
    this.#timer = setInterval(() => this.#beat(heartbeats, reconciler), heartbeatMs);
    this.#staying = this.#stay(isNew);
    return isNew;
  }

  /** Takes each new state of the cluster. */
  follow(state: ClusterState): void {
    this.#heartbeats?.follow(state);
    this.#membership.follow();
  }

  /** Stops the heartbeats, and waits for what is in progress. The caller aborts the signal first. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    await this.#staying;
    await this.#reconciler?.idle();
  }

  get #state(): ClusterState {
    return this.#deps.log.known.cluster.state;
  }

  #createHeartbeats(): Heartbeats {
    const { config, identity, clients, log, services, logger } = this.#deps;
    return new Heartbeats({
      nodeId: config.nodeId,
      clusterId: identity.identity.clusterId,
      clients,
      epoch: () => this.#state.ring.epoch,
      leader: () => log.status ?? { leaderId: undefined, term: 0 },
      decidesAlone: () => log.decidesAlone,
      meters: {
        busyMs: () => performance.now() - performance.nodeTiming.idleTime,
        cpuMs: () => {
          const { user, system } = process.cpuUsage();
          return (user + system) / 1_000;
        },
        resources: services.resources ?? (() => ({ disk: undefined, isCertificateExpired: false })),
      },
      impairmentChanged: (nodeId, cause) => {
        if (cause === undefined) logger.info({ nodeId }, "a member no longer counts as impaired");
        else logger.warn({ nodeId, cause }, "a member is impaired");
      },
      monotonicNow: () => performance.now(),
      wallNow: () => Date.now(),
    });
  }

  #createReconciler(heartbeats: Heartbeats): MembershipReconciler {
    const { config, options, scope, services, log, consensus, logger } = this.#deps;
    return new MembershipReconciler({
      nodeId: config.nodeId,
      heartbeats,
      logger,
      options,
      raft: () => log.node,
      state: () => this.#state,
      // Without replication no data is handed over, and a new member's share would hide what the others hold.
      mayActivate: scope === "shared" || services.replicas !== undefined,
      propose: (command, callOptions) => consensus.propose(command, callOptions),
      monotonicNow: () => performance.now(),
      wallNow: () => Date.now(),
    });
  }

  /** Keeps this broker a member that the others can find, until it stops. */
  async #stay(isNew: boolean): Promise<void> {
    try {
      if (!isNew) await this.#membership.resume();
      await Promise.all([this.#membership.stay(), this.#membership.adoptAfterJoining()]);
    } catch (error) {
      if (this.#deps.signal.aborted) return;
      this.#deps.fatal(error instanceof Error ? error : new ClusterStartError("data", String(error)));
    }
  }

  #beat(heartbeats: Heartbeats, reconciler: MembershipReconciler): void {
    for (const change of heartbeats.beat()) this.#deps.logger.warn(change, "a member's health has changed");
    reconciler.look();
    void this.#sharePeerSecret();
    this.#deps.afterBeat();
  }

  async #sharePeerSecret(): Promise<void> {
    const { credentials, log, consensus, logger, signal } = this.#deps;
    if (this.#isSharingSecret || !log.isCaughtUp) return;
    credentials?.follow(this.#state);
    const command = credentials?.nextCommand(this.#state, log.status?.role === "leader", Date.now());
    if (command === undefined) return;
    this.#isSharingSecret = true;
    try {
      await consensus.propose(command, {
        signal: AbortSignal.any([signal, AbortSignal.timeout(proposalTimeoutMs)]),
      });
    } catch (error) {
      // The next heartbeat tries again.
      logger.debug({ err: error }, "could not share the peer secret");
    } finally {
      this.#isSharingSecret = false;
    }
  }
}
