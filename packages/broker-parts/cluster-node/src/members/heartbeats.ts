import { Code, ConnectError } from "@connectrpc/connect";
import {
  type ClusterState,
  defaultFailureDetectorOptions,
  FailureDetector,
  type HealthChange,
  type PeerHealth,
  unclearedMembers,
} from "@mon/cluster";
import { type BrokerLoad, type CopyProgress, PeerService } from "@mon/proto";
import type { PeerClients, PeerConnection } from "../peers/peer-clients.ts";
import { type KnownLeader, SplitWatch } from "./split-watch.ts";

/** The last answer of a member. */
export interface PeerAnswer {
  readonly incarnation: string;
  /** The epoch of its ring. */
  readonly epoch: number;
  /** Whether it stores nothing for others now. */
  readonly refusesCopies: boolean;
  /** How far its copying is, while the ring changes. */
  readonly copying: CopyProgress | undefined;
  /** How busy it was; undefined when it did not report that. */
  readonly load: BrokerLoad | undefined;
  /** By the monotonic clock: when it answered, when it did so for the first time, and when its process started. */
  readonly atMs: number;
  readonly firstMs: number;
  readonly startedMs: number;
}

/** What heartbeats work with. */
export interface HeartbeatsDeps {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly clients: {
    of(nodeId: string, address: string): Pick<PeerConnection, "client">;
    retain: PeerClients["retain"];
  };
  /** The epoch that this broker works by. */
  readonly epoch: () => number;
  /** The leader that this broker follows. */
  readonly leader: () => KnownLeader;
  /** Whether nothing can be agreed on without this broker: it is the only voter. */
  readonly decidesAlone: () => boolean;
  /** A clock that only goes forward, and the wall's; milliseconds. */
  readonly monotonicNow: () => number;
  readonly wallNow: () => number;
}

/** How long an answer may take, in milliseconds: as long as makes a peer suspect. */
const timeoutMs = defaultFailureDetectorOptions.heartbeatMs * defaultFailureDetectorOptions.missedMax;

/** Silence after which an answer is overdue, in milliseconds: one heartbeat is missing, and the next has had time for its way. */
const overdueAfterMs = 2.2 * defaultFailureDetectorOptions.heartbeatMs;

/** Whether a member may have stalled, although it still counts as alive. @param silentMs - since its last answer */
export function isOverdue(silentMs: number | undefined): boolean {
  return silentMs !== undefined && silentMs > overdueAfterMs;
}

/**
 * Pings every other member twice a second, and judges their health by the answers: a member that can only send, and not be reached,
 * counts as silent.
 */
export class Heartbeats {
  /** What shows that the cluster was split. */
  readonly splits: SplitWatch = new SplitWatch();
  readonly #deps: HeartbeatsDeps;
  readonly #detector: FailureDetector;
  readonly #answers = new Map<string, PeerAnswer>();
  readonly #silentSinceMs = new Map<string, number>();
  /** Members that have not answered yet, and since when. */
  readonly #asked = new Map<string, number>();
  /** The last refusal of a member, unless one has answered since. */
  #denial: string | undefined;
  #judgedMs: number;
  #addresses = new Map<string, string>();

  constructor(deps: HeartbeatsDeps) {
    this.#deps = deps;
    this.#judgedMs = deps.monotonicNow();
    this.#detector = new FailureDetector(this.#judgedMs);
  }

  /** Members that do not answer, and since when; by the monotonic clock. */
  get silentSinceMs(): ReadonlyMap<string, number> {
    return this.#silentSinceMs;
  }

  /** Whether this process stalled, and no member has confirmed since that it is still one of them. */
  get isDoubtful(): boolean {
    // The pause may have ended just now, before anybody was judged.
    const sinceMs = this.#deps.monotonicNow() - this.#judgedMs;
    return this.#detector.isDoubtful || (this.#addresses.size > 0 && sinceMs > timeoutMs);
  }

  /** Whether there are peers to compare this clock with. */
  get hasComparedClocks(): boolean {
    return this.#detector.skewMs !== undefined;
  }

  /** This clock against the median of the peers', when it is too far from it. */
  get skewMs(): number | undefined {
    return this.#detector.isClockOff ? -this.#detector.skewMs! : undefined;
  }

