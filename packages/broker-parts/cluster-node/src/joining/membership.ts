import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import {
  type ClusterCommand,
  ClusterRefusal,
  type ClusterState,
  type ConfiguredRing,
  everyHost,
  type FormationStep,
  isLeftBehind,
  type Member,
  type MemberFacts,
  nextFormationStep,
  originOf,
  readToken,
  type StoreScope,
} from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import { defaults as ringDefaults } from "@mon/hashring/internal";
import { type CallOptions, RaftError } from "@mon/raft";
import type { Logger } from "@mon/runtime";
import { adoptOwnFiles, LocalLog } from "@mon/shared-state";
import type { AgreedLog } from "../agreement/agreed-log.ts";
import { isRetryable, type VersionCheck } from "../members/version-check.ts";
import { ClusterStartError, refusedStart } from "./cluster-start-error.ts";
import type { IdentityFile } from "./identity-file.ts";
import type { FoundPeers, PeerSearch } from "./peer-search.ts";
import { type Attempt, retry } from "./retry.ts";

export interface MembershipDeps {
  readonly config: Pick<BrokerConfig, "access" | "cluster" | "dataDir" | "store">;
  readonly identity: IdentityFile;
  readonly scope: StoreScope;
  readonly configuredRing: ConfiguredRing;
  /** What this broker reports of itself. */
  readonly facts: MemberFacts;
  readonly search: PeerSearch;
  readonly versions: VersionCheck;
  readonly log: AgreedLog;
  readonly propose: (command: ClusterCommand, options?: CallOptions) => Promise<ClusterState>;
  /** Whether the other members refuse this broker's heartbeats. */
  readonly isExcluded: () => boolean;
  readonly logger: Logger;
  /** Aborts all work in progress. */
  readonly signal: AbortSignal;
}

/** How often a member checks its record in the cluster, and the timeout for correcting it, in milliseconds. */
const correctionMs = 1_000;
const reportTimeoutMs = 3_000;
/** Attempts to find a leader before a member logs that it is waiting and asks to join again. They take about four seconds. */
const quietAttempts = 4;
/** A member without a leader asks once in this many checks whether it was removed. */
const leaderlessChecksPerSurvey = 10;

/** Makes a broker a member of its cluster, and keeps its member record up to date. */
export class Membership {
  readonly #deps: MembershipDeps;
  #waitsFor: string | undefined;
  /** Whether the broker considered itself a member when it last stopped. The cluster may have evicted it since. */
  readonly #wasMember: boolean;
  /**
   * Whether the broker had a share and its own store when it was last a member. A broker that leaves deliberately passes through
   * `leaving`, so one that disappears without that state was evicted.
   */
  #isEvictable = false;
  #isStaying = false;

  constructor(deps: MembershipDeps) {
    this.#deps = deps;
    const { nodeId, peers } = deps.identity.identity;
    this.#wasMember = peers[nodeId] !== undefined;
  }

