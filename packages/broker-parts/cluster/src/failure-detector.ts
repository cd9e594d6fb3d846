import { backoffMs } from "@mon/base/internal";

/** Options of a {@link FailureDetector}. All times in milliseconds. */
export interface FailureDetectorOptions {
  /** How often peers are pinged. Default 500. */
  readonly heartbeatMs: number;
  /** Missed heartbeats after which a peer is suspect. Default 3. */
  readonly missedMax: number;
  /** Silence after which a peer is down. Default 10,000, so that a pause of 5 s does not change the ring. */
  readonly downAfterMs: number;
  /** How long a down peer must respond without a gap to count as alive. Default 5,000, doubled for each recent failure. */
  readonly steadyMs: number;
  /** The upper limit for the doubling of {@link steadyMs}. Default 60,000. */
  readonly steadyMsMax: number;
  /** How long a failure counts as recent. Default 600,000. */
  readonly flapMemoryMs: number;
  /** The maximum difference between this clock and the median of the peers' clocks. Default 30,000. */
  readonly skewMsMax: number;
}

/** The defaults. */
export const defaultFailureDetectorOptions: FailureDetectorOptions = Object.freeze({
  heartbeatMs: 500,
  missedMax: 3,
  downAfterMs: 10_000,
  steadyMs: 5_000,
  steadyMsMax: 60_000,
  flapMemoryMs: 600_000,
  skewMsMax: 30_000,
});

/**
 * Whether a peer has been silent for long enough to be considered dead. Unlike `down`, this is not limited to a third of the
 * peers.
 *
 * @param silentMs - undefined for a broker that is not watched
 */
export function isLongSilence(silentMs: number | undefined): boolean {
  return silentMs !== undefined && silentMs >= defaultFailureDetectorOptions.downAfterMs;
}

/** The health of a peer. */
export type PeerHealth =
  | "alive"
  /** It has missed {@link FailureDetectorOptions.missedMax} heartbeats, so other members are preferred. */
  | "suspect"
  /** It has been silent for {@link FailureDetectorOptions.downAfterMs}, so the cluster may give its share to others. */
  | "down";

/** A change of a peer's health. */
export interface HealthChange {
  readonly nodeId: string;
  readonly from: PeerHealth;
  readonly to: PeerHealth;
  readonly silentMs: number;
}

interface Peer {
  health: PeerHealth;
  heardMs: number;
  /** The part of its silence during which this process was stalled, as of the last call of `judge`. */
  stalledMs: number;
  /** Since when it has answered without a gap. */
  steadySinceMs: number;
  /** The times at which it recently went down. */
  readonly failuresMs: number[];
  /** Its clock minus the local clock. */
  skewMs: number | undefined;
}

/**
 * Detects failed members by their heartbeats. It does no I/O: the caller reports each received message with a monotonic time, and
 * calls {@link judge} every {@link FailureDetectorOptions.heartbeatMs}.
 *
 * Four rules prevent false alarms:
 *
 * - The time by which a call of `judge` is late does not count against a peer, because this process neither sent pings nor read
 * responses meanwhile.
 * - If the gap between two calls of `judge` is long enough to make a peer suspect, this process has stalled, and the others may
 * consider it down. All silence timers restart, and {@link isDoubtful} is true until a peer has {@link confirmed} this member
 * (R11).
 * - At most a third of the members, but at least one, can be down at a time (R35). If more are silent, the fault is probably
 * local, and they stay suspect.
 * - A flapping member must respond for longer after each failure before it counts as alive, so that it does not keep changing the
 * ring.
 */
export class FailureDetector {
  readonly #options: FailureDetectorOptions;
  readonly #peers = new Map<string, Peer>();
  #departed: ReadonlySet<string> = new Set();
  #askedMs: number;
  #isDoubtful = false;

  /** @param nowMs - the time of a monotonic clock */
  constructor(nowMs: number, options: Partial<FailureDetectorOptions> = {}) {
    this.#options = resolveOptions(options);
    this.#askedMs = nowMs;
  }

