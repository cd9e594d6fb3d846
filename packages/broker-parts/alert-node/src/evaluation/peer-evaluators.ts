import { defaultFailureDetectorOptions } from "@mon/cluster";
import { EvaluatorState, type SyncAlertsResponse } from "@mon/proto/internal";
import type { AlertCluster } from "../alert-cluster.ts";

/** What another broker last said about its evaluation of rules. */
export interface PeerEvaluator {
  readonly nodeId: string;
  /** Undefined before its first response. */
  readonly state: EvaluatorState | undefined;
  /** The hashes of the names of its groups. It is empty if they are unknown. */
  readonly groups: ReadonlySet<number>;
  readonly problems: readonly string[];
  readonly partialRules: number;
  /** When the request was sent, by the monotonic clock. */
  readonly askedAtMs: number;
}

const { downAfterMs } = defaultFailureDetectorOptions;

/** Keeps the last response of each other member. */
export class PeerEvaluators {
  readonly #nodeId: string;
  readonly #cluster: Pick<AlertCluster, "silentMsOf" | "state"> | undefined;
  readonly #monotonicNow: () => number;
  readonly #peers = new Map<string, PeerEvaluator>();
  #readyAtMs = Number.NEGATIVE_INFINITY;
  #reconnections = 0;

  constructor(
    nodeId: string,
    cluster: Pick<AlertCluster, "silentMsOf" | "state"> | undefined,
    monotonicNow: () => number,
  ) {
    this.#nodeId = nodeId;
    this.#cluster = cluster;
    this.#monotonicNow = monotonicNow;
  }

  /** The members that have not been silent for 10 s. The failure detector's verdict is not used, because it spares two thirds of them. */
  get reachable(): PeerEvaluator[] {
    const nowMs = this.#monotonicNow();
    return [...this.#peers.values()].filter(
      ({ nodeId, askedAtMs }) =>
        Math.max(nowMs - askedAtMs, this.#cluster?.silentMsOf(nodeId) ?? 0) < downAfterMs,
    );
  }

  /** Whether this broker and the reachable ones are fewer than half of the members. */
  get isMinority(): boolean {
    return 2 * (this.reachable.length + 1) < this.#peers.size + 1;
  }

  /** When any of them was last known to be ready. */
  get readyAtMs(): number {
    return this.#readyAtMs;
  }

  /** How often a running broker has become reachable again. It may have had this broker's groups meanwhile. */
  get reconnections(): number {
    return this.#reconnections;
  }

  /** Forgets the members that have left, and gives new ones 10 s to respond. */
  followMembers(): void {
    const members = this.#cluster?.state.members;
    const isPeer = (id: string): boolean =>
      id !== this.#nodeId && (members?.get(id)?.state ?? "left") !== "left";
    for (const id of this.#peers.keys()) if (!isPeer(id)) this.#peers.delete(id);
    for (const nodeId of members?.keys() ?? []) {
      if (this.#peers.has(nodeId) || !isPeer(nodeId)) continue;
      this.#peers.set(nodeId, { ...peerFrom(nodeId, undefined, this.#monotonicNow()), state: undefined });
    }
  }

  /** @param response - the last part of the response; undefined from a broker that has not loaded its alerting yet */
  record(nodeId: string, response: SyncAlertsResponse | undefined, askedAtMs: number): void {
    const peer = peerFrom(nodeId, response, askedAtMs);
    const wasSilent = askedAtMs - (this.#peers.get(nodeId)?.askedAtMs ?? askedAtMs) >= downAfterMs;
    if (wasSilent && peer.state !== EvaluatorState.STARTING) this.#reconnections++;
    if (peer.state === EvaluatorState.READY) this.#readyAtMs = Math.max(this.#readyAtMs, askedAtMs);
    this.#peers.set(nodeId, peer);
  }
}

function peerFrom(
  nodeId: string,
  response: SyncAlertsResponse | undefined,
  askedAtMs: number,
): PeerEvaluator {
  const {
    state = EvaluatorState.STARTING,
    groups = [],
    problems = [],
    partialRules = 0,
  } = response?.evaluator ?? {};
  return { nodeId, state, groups: new Set(groups), problems, partialRules, askedAtMs };
}