  /**
   * Joins the cluster that it finds, or decides to form one when this broker is the one to do so, however long that takes.
   *
   * @throws {ClusterStartError} when it is refused
   */
  async enter(): Promise<void> {
    const { config, logger, signal } = this.#deps;
    logger.info({ join: config.cluster.join }, "looking for the cluster");
    const message = "not in a cluster yet, trying again";
    const onWait = (reason: string): void => {
      this.#waitsFor = reason;
    };
    await retry(() => this.#tryToEnter(), { message, onWait, logger, signal });
    this.#waitsFor = undefined;
  }

  /** A human-readable reason why the broker has not joined yet. It is undefined before the first attempt, and after joining. */
  get waitsFor(): string | undefined {
    return this.#waitsFor;
  }

  /** Whether the local state has the current members. After a start it lacks some until the log has been replayed or received. */
  get knowsMembers(): boolean {
    const { log, facts } = this.#deps;
    return this.#isStaying && log.isCaughtUp && this.#ownRecord?.incarnation === facts.incarnation;
  }

  /** Forms the cluster, unless that was done before the last restart. */
  async form(): Promise<void> {
    const { config, configuredRing, identity, scope, facts, log, propose, logger } = this.#deps;
    const { copies: replicationFactor, shardBucketMs, virtualNodes: vnodes, hash } = config.cluster;
    const { clusterId } = identity.identity;
    const shardByHost = configuredRing.shardBucketMs === undefined;
    const zoneQuorum = scope === "local";
    await log.leaderKnown;
    if (this.#state.clusterId === "") {
      await propose({
        kind: "form",
        clusterId,
        scope,
        member: facts,
        parameters: {
          ...ringDefaults,
          vnodes,
          hash,
          replicationFactor,
          shardBucketMs,
          ...(shardByHost && { shardByHost }),
        },
        ...(zoneQuorum && { zoneQuorum }),
        atMs: Date.now(),
      });
    }
    // A new cluster begins with the version of its first command, and its leader would raise that only after the start.
    await propose({ kind: "raiseCommandVersion", version: log.knownVersion, atMs: Date.now() });
    logger.info({ clusterId }, "formed a cluster");
    await this.#shareAdminToken();
    await this.#adopt("forming");
  }

  /** Adds what a joining broker brings from its time as a standalone one. @throws the signal's reason when it is cancelled */
  async adoptAfterJoining(): Promise<void> {
    const { logger, signal } = this.#deps;
    const attempt = (): Promise<Attempt<void>> =>
      this.#adopt("joining").then(
        (result) => ({ result }),
        (error: Error) => ({ reason: error.message }),
      );
    await retry(attempt, {
      message: "the cluster has yet to adopt this broker's files",
      quietFirst: quietAttempts,
      logger,
      signal,
    });
  }

  /**
   * Finds the other members after a restart, even at new addresses, and waits until the cluster's current state is known.
   *
   * @throws {ClusterStartError} when the cluster refuses this broker, or went on without it; the signal's reason when it is cancelled
   */
  async resume(): Promise<void> {
    const { config, facts, logger, signal } = this.#deps;
    let attempts = 0;
    const message = "waiting for a majority of the cluster";
    await retry(() => this.#tryToResume(attempts++), { message, quietFirst: quietAttempts, logger, signal });
    this.#assertSameStore();
    if (this.#ownRecord !== undefined) await this.#report(facts);
    // A broker that has left on purpose returns only with --join.
    else if (this.#wasMember || config.cluster.join !== undefined) await this.enter();
  }

  /** To be called with each new state of the cluster. Those before {@link stay} are ignored, because a replay skips states. */
  follow(): void {
    const state = this.#isStaying ? this.#ownRecord?.state : undefined;
    if (state === undefined) return;
    this.#isEvictable = this.#deps.scope === "local" && (state === "active" || state === "down");
  }

  /**
   * Keeps this broker a member until it stops. It joins again if the cluster has evicted it as dead. It also corrects its member
   * record, because an update from an earlier process may be committed late.
   *
   * @throws {ClusterStartError} when the cluster has removed it or refuses it; the signal's reason when it is cancelled
   */
  async stay(): Promise<never> {
    const { facts, log, signal } = this.#deps;
    this.#isStaying = true;
    this.follow();
    for (let leaderless = 0; ; ) {
      await delay(correctionMs, undefined, { signal, ref: false });
      leaderless = log.status?.leaderId === undefined ? leaderless + 1 : 0;
      if (this.#mayBeRemoved(leaderless)) await this.#assertNotRemoved();
      const own = this.#ownRecord;
      if (own === undefined) {
        if (this.#isEvictable) await this.#enterAgain();
      } else if (log.isCaughtUp) {
        // Zone and weight are reported only at startup, because an operator may change them in the cluster.
        const isReported = own.version === facts.version;
        await this.#report(isReported ? { ...facts, zone: own.zone, weight: own.weight } : facts);
      } else if (leaderless > quietAttempts && this.#isEvictable) {
        // No leader contacts a broker that was evicted while it was cut off. For a member the request changes nothing.
        leaderless = 0;
        await this.#askToStay();
      }
    }
  }

  /** A broker usually leaves Raft before its removal is committed, so it rarely finds the removal in its own log. */
  #mayBeRemoved(leaderlessChecks: number): boolean {
    const { isExcluded, facts } = this.#deps;
    const isUnattended = leaderlessChecks > 0 && leaderlessChecks % leaderlessChecksPerSurvey === 0;
    return isExcluded() || isUnattended || this.#state.removed?.has(facts.incarnation) === true;
  }

  /** Asks the other members, which refuse to identify themselves to a removed broker. @throws {ClusterStartError} if one does */
  async #assertNotRemoved(): Promise<void> {
    await this.#deps.search.find();
  }

  async #enterAgain(): Promise<void> {
    const { identity, logger } = this.#deps;
    this.#isEvictable = false;
    if (this.#state.removed?.has(identity.identity.incarnation)) return;
    logger.warn("the cluster has given this broker's share away while it did not answer: joining again");
    await this.enter();
  }

  async #askToStay(): Promise<void> {
    const { identity, search } = this.#deps;
    const { others } = await search.find();
    const members = others.filter(({ clusterId }) => clusterId === identity.identity.clusterId);
    await search.join(members);
  }

  get #state(): ClusterState {
    return this.#deps.log.known.cluster.state;
  }

  /** This broker's member record, or undefined if it is not a member or has left. */
  get #ownRecord(): Member | undefined {
    const own = this.#state.members.get(this.#deps.identity.identity.nodeId);
    return own?.state === "left" ? undefined : own;
  }

