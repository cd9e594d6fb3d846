/** When a host counts as flapping, so that its changes of state are no longer replicated one by one. */
export interface FlapDampingOptions {
  /** The half-life of a penalty. Default 300,000 ms. */
  readonly halfLifeMs: number;
  /** The penalty at which a host counts as flapping. Default 4, because a single restart causes three changes. */
  readonly flappingFrom: number;
  /** The penalty below which flapping ends. Default 1. */
  readonly calmBelow: number;
  /** The maximum penalty. Default 12, so that flapping ends at most about four half-lives after the last change. */
  readonly penaltyMax: number;
}

const defaultFlapDampingOptions: FlapDampingOptions = Object.freeze({
  halfLifeMs: 300_000,
  flappingFrom: 4,
  calmBelow: 1,
  penaltyMax: 12,
});

/** Penalties below this are deleted. */
const negligible = 0.1;
const pruneEveryMs = 60_000;

interface Penalty {
  value: number;
  atMs: number;
}

/**
 * Finds hosts that change their state too often. Each change adds one to a penalty, which decays. A host is flapping from the
 * time its penalty reaches a limit until it has decayed far below that. A change every five minutes is no flapping, one every
 * minute is.
 *
 * @see RFC 2439, BGP Route Flap Damping, §4.2
 */
export class FlapDamping {
  readonly #options: FlapDampingOptions;
  readonly #penalties = new Map<string, Penalty>();
  readonly #flapping = new Set<string>();
  #prunedMs = Number.NEGATIVE_INFINITY;

  constructor(options: Partial<FlapDampingOptions> = {}) {
    this.#options = { ...defaultFlapDampingOptions, ...options };
  }

  /** Counts a change of state. @returns whether the host begins to flap */
  changed(key: string, nowMs: number): boolean {
    const { flappingFrom, penaltyMax } = this.#options;
    const before = this.#penalties.get(key);
    const value = Math.min(penaltyMax, (before === undefined ? 0 : this.#decayed(before, nowMs)) + 1);
    const wasFlapping = this.#flapping.has(key);
    const isFlapping = wasFlapping || value >= flappingFrom;
    this.#penalties.set(key, { value, atMs: nowMs });
    if (isFlapping) this.#flapping.add(key);
    return isFlapping && !wasFlapping;
  }

  isFlapping(key: string): boolean {
    return this.#flapping.has(key);
  }

  /** How many hosts are flapping. */
  get flapping(): number {
    return this.#flapping.size;
  }

  forget(key: string): void {
    this.#penalties.delete(key);
    this.#flapping.delete(key);
  }

  /** Applies the decay. O(flapping hosts), and once a minute O(hosts with a penalty). @returns the hosts that stopped flapping */
  calm(nowMs: number): string[] {
    const calmed: string[] = [];
    for (const key of this.#flapping)
      if (this.#decayed(this.#penalties.get(key)!, nowMs) < this.#options.calmBelow) calmed.push(key);
    for (const key of calmed) this.#flapping.delete(key);
    if (nowMs - this.#prunedMs < pruneEveryMs) return calmed;
    this.#prunedMs = nowMs;
    for (const [key, penalty] of this.#penalties)
      if (this.#decayed(penalty, nowMs) < negligible) this.forget(key);
    return calmed;
  }

  #decayed({ value, atMs }: Penalty, nowMs: number): number {
    return value * 2 ** (-Math.max(0, nowMs - atMs) / this.#options.halfLifeMs);
  }
}
