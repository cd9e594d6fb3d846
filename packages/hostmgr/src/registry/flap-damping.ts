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

interface Penalty {
  value: number;
  atMs: number;
  isFlapping: boolean;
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

  constructor(options: Partial<FlapDampingOptions> = {}) {
    this.#options = { ...defaultFlapDampingOptions, ...options };
  }

  /** Counts a change of state. @returns whether the host begins to flap */
  changed(key: string, nowMs: number): boolean {
    const { flappingFrom, penaltyMax } = this.#options;
    const before = this.#penalties.get(key);
    const value = Math.min(penaltyMax, (before === undefined ? 0 : this.#decayed(before, nowMs)) + 1);
    const wasFlapping = before?.isFlapping === true;
    const isFlapping = wasFlapping || value >= flappingFrom;
    this.#penalties.set(key, { value, atMs: nowMs, isFlapping });
    return isFlapping && !wasFlapping;
  }

  isFlapping(key: string): boolean {
    return this.#penalties.get(key)?.isFlapping === true;
  }

  /** How many hosts are flapping. O(hosts with a penalty). */
  get flapping(): number {
    let count = 0;
    for (const { isFlapping } of this.#penalties.values()) if (isFlapping) count++;
    return count;
  }

  forget(key: string): void {
    this.#penalties.delete(key);
  }

  /** Applies the decay. O(hosts with a penalty). @returns the hosts that stopped flapping */
  calm(nowMs: number): string[] {
    const calmed: string[] = [];
    for (const [key, penalty] of this.#penalties) {
      const value = this.#decayed(penalty, nowMs);
      if (penalty.isFlapping && value < this.#options.calmBelow) {
        penalty.isFlapping = false;
        calmed.push(key);
      }
      if (value < negligible) this.#penalties.delete(key);
    }
    return calmed;
  }

  #decayed({ value, atMs }: Penalty, nowMs: number): number {
    return value * 2 ** (-Math.max(0, nowMs - atMs) / this.#options.halfLifeMs);
  }
}
