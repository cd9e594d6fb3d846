import type { TimeRange } from "@mon/store";
import type { HostShare, RangeSelection } from "@mon/store/internal";
import { hullOf } from "./share-plan.ts";

type Plan = (selections: readonly RangeSelection[], signal: AbortSignal) => Promise<HostShare[] | undefined>;

interface OpenPlan {
  readonly selections: RangeSelection[];
  readonly signal: AbortSignal;
  /** The range of the first part. */
  readonly range: TimeRange;
  readonly shares: ReturnType<Plan>;
}

/**
 * Lets the parts of one query that are requested together share a survey. Its shares cover the hosts of all these parts, and a host
 * without series of a part adds nothing to it. Parts of unlike ranges stay apart, because a longer range may not be divisible.
 */
export class JoinedPlans {
  readonly #plan: Plan;
  readonly #gather: () => Promise<void>;
  readonly #open = new Set<OpenPlan>();

  /** @param gather - waits for further parts */
  constructor(plan: Plan, gather: () => Promise<void>) {
    this.#plan = plan;
    this.#gather = gather;
  }

  plan(selections: readonly RangeSelection[], signal: AbortSignal): ReturnType<Plan> {
    if (selections.length === 0) return this.#plan(selections, signal);
    const range = selections.map((one) => one.range).reduce((a, b) => hullOf(a, b));
    for (const open of this.#open) {
      if (open.signal !== signal || !areAlike(open.range, range)) continue;
      for (const selection of selections) open.selections.push(selection);
      return open.shares;
    }
    const shares = this.#gather().then(() => {
      this.#open.delete(open);
      return this.#plan(open.selections, signal);
    });
    const open: OpenPlan = { selections: [...selections], signal, range, shares };
    this.#open.add(open);
    return shares;
  }
}

/** Whether two ranges have at least half of their hull in common. */
function areAlike(a: TimeRange, b: TimeRange): boolean {
  const hull = hullOf(a, b);
  return 2 * (Math.min(a.endMs, b.endMs) - Math.max(a.startMs, b.startMs)) >= hull.endMs - hull.startMs;
}