  /**
   * Sets the peers: the other members. New ones are alive at first.
   *
   * @param departed - peers that have left. They do not count towards the third of the members that can be down.
   */
  setPeers(nodeIds: Iterable<string>, nowMs: number, departed: ReadonlySet<string> = new Set()): void {
    this.#departed = departed;
    const wanted = new Set(nodeIds);
    for (const nodeId of this.#peers.keys()) if (!wanted.has(nodeId)) this.#peers.delete(nodeId);
    for (const nodeId of wanted) {
      if (this.#peers.has(nodeId)) continue;
      const peer: Peer = {
        health: "alive",
        heardMs: nowMs,
        stalledMs: 0,
        steadySinceMs: nowMs,
        failuresMs: [],
        skewMs: undefined,
      };
      this.#peers.set(nodeId, peer);
    }
  }

  /**
   * Records a heartbeat or any other message. One that is not from a peer is ignored.
   *
   * @param skewMs - the peer's wall clock minus the local one, at the midpoint of the round trip; absent if unknown
   */
  heard(nodeId: string, nowMs: number, skewMs?: number): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return;
    if (this.#countedSilenceMs(peer, nowMs) > this.#suspectAfterMs) peer.steadySinceMs = nowMs;
    peer.heardMs = Math.max(peer.heardMs, nowMs);
    peer.stalledMs = 0;
    if (skewMs !== undefined) peer.skewMs = skewMs;
  }

  /** Updates the health of all peers. O(peers). @returns the changes, the longest silent first */
  judge(nowMs: number): HealthChange[] {
    if (nowMs - this.#askedMs > this.#suspectAfterMs) this.#startOver(nowMs);
    for (const peer of this.#peers.values()) peer.stalledMs = this.#stalledMsOf(peer, nowMs);
    this.#askedMs = nowMs;
    const changes: HealthChange[] = [];
    const bySilence = [...this.#peers].sort(([, a], [, b]) => a.heardMs - b.heardMs);
    for (const [nodeId, peer] of bySilence) {
      const from = peer.health;
      const to = this.#healthOf(peer, nowMs);
      if (to === from) continue;
      peer.health = to;
      if (to === "down") peer.failuresMs.push(nowMs);
      changes.push({ nodeId, from, to, silentMs: nowMs - peer.heardMs });
    }
    return changes;
  }

  /** The health of a peer at the last {@link judge}, or undefined for an unknown peer. */
  healthOf(nodeId: string): PeerHealth | undefined {
    return this.#peers.get(nodeId)?.health;
  }

  /** How long a peer has been silent, in milliseconds, or undefined for an unknown peer. */
  silentMsOf(nodeId: string, nowMs: number): number | undefined {
    const peer = this.#peers.get(nodeId);
    return peer === undefined ? undefined : Math.max(0, nowMs - peer.heardMs);
  }

  /**
   * Whether a peer has responded too recently to be suspect. A peer that has just returned still counts as down for a while, but
   * can already be asked for its data.
   *
   * @param withinMs - another limit on its silence. The stalls of this process do not count towards it.
   */
  isHeard(nodeId: string, nowMs: number, withinMs: number = this.#suspectAfterMs): boolean {
    const peer = this.#peers.get(nodeId);
    return peer !== undefined && this.#countedSilenceMs(peer, nowMs) <= withinMs;
  }

  /** Whether this process stalled, and no peer has confirmed since that it is still a member (R11). */
  get isDoubtful(): boolean {
    return this.#isDoubtful;
  }

  /** A peer has confirmed that this member has the cluster's epoch. */
  confirmed(): void {
    this.#isDoubtful = false;
  }

  /**
   * The median of the live peers' clocks minus the local clock, or undefined if there are none. With an even number of peers, it
   * is the value between the two middle ones that is closest to the local clock. One wrong clock out of three therefore does not
   * make the other two appear wrong.
   */
  get skewMs(): number | undefined {
    const skews = [...this.#peers.values()]
      .filter(({ health, skewMs }) => health === "alive" && skewMs !== undefined)
      .map(({ skewMs }) => skewMs!)
      .sort((a, b) => a - b);
    if (skews.length === 0) return undefined;
    const middle = skews.length >> 1;
    return skews.length % 2 === 1
      ? skews[middle]!
      : Math.min(Math.max(0, skews[middle - 1]!), skews[middle]!);
  }

  /** Whether the local clock is too far from the peers' clocks to validate timestamps. */
  get isClockOff(): boolean {
    const isOff = (skewMs = 0): boolean => Math.abs(skewMs) > this.#options.skewMsMax;
    // Each reading of the time asks this, so the median is computed only if some clock is off.
    for (const { skewMs } of this.#peers.values()) if (isOff(skewMs)) return isOff(this.skewMs);
    return false;
  }

  get #suspectAfterMs(): number {
    return this.#options.heartbeatMs * this.#options.missedMax;
  }

  /** Returns the silence that counts against a peer, which excludes the stalls of this process. */
  #countedSilenceMs(peer: Peer, nowMs: number): number {
    return nowMs - peer.heardMs - this.#stalledMsOf(peer, nowMs);
  }

  #stalledMsOf({ heardMs, stalledMs }: Peer, nowMs: number): number {
    const dueMs = this.#askedMs + this.#options.heartbeatMs;
    // The limit lets the silence grow again if the caller has stopped judging.
    const lateUntilMs = Math.min(nowMs, this.#askedMs + this.#suspectAfterMs);
    const lateMs = heardMs <= dueMs ? Math.max(0, lateUntilMs - dueMs) : 0;
    return stalledMs + lateMs;
  }

  #startOver(nowMs: number): void {
    this.#isDoubtful = this.#peers.size > 0;
    for (const peer of this.#peers.values()) {
      peer.heardMs = nowMs;
      peer.stalledMs = 0;
      peer.steadySinceMs = nowMs;
    }
  }

  #healthOf(peer: Peer, nowMs: number): PeerHealth {
    const silentMs = this.#countedSilenceMs(peer, nowMs);
    if (peer.health === "down") {
      if (silentMs > this.#suspectAfterMs) return "down";
      return nowMs - peer.steadySinceMs >= this.#steadyMsOf(peer, nowMs) ? "alive" : "down";
    }
    if (silentMs <= this.#suspectAfterMs) return "alive";
    return silentMs >= this.#options.downAfterMs && this.#mayMarkDown() ? "down" : "suspect";
  }

  #steadyMsOf(peer: Peer, nowMs: number): number {
    const { steadyMs, steadyMsMax, flapMemoryMs } = this.#options;
    while (peer.failuresMs.length > 1 && nowMs - peer.failuresMs[0]! > flapMemoryMs) peer.failuresMs.shift();
    return backoffMs(peer.failuresMs.length - 1, steadyMs, steadyMsMax);
  }

  #mayMarkDown(): boolean {
    const peers = [...this.#peers].filter(([nodeId]) => !this.#departed.has(nodeId));
    const down = peers.filter(([, { health }]) => health === "down").length;
    return down < Math.max(1, Math.floor((peers.length + 1) / 3));
  }
}

function resolveOptions(options: Partial<FailureDetectorOptions>): FailureDetectorOptions {
  const resolved = { ...defaultFailureDetectorOptions, ...options };
  for (const [name, value] of Object.entries(resolved)) {
    if (!(value > 0 && value <= 86_400_000))
      throw new RangeError(`expected ${name} to be above 0 and up to a day, got ${value}`);
  }
  const suspectAfterMs = resolved.heartbeatMs * resolved.missedMax;
  if (resolved.downAfterMs <= suspectAfterMs) {
    throw new RangeError(
      `expected downAfterMs to be above heartbeatMs × missedMax, ${suspectAfterMs}, got ${resolved.downAfterMs}`,
    );
  }
  return resolved;
}