  /** Why the other members refuse this broker, as they say when it was removed; undefined while one of them answers. */
  get exclusion(): string | undefined {
    return [...this.#addresses.keys()].some((id) => this.isHeard(id)) ? undefined : this.#denial;
  }

  /** The health of another member. */
  healthOf(nodeId: string): PeerHealth | undefined {
    return this.#detector.healthOf(nodeId);
  }

  /** How long ago another member answered last, in milliseconds. */
  silentMsOf(nodeId: string): number | undefined {
    return this.#detector.silentMsOf(nodeId, this.#deps.monotonicNow());
  }

  /** What a member that is alive said last, within the time that makes it suspect; undefined for others. */
  answerOf(nodeId: string): PeerAnswer | undefined {
    return this.#detector.healthOf(nodeId) === "alive" ? this.#freshAnswerOf(nodeId) : undefined;
  }

  /** Whether a member can be asked, however it is judged. */
  isHeard(nodeId: string): boolean {
    return this.#detector.isHeard(nodeId, this.#deps.monotonicNow());
  }

  /**
   * Whether a member is thought to store what it is sent; one that has yet to answer for the first time is. One that was silent is
   * again as soon as it answers and knows the epoch: it may take a minute more until it counts as alive, and without it there may
   * be too few to store anything.
   */
  takesReports(nodeId: string): boolean {
    if (this.#answers.get(nodeId)?.refusesCopies === true) return false;
    if (this.#detector.healthOf(nodeId) === "alive") return true;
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
    this.#detector.setPeers(this.#addresses.keys(), monotonicNow(), new Set(departed));
    clients.retain(new Set(this.#addresses.keys()));
    for (const known of [this.#answers, this.#silentSinceMs]) {
      for (const nodeId of known.keys()) if (!this.#addresses.has(nodeId)) known.delete(nodeId);
    }
  }

  /** Pings all members, and judges their health. To be called every heartbeat. @returns what has changed */
  beat(): HealthChange[] {
    const nowMs = this.#deps.monotonicNow();
    this.#judgedMs = nowMs;
    for (const [nodeId, address] of this.#addresses) void this.#ask(nodeId, address);
    const changes = this.#detector.judge(nowMs);
    // The others cannot have continued without it. One that has just joined could not confirm it: it knows no members without the log.
    if (this.#deps.decidesAlone()) this.#detector.confirmed();
    for (const { nodeId, to, silentMs } of changes) {
      const silentSinceMs = this.#silentSinceMs.get(nodeId);
      if (to === "alive") {
        this.#silentSinceMs.delete(nodeId);
        const answer = this.#answers.get(nodeId);
        if (silentSinceMs !== undefined && answer !== undefined) this.splits.returned(silentSinceMs, answer);
      } else if (silentSinceMs === undefined) this.#silentSinceMs.set(nodeId, nowMs - silentMs);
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
    // One that is under way for longer than it may take is not waited for.
    if (sinceMs - (this.#asked.get(nodeId) ?? Number.NEGATIVE_INFINITY) < 2 * timeoutMs) return;
    this.#asked.set(nodeId, sinceMs);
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
      const { incarnation, refusesCopies, copying, load } = answer;
      const answeredEpoch = Number(answer.ringEpoch);
      const startedMs = atMs - Number(answer.uptimeMs);
      const said = { incarnation, epoch: answeredEpoch, refusesCopies, copying, load };
      const firstMs = this.#answers.get(nodeId)?.firstMs ?? atMs;
      this.#answers.set(nodeId, { ...said, atMs, firstMs, startedMs });
      this.#denial = undefined;
      this.splits.answered(nodeId, Number(answer.leadsTerm), known);
      if (epoch() >= answeredEpoch) this.#detector.confirmed();
    } catch (error) {
      // Silence is what the detector judges, whatever its cause.
      const { code, rawMessage } = ConnectError.from(error);
      if (code === Code.PermissionDenied) this.#denial = rawMessage;
    } finally {
      if (this.#asked.get(nodeId) === sinceMs) this.#asked.delete(nodeId);
    }
  }
}
