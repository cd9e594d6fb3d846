import { backoffMs } from "@mon/base";

/** Options of a {@link FailureDetector}. All times in milliseconds. */
export interface FailureDetectorOptions {
  /** How often peers are pinged, 500. */
  readonly heartbeatMs: number;
  /** Heartbeats that may be missing before a peer is suspect, 3. */
  readonly missedMax: number;
  /** Silence after which a peer is down, 10,000, so that a pause of 5 s does not change the ring. */
  readonly downAfterMs: number;
  /** How long a peer that was down must answer without a gap to be alive, 5,000; doubled with each recent failure. */
  readonly steadyMs: number;
  /** The longest that {@link steadyMs} becomes, 60,000. */
  readonly steadyMsMax: number;
  /** How long a failure counts as recent, 600,000. */
  readonly flapMemoryMs: number;
  /** How far this clock may be from the median of the peers', 30,000. */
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
 * Whether a peer has been silent for long enough to be taken for dead. Unlike the health `down`, this can hold for any number of peers.
 *
 * @param silentMs - undefined for a broker that is not watched
 */
export function isLongSilence(silentMs: number | undefined): boolean {
  return silentMs !== undefined && silentMs >= defaultFailureDetectorOptions.downAfterMs;
}

/** The health of a peer. */
export type PeerHealth =
  | "alive"
  /** It has been silent for {@link FailureDetectorOptions.missedMax} heartbeats: others are preferred. */
  | "suspect"
  /** It has been silent for long: the cluster may give its share to others. */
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
  /** Since when it has answered without a gap. */
  steadySinceMs: number;
  /** Its recent failures. */
  readonly fallsMs: number[];
  /** Its clock less this one's. */
  skewMs: number | undefined;
}

/**
 * Finds out which members are down, by their heartbeats. It is pure: its user reports what was received and when, by a monotonic clock,
 * and calls {@link judge} every {@link FailureDetectorOptions.heartbeatMs}.
 *
 * It suspects its own process first. When `judge` was not called for as long as makes a peer suspect, this process stalled, and may
 * itself be missed by the others. Silence is then counted from now on, and {@link isDoubtful} holds until a peer has
 * {@link confirmed} this member (R11). At most a third of the members, and at least one, can be down at a time (R35): when more are
 * silent the cause is more likely here, and they stay suspect. A member that fails often has to answer for longer each time before it
 * is alive, so that it does not change the ring each time.
 */
export class FailureDetector {
  readonly #options: FailureDetectorOptions;
  readonly #peers = new Map<string, Peer>();
  #departed: ReadonlySet<string> = new Set();
  #askedMs: number;
  #isDoubtful = false;

  /** @param nowMs - of a clock that only goes forward */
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
        steadySinceMs: nowMs,
        fallsMs: [],
        skewMs: undefined,
      };
      this.#peers.set(nodeId, peer);
    }
  }

  /**
   * Records a heartbeat or any other message. One that is not from a peer is ignored.
   *
   * @param skewMs - the peer's wall clock less this one's, halfway between asking and answer; absent when not known
   */
  heard(nodeId: string, nowMs: number, skewMs?: number): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return;
    if (nowMs - peer.heardMs > this.#suspectAfterMs) peer.steadySinceMs = nowMs;
    peer.heardMs = Math.max(peer.heardMs, nowMs);
    if (skewMs !== undefined) peer.skewMs = skewMs;
  }

  /** Updates the health of all peers. O(peers). @returns the changes, the longest silent first */
  judge(nowMs: number): HealthChange[] {
    if (nowMs - this.#askedMs > this.#suspectAfterMs) this.#startOver(nowMs);
    this.#askedMs = nowMs;
    const changes: HealthChange[] = [];
    const bySilence = [...this.#peers].sort(([, a], [, b]) => a.heardMs - b.heardMs);
    for (const [nodeId, peer] of bySilence) {
      const from = peer.health;
      const to = this.#healthOf(peer, nowMs);
      if (to === from) continue;
      peer.health = to;
      if (to === "down") peer.fallsMs.push(nowMs);
      changes.push({ nodeId, from, to, silentMs: nowMs - peer.heardMs });
    }
    return changes;
  }

  /** The health of a peer at the last {@link judge}; undefined when it is none. */
  healthOf(nodeId: string): PeerHealth | undefined {
    return this.#peers.get(nodeId)?.health;
  }

  /** How long a peer has been silent, in milliseconds; undefined when it is none. */
  silentMsOf(nodeId: string, nowMs: number): number | undefined {
    const peer = this.#peers.get(nodeId);
    return peer === undefined ? undefined : Math.max(0, nowMs - peer.heardMs);
  }

  /**
   * Whether a peer has answered within the time that makes it suspect. One that has returned counts as down for a while, and can be
   * asked for its data already.
   */
  isHeard(nodeId: string, nowMs: number): boolean {
    return (this.silentMsOf(nodeId, nowMs) ?? Number.POSITIVE_INFINITY) <= this.#suspectAfterMs;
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
   * The median of the peers' clocks minus this one's, of those that answer; undefined without any. For an even number it is the value
   * between the two middle ones that is nearest to this clock, so that one wrong clock of three does not make the other two wrong.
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

  /** Whether this clock is too far from the peers' for times to be judged by it. */
  get isClockOff(): boolean {
    return Math.abs(this.skewMs ?? 0) > this.#options.skewMsMax;
  }

  get #suspectAfterMs(): number {
    return this.#options.heartbeatMs * this.#options.missedMax;
  }

  #startOver(nowMs: number): void {
    this.#isDoubtful = this.#peers.size > 0;
    for (const peer of this.#peers.values()) {
      peer.heardMs = nowMs;
      peer.steadySinceMs = nowMs;
    }
  }

  #healthOf(peer: Peer, nowMs: number): PeerHealth {
    const silentMs = nowMs - peer.heardMs;
    if (peer.health === "down") {
      if (silentMs > this.#suspectAfterMs) return "down";
      return nowMs - peer.steadySinceMs >= this.#steadyMsOf(peer, nowMs) ? "alive" : "down";
    }
    if (silentMs <= this.#suspectAfterMs) return "alive";
    return silentMs >= this.#options.downAfterMs && this.#mayFall() ? "down" : "suspect";
  }

  #steadyMsOf(peer: Peer, nowMs: number): number {
    const { steadyMs, steadyMsMax, flapMemoryMs } = this.#options;
    while (peer.fallsMs.length > 1 && nowMs - peer.fallsMs[0]! > flapMemoryMs) peer.fallsMs.shift();
    return backoffMs(peer.fallsMs.length - 1, steadyMs, steadyMsMax);
  }

  #mayFall(): boolean {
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
