import { Code, ConnectError } from "@connectrpc/connect";
import {
  type ClusterState,
  defaultFailureDetectorOptions,
  FailureDetector,
  type HealthChange,
  isLongSilence,
  type PeerHealth,
  unclearedMembers,
} from "@mon/cluster";
import type { BrokerLoad, CopyProgress } from "@mon/proto";
import { PeerService } from "@mon/proto/internal";
import type { PeerClients, PeerConnection } from "../peers/peer-clients.ts";
import { MemberHealth, type MemberHealthDeps, type OwnMeters } from "./member-health.ts";
import { type Contact, type KnownLeader, SplitWatch } from "./split-watch.ts";
import { StallMeter } from "./stall-meter.ts";

/** The last heartbeat response of a member. */
export interface PeerAnswer extends Contact {
  readonly incarnation: string;
  /** The epoch of its ring. */
  readonly epoch: number;
  /** Whether it is currently refusing writes from other brokers. */
  readonly refusesCopies: boolean;
  /** Its copy progress during a ring change. */
  readonly copying: CopyProgress | undefined;
  /** How busy it was; undefined when it did not report that. */
  readonly load: BrokerLoad | undefined;
  /** The members that it does not reach. */
  readonly unreachableNodeIds: readonly string[];
  /** Since when it has responded without a gap. */
  readonly steadySinceMs: number;
}

/** What heartbeats work with. */
export interface HeartbeatsDeps {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly clients: {
    of(nodeId: string, address: string): Pick<PeerConnection, "client">;
    retain: PeerClients["retain"];
  };
  /** Returns this broker's ring epoch. */
  readonly epoch: () => number;
  /** The leader that this broker follows. */
  readonly leader: () => KnownLeader;
  /** Whether this broker is the only voter. */
  readonly decidesAlone: () => boolean;
  /** A monotonic clock and the wall clock, in milliseconds. */
  readonly monotonicNow: () => number;
  readonly wallNow: () => number;
  readonly meters: OwnMeters;
  readonly impairmentChanged: MemberHealthDeps["changed"];
}

/** The timeout of a ping, in milliseconds. It equals the silence after which a peer is suspect. */
const timeoutMs = defaultFailureDetectorOptions.heartbeatMs * defaultFailureDetectorOptions.missedMax;

/** Silence after which a member is overdue, in milliseconds: one heartbeat was missed, and the next should have arrived. */
const overdueAfterMs = 2.2 * defaultFailureDetectorOptions.heartbeatMs;

/** Members that have both been running for this many milliseconds have had time to reconnect after a stall or a restart. */
const steadyMs = 15_000;

/** What a broker knows about the health of the members. */
export interface JudgedMembers {
  /** How long ago another member answered last, in milliseconds. */
  silentMsOf(nodeId: string): number | undefined;
  /** Why a member does not do its work. */
  impairmentOf(nodeId: string): string | undefined;
  /** Whether a member's silence may be due to stalls of this process. */
  isExcused(nodeId: string): boolean;
}

/** Whether writes prefer other members to this one, because it is impaired or may have stalled. */
export function isAvoided(members: JudgedMembers, nodeId: string): boolean {
  const isOverdue = (members.silentMsOf(nodeId) ?? 0) > overdueAfterMs && !members.isExcused(nodeId);
  return isOverdue || members.impairmentOf(nodeId) !== undefined;
}

/** How often it is checked whether a member that a write waits for has stalled, in milliseconds. */
const avoidedCheckMs = 100;

/** Waits for the reply of a member. @throws {ConnectError} UNAVAILABLE as soon as the member {@link isAvoided | is avoided} */
export async function untilAvoided<Reply>(
  members: JudgedMembers,
  nodeId: string,
  reply: Promise<Reply>,
): Promise<Reply> {
  const silence = Promise.withResolvers<never>();
  const timer = setInterval(() => {
    if (isAvoided(members, nodeId))
      silence.reject(new ConnectError(`${nodeId} has stalled or is impaired`, Code.Unavailable));
  }, avoidedCheckMs);
  try {
    return await Promise.race([reply, silence.promise]);
  } finally {
    clearInterval(timer);
  }
}

/**
 * Pings every other member twice a second, and judges their health by the answers: a member that can only send, and not be reached,
 * counts as silent.
 */
export class Heartbeats {
  /** Counts signs of network partitions. */
  readonly splits: SplitWatch = new SplitWatch();
  /** Judges the members that respond by their work. */
  readonly health: MemberHealth;
  readonly #deps: HeartbeatsDeps;
  readonly #detector: FailureDetector;
  readonly #stalls = new StallMeter(defaultFailureDetectorOptions.heartbeatMs);
  readonly #answers = new Map<string, PeerAnswer>();
  readonly #silentSinceMs = new Map<string, number>();
  /** The members with a ping in flight, and when it was sent. */
  readonly #asked = new Map<string, number>();
  /** The last PERMISSION_DENIED message from a member. Any successful ping clears it. */
  #denial: string | undefined;
  #judgedMs: number;
  /** When the last stall ended that was long enough to cause doubt. */
  #resumedMs = Number.NEGATIVE_INFINITY;
  #addresses = new Map<string, string>();
  #departed: ReadonlySet<string> = new Set();

