import { isLongSilence } from "@mon/cluster";
import type { PingResponse } from "@mon/proto/internal";
import { CallOutcomes } from "./call-outcomes.ts";
import { type Impairment, Impairments, impairmentCauses, type Symptoms } from "./impairments.ts";
import { type OwnResources, OwnSymptoms } from "./own-symptoms.ts";

/** The fields of a heartbeat response that carry health. */
export type HealthReport = Pick<PingResponse, "busyMs" | "symptoms" | "impairments">;
type Response = HealthReport & Pick<PingResponse, "uptimeMs" | "unreachableNodeIds">;

/** How a broker measures itself. */
export interface OwnMeters {
  /** These return the totals of `ProcessTimes`. */
  readonly busyMs: () => number;
  readonly cpuMs: () => number;
  readonly resources: () => OwnResources;
}

export interface MemberHealthDeps {
  readonly nodeId: string;
  readonly meters: OwnMeters;
  readonly isHeard: (nodeId: string) => boolean;
  readonly monotonicNow: () => number;
  /** Called when a member's impairment begins, changes or ends. */
  readonly changed: (nodeId: string, cause: Impairment | undefined) => void;
}

interface Peer {
  calls: CallOutcomes;
  /** The first ping that it has not answered, with this broker's busy time at that moment. */
  asked?: { readonly atMs: number; readonly busyMs: number } | undefined;
  last?: { readonly atMs: number; readonly response: Response };
  /** How many of its responses in a row have said that it does not reach this broker. */
  oneWayCount: number;
  /** Whether the last ping failed because its certificate has expired. */
  isExpired: boolean;
  /** The moving average of the share of the time in which its event loop is busy. */
  busyShare: number;
}

/** After a restart or a partition, a member gets this many heartbeats to reconnect. */
const reconnectHeartbeats = 12;
/** A member whose event loop is busy for this share of the time is overloaded, and not impaired. */
const saturatedShare = 0.8;
/** The weight of each heartbeat in the average, which therefore covers about three seconds. */
const busyShareWeight = 0.15;

/**
 * Collects the evidence about all members from heartbeats and calls, and holds the verdict that writes, reads, rules, readiness and
 * leadership follow. A broker judges only the others. It is impaired itself when most of those that it hears say so.
 */
export class MemberHealth {
  readonly #deps: MemberHealthDeps;
  readonly #impairments: Impairments;
  readonly #ownSymptoms = new OwnSymptoms();
  readonly #peers = new Map<string, Peer>();
  #symptoms: Symptoms = {};
  readonly #verdicts = new Map<string, Impairment>();

  constructor(deps: MemberHealthDeps) {
    this.#deps = deps;
    this.#impairments = new Impairments(deps.nodeId);
  }

  /** Why a member, which may be this broker, should get no work that others can do. */
  impairmentOf(nodeId: string): Impairment | undefined {
    return this.#verdicts.get(nodeId);
  }