  /** Adds the configured admin token to the cluster that this broker has formed, so that all its brokers accept it. */
  async #shareAdminToken(): Promise<void> {
    const { config, identity, propose } = this.#deps;
    const token = readToken("mon", config.access.adminToken ?? "");
    if (token === undefined || this.#state.isGuarded) return;
    const note = `access.adminToken of ${identity.identity.nodeId}`;
    const grant = { role: "admin", hostPattern: everyHost, note } as const;
    await propose({ kind: "addToken", ...token, ...grant, atMs: Date.now() });
  }

  async #adopt(occasion: "forming" | "joining"): Promise<void> {
    const { config, facts, log, logger, signal } = this.#deps;
    await adoptOwnFiles(occasion, {
      nodeId: facts.nodeId,
      local: LocalLog.of(config),
      log: log.shared(signal),
      now: Date.now,
      logger,
    });
  }

  async #tryToEnter(): Promise<Attempt<void>> {
    const { config, identity, search } = this.#deps;
    const found = await search.find();
    const members = found.others.filter(({ clusterId }) => clusterId !== "");
    const answer = await search.join(members);
    if ("result" in answer) {
      const { clusterId, members: known } = answer.result;
      const peers = Object.fromEntries(known.map(({ nodeId, peerAddress }) => [nodeId, peerAddress]));
      identity.update({ clusterId, peers });
      return { result: undefined };
    }
    const reasons = [...found.failures, answer.reason];
    if (config.cluster.bootstrap && identity.identity.clusterId === "") {
      const step = await this.#nextFormationStep(found);
      if (step.kind === "form") {
        identity.update({ clusterId: randomUUID(), stage: "forming" });
        return { result: undefined };
      }
      reasons.push(step.kind === "wait" ? step.reason : "another broker is about to form a cluster, too");
    } else if (members.length === 0 && found.others.length > 0) {
      reasons.push("those that answer are in no cluster: start the first one with --bootstrap");
    }
    return { reason: reasons.filter(Boolean).join("; ") || "no other broker is known" };
  }

  /** Decides whether to form a cluster. A broker announces that it will, and then checks once more that no other has done so. */
  async #nextFormationStep({ seeds }: FoundPeers): Promise<FormationStep> {
    const { search, identity } = this.#deps;
    const { incarnation } = identity.identity;
    let step = nextFormationStep({ incarnation, isForming: search.isForming, peers: seeds });
    if (step.kind === "claim" && !search.isForming) {
      search.isForming = true;
      const { seeds: peers } = await search.find();
      step = nextFormationStep({ incarnation, isForming: true, peers });
    }
    search.isForming = step.kind === "claim";
    return step;
  }

  async #tryToResume(attempt: number): Promise<Attempt<void>> {
    const { config, identity, facts, search, log } = this.#deps;
    const { nodeId, clusterId, peers } = identity.identity;
    const { others, failures } = await search.find();
    const successor = others.find((other) => isLeftBehind(search.self, other));
    if (successor !== undefined) {
      const reason =
        `${nodeId} was left behind: its cluster was recovered without it, and ${successor.nodeId} is in the one that went on ` +
        `(${successor.clusterId}). To join that one take identity.json and raft out of the data directory, leave store, and start ` +
        `${nodeId} with --join ${successor.peerAddress}`;
      throw new ClusterStartError("configuration", reason);
    }
    const members = others.filter((other) => other.clusterId === clusterId);
    const hasJoinList = config.cluster.join !== undefined;
    if (hasJoinList && members.length === 0) {
      const isStranger = (id: string): boolean => id !== "" && originOf(id) !== originOf(clusterId);
      // If --join names a different cluster, its refusal stops this broker with a clear error.
      await search.join(others.filter((other) => isStranger(other.clusterId)));
    }
    if (log.status?.leaderId !== undefined) return await this.#catchUp();
    // The others may still have this broker's old address, or may have evicted it while it was down.
    const isMissed = attempt >= quietAttempts && (hasJoinList || this.#wasMember);
    const isSought = isMissed || peers[nodeId] !== facts.peerAddress;
    const answer = isSought ? await search.join(members) : undefined;
    const refusal = answer !== undefined && "reason" in answer ? answer.reason : "";
    return { reason: [...failures, refusal, "no leader is known"].filter(Boolean).join("; ") };
  }

  async #catchUp(): Promise<Attempt<void>> {
    const { log, signal } = this.#deps;
    try {
      await log.read({ signal });
      return { result: undefined };
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      return { reason: error.message };
    }
  }

  /** Reports this broker's facts to the cluster when they have changed. {@link stay} repeats what fails. */
  async #report(facts: MemberFacts): Promise<void> {
    const { versions, propose, signal } = this.#deps;
    const own = this.#ownRecord;
    if (Object.entries(facts).every(([name, value]) => own?.[name as keyof MemberFacts] === value)) return;
    try {
      await versions.admit(facts, () =>
        propose(
          { kind: "update", member: facts, atMs: Date.now() },
          { signal: AbortSignal.any([signal, AbortSignal.timeout(reportTimeoutMs)]) },
        ),
      );
    } catch (error) {
      // It was removed meanwhile.
      if (error instanceof ClusterRefusal && error.code === "CLUSTER_UNKNOWN_MEMBER") return;
      if (error instanceof ClusterRefusal) throw refusedStart(facts.nodeId, error.code, error.message);
      if (!isRetryable(error)) throw error;
    }
  }

  /** @throws {ClusterStartError} when the store is of another kind than the cluster was formed with */
  #assertSameStore(): void {
    const { clusterId, scope } = this.#state;
    if (clusterId === "" || scope === this.#deps.scope) return;
    const reason = `store.kind: the brokers of this cluster have ${scope} stores, and this one has a ${this.#deps.scope} one: change it back`;
    throw new ClusterStartError("configuration", reason);
  }
}