  constructor(deps: HeartbeatsDeps) {
    this.#deps = deps;
    this.#judgedMs = deps.monotonicNow();
    this.#detector = new FailureDetector(this.#judgedMs);
    this.health = new MemberHealth({
      ...deps,
      isHeard: (id) => this.isHeard(id),
      changed: deps.impairmentChanged,
    });
  }

  /** Members that do not answer, and since when; by the monotonic clock. */
  get silentSinceMs(): ReadonlyMap<string, number> {
    return this.#silentSinceMs;
  }

  /** The newest epoch in the last responses of the members. */
  get newestEpoch(): number {
    let newest = 0;
    for (const { epoch } of this.#answers.values()) newest = Math.max(newest, epoch);
    return newest;
  }

  /** Whether this process stalled, and no member has confirmed since that it is still one of them. */
  get isDoubtful(): boolean {
    // A stall may have just ended, before `beat` could run and detect it.
    const sinceMs = this.#deps.monotonicNow() - this.#judgedMs;
    return this.#detector.isDoubtful || (this.#addresses.size > 0 && sinceMs > timeoutMs);
  }

  /** Whether this process is doubtful, and its first pings after the stall can still be answered. */
  get expectsConfirmation(): boolean {
    const nowMs = this.#deps.monotonicNow();
    return this.isDoubtful && (nowMs - this.#judgedMs > timeoutMs || nowMs - this.#resumedMs < timeoutMs);
  }

  /** The total time for which this process has stalled, in milliseconds. */
  get stalledMs(): number {
    return this.#stalls.totalMs(this.#deps.monotonicNow());
  }

  /** Whether there are peers to compare this clock with. */
  get hasComparedClocks(): boolean {
    return this.#detector.skewMs !== undefined;
  }

  /** This clock minus the median of the peers' clocks, or undefined while that is within the limit. */
  get skewMs(): number | undefined {
    return this.#detector.isClockOff ? -this.#detector.skewMs! : undefined;
  }

  /** The reason that the other members give for refusing this broker, as after its removal. It is undefined while any of them responds. */
  get exclusion(): string | undefined {
    return [...this.#addresses.keys()].some((id) => this.isHeard(id)) ? undefined : this.#denial;
  }

  /** The members that have been silent for long. */
  get unreachableNodeIds(): string[] {
    return [...this.#addresses.keys()].filter((id) => isLongSilence(this.silentMsOf(id)));
  }

  /** Counts the members that other members do not reach, although this broker knows both to be running. Each direction counts. */
  get brokenLinks(): number {
    const running = [...this.#answers].filter(
      ([id, { atMs, steadySinceMs }]) =>
        atMs - steadySinceMs >= steadyMs && this.#freshAnswerOf(id) !== undefined && !this.#departed.has(id),
    );
    const ids = new Set([this.#deps.nodeId, ...running.map(([id]) => id)]);
    return running.flatMap(([, answer]) => answer.unreachableNodeIds).filter((id) => ids.has(id)).length;
  }

  /** The health of another member. */
  healthOf(nodeId: string): PeerHealth | undefined {
    return this.#detector.healthOf(nodeId);
  }

  /** How long ago another member answered last, in milliseconds. */
  silentMsOf(nodeId: string): number | undefined {
    return this.#detector.silentMsOf(nodeId, this.#deps.monotonicNow());
  }

  /** Returns the last response of a member, if the member is alive and the response is recent. */
  answerOf(nodeId: string): PeerAnswer | undefined {
    return this.#detector.healthOf(nodeId) === "alive" ? this.#freshAnswerOf(nodeId) : undefined;
  }

  /** Whether a member has responded recently, even if its health is still `down`. */
  isHeard(nodeId: string): boolean {
    return this.#detector.isHeard(nodeId, this.#deps.monotonicNow());
  }

  /** Whether a member is not overdue once the stalls of this process are deducted from its silence. */
  isExcused(nodeId: string): boolean {
    return this.#detector.isHeard(nodeId, this.#deps.monotonicNow(), overdueAfterMs);
  }

  /**
   * Whether a member is expected to accept writes. One that has not responded yet is. One that was silent is again as soon as it
   * responds with the current epoch, because it may take another minute to count as alive, and without it there may be too few
   * members to store anything.
   */
  takesReports(nodeId: string): boolean {
    if (this.#answers.get(nodeId)?.refusesCopies === true) return false;
    // Health changes only at a heartbeat, while calls to a member are refused as soon as it is not heard.
    if (this.#detector.healthOf(nodeId) === "alive") return this.isHeard(nodeId);
    const answer = this.#freshAnswerOf(nodeId);
    return answer !== undefined && answer.epoch >= this.#deps.epoch();
  }

  /** Takes the members of a new state. A member that has left is pinged for as long as others may need its data. */
  follow(state: ClusterState): void {
    const { nodeId: self, monotonicNow, clients } = this.#deps;
    const uncleared = unclearedMembers(state);
    const peers = [...state.members.values()].filter(
      (member) => member.nodeId !== self && (member.state !== "left" || uncleared.has(member.nodeId)),
    );
    const departed = peers.filter((member) => member.state === "left").map(({ nodeId }) => nodeId);
    this.#addresses = new Map(peers.map(({ nodeId, peerAddress }) => [nodeId, peerAddress]));
    this.#departed = new Set(departed);
    this.#detector.setPeers(this.#addresses.keys(), monotonicNow(), this.#departed);
    this.health.setPeers([...this.#addresses.keys()].filter((id) => !this.#departed.has(id)));
    clients.retain(new Set(this.#addresses.keys()));
    for (const known of [this.#answers, this.#silentSinceMs]) {
      for (const nodeId of known.keys()) if (!this.#addresses.has(nodeId)) known.delete(nodeId);
    }
  }

  /** Pings all members, and judges their health. To be called every heartbeat. @returns what has changed */
  beat(): HealthChange[] {
    const nowMs = this.#deps.monotonicNow();
    if (nowMs - this.#judgedMs > timeoutMs) this.#resumedMs = nowMs;
    this.#judgedMs = nowMs;
    this.#stalls.tick(nowMs);
    for (const [nodeId, address] of this.#addresses) void this.#ask(nodeId, address);
    const changes = this.#detector.judge(nowMs);
    this.health.judge(this.#stalls.totalMs(nowMs));
    // The only voter needs no confirmation after a stall, because nothing was committed without it. A member that has just joined
    // could not confirm it anyway, because it knows no members until it has the log.
    if (this.#deps.decidesAlone()) this.#detector.confirmed();
    for (const { nodeId, to, silentMs } of changes) {
      if (to === "alive") this.#silentSinceMs.delete(nodeId);
      else if (!this.#silentSinceMs.has(nodeId)) this.#silentSinceMs.set(nodeId, nowMs - silentMs);
    }
    return changes;
  }

  #freshAnswerOf(nodeId: string): PeerAnswer | undefined {
    const answer = this.#answers.get(nodeId);
    return answer !== undefined && this.#deps.monotonicNow() - answer.atMs <= timeoutMs ? answer : undefined;
  }

  async #ask(nodeId: string, address: string): Promise<void> {
    const { clients, clusterId, nodeId: self, monotonicNow, wallNow, epoch, leader } = this.#deps;
    const sinceMs = monotonicNow();
    // Only one ping is in flight to each member, unless that one has exceeded twice its timeout.
    if (sinceMs - (this.#asked.get(nodeId) ?? Number.NEGATIVE_INFINITY) < 2 * timeoutMs) return;
    this.#asked.set(nodeId, sinceMs);
    this.health.notePing(nodeId);
    try {
      const askedMs = wallNow();
      const known = leader();
      const answer = await clients
        .of(nodeId, address)
        .client(PeerService)
        .ping({ nodeId: self, clusterId, receiverNodeId: nodeId }, { timeoutMs });
      const skewMs = Number(answer.timeMs) - (askedMs + wallNow()) / 2;
      const atMs = monotonicNow();
      this.#detector.heard(nodeId, atMs, skewMs);
      this.health.noteResponse(nodeId, answer);
      const { incarnation, refusesCopies, copying, load, unreachableNodeIds } = answer;
      const answeredEpoch = Number(answer.ringEpoch);
      const contact: Contact = {
        atMs,
        uptimeMs: Number(answer.uptimeMs),
        stalledMs: Number(answer.stalledMs),
        ownStalledMs: this.#stalls.totalMs(atMs),
        leadsTerm: Number(answer.leadsTerm),
        partitions: answer.partitions,
      };
      const previous = this.#answers.get(nodeId);
      if (previous !== undefined) this.splits.compare(previous, contact);
      const reported = { incarnation, epoch: answeredEpoch, refusesCopies, copying, load };
      const steadySinceMs = this.#freshAnswerOf(nodeId)?.steadySinceMs ?? atMs;
      this.#answers.set(nodeId, { ...reported, ...contact, unreachableNodeIds, steadySinceMs });
      this.#denial = undefined;
      this.splits.answered(nodeId, contact.leadsTerm, known);
      if (epoch() >= answeredEpoch) this.#detector.confirmed();
    } catch (error) {
      // Any error counts as silence for the detector. A refusal is also recorded, for `exclusion`.
      const { code, rawMessage } = ConnectError.from(error);
      if (code === Code.PermissionDenied) this.#denial = rawMessage;
      this.health.noteFailedPing(nodeId, rawMessage);
    } finally {
      if (this.#asked.get(nodeId) === sinceMs) this.#asked.delete(nodeId);
    }
  }
}