  /** The recent share of the time in which the event loop was busy, at the busiest other member that responds and is not impaired. */
  get peerBusyShare(): number {
    const working = [...this.#peers].filter(([id]) => this.#deps.isHeard(id) && !this.#verdicts.has(id));
    return Math.max(0, ...working.map(([, { busyShare }]) => busyShare));
  }

  /** Verdicts that were adopted from a peer are not passed on, because the brokers would then confirm each other forever. */
  get report(): HealthReport {
    const { nodeId, meters } = this.#deps;
    const own = [...this.#verdicts].filter(([id]) => id === nodeId || this.#impairments.of(id) !== undefined);
    return { busyMs: meters.busyMs(), symptoms: this.#symptoms, impairments: Object.fromEntries(own) };
  }

  setPeers(nodeIds: readonly string[]): void {
    for (const id of this.#peers.keys()) {
      if (nodeIds.includes(id)) continue;
      this.#peers.delete(id);
      this.#verdicts.delete(id);
      this.#impairments.forget(id);
    }
    for (const id of nodeIds)
      if (!this.#peers.has(id))
        this.#peers.set(id, { calls: new CallOutcomes(), oneWayCount: 0, isExpired: false, busyShare: 0 });
  }

  /** Records a write or a read that a member did not answer in time. */
  noteTimeout(nodeId: string): void {
    this.#peers.get(nodeId)?.calls.noteTimeout();
  }

  notePing(nodeId: string): void {
    const peer = this.#peers.get(nodeId);
    if (peer !== undefined)
      peer.asked ??= { atMs: this.#deps.monotonicNow(), busyMs: this.#deps.meters.busyMs() };
  }

  noteFailedPing(nodeId: string, message: string): void {
    const peer = this.#peers.get(nodeId);
    if (peer !== undefined) peer.isExpired = message.includes("certificate has expired");
  }

  noteResponse(nodeId: string, response: Response): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return;
    const { asked, last } = peer;
    const atMs = this.#deps.monotonicNow();
    peer.asked = undefined;
    peer.last = { atMs, response };
    peer.isExpired = false;
    peer.oneWayCount = response.unreachableNodeIds.includes(this.#deps.nodeId) ? peer.oneWayCount + 1 : 0;
    if (asked === undefined || last === undefined) return;
    if (response.uptimeMs < last.response.uptimeMs || response.busyMs < last.response.busyMs) {
      peer.calls = new CallOutcomes();
      this.#impairments.forget(nodeId);
      return;
    }
    const busyMs = response.busyMs - last.response.busyMs;
    peer.busyShare +=
      busyShareWeight * (Math.min(1, busyMs / Math.max(1, atMs - last.atMs)) - peer.busyShare);
    peer.calls.noteHeartbeat({
      waitedMs: atMs - asked.atMs,
      busyMs: busyMs + this.#deps.meters.busyMs() - asked.busyMs,
      isSaturated: busyMs >= saturatedShare * (atMs - last.atMs),
    });
    if (Object.values(response.symptoms).some((level) => level >= 1)) peer.calls.clear();
  }

  /** Updates the verdicts. Call it on every heartbeat. @param stalledMs - the total time for which this process has stalled */
  judge(stalledMs: number): void {
    const { nodeId, meters, isHeard, monotonicNow } = this.#deps;
    const nowMs = monotonicNow();
    const times = { nowMs, stalledMs, busyMs: meters.busyMs(), cpuMs: meters.cpuMs() };
    this.#symptoms = this.#ownSymptoms.sample(times, meters.resources());
    const others = Array.from(this.#peers, ([id, peer]) => ({
      nodeId: id,
      isHeard: isHeard(id),
      symptoms: symptomsOf(peer),
    }));
    this.#impairments.judge([{ nodeId, isHeard: true, symptoms: this.#symptoms }, ...others], nowMs);

    const responding: Peer[] = [];
    for (const [id, peer] of this.#peers) {
      const { last, isExpired } = peer;
      if (last === undefined || isLongSilence(nowMs - last.atMs)) {
        this.#set(id, isExpired ? "certificate_expired" : undefined);
        continue;
      }
      responding.push(peer);
      // A member that considers itself impaired has given up its rule groups, so all others must follow.
      this.#set(id, this.#impairments.of(id) ?? verdictIn(last.response, id));
    }
    this.#set(nodeId, this.#ownVerdict(responding));
  }

  #ownVerdict(responding: readonly Peer[]): Impairment | undefined {
    const oneWay = responding.filter(isOneWay).length;
    if (oneWay > 1 && 2 * oneWay > this.#peers.size) return "one_way_link";
    const causes = responding.flatMap(({ last }) => verdictIn(last!.response, this.#deps.nodeId) ?? []);
    // A tie changes nothing, because a member that has just started has no verdict yet. That of a silent one may be outdated.
    const keepsTie =
      this.#verdicts.has(this.#deps.nodeId) && [...this.#peers.keys()].every(this.#deps.isHeard);
    return 2 * causes.length + Number(keepsTie) > responding.length ? causes[0] : undefined;
  }

  #set(nodeId: string, cause: Impairment | undefined): void {
    if (cause === this.#verdicts.get(nodeId)) return;
    if (cause === undefined) this.#verdicts.delete(nodeId);
    else this.#verdicts.set(nodeId, cause);
    this.#deps.changed(nodeId, cause);
  }
}

function isOneWay({ oneWayCount }: Peer): boolean {
  return oneWayCount >= reconnectHeartbeats;
}

function symptomsOf(peer: Peer): Symptoms {
  return {
    ...peer.last?.response.symptoms,
    one_way_link: Number(isOneWay(peer)),
    slow_responses: peer.calls.level,
  };
}

function verdictIn({ impairments }: Response, nodeId: string): Impairment | undefined {
  return impairmentCauses.find((cause) => cause === impairments[nodeId]);
}
