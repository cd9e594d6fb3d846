import type { Rule } from "@mon/alerts";
import { selectionsOf } from "@mon/promql/internal";
import { selectsAny } from "../recording/gap-finder.ts";
import type { StoredSeries } from "../shared-reads.ts";

/** The dependencies of a {@link SelectorCheck}. */
export interface SelectorCheckDeps {
  readonly series: () => Promise<StoredSeries>;
  /** Returns the rules on stored series that this broker evaluates now. */
  readonly rules: () => readonly Rule[];
  /** How often {@link SelectorCheck.check} is called. */
  readonly everyMs: () => number;
  readonly monotonicNow: () => number;
}

/** Most selectors have recent samples, which are the cheapest to find. */
const recentMs = 600_000;
/** All stored data is searched again after this long, because history may have been imported. */
const fullSearchEveryMs = 3_600_000;
/** The share of the time that checks may take. */
const timeShare = 0.02;

interface Checked {
  readonly unmatched: readonly string[];
  readonly atMs: number;
  readonly fullSearchAtMs: number;
}

/** Finds the selectors of rules that match no stored series of any time. A selector that has matched once is not checked again. */
export class SelectorCheck {
  readonly #deps: SelectorCheckDeps;
  readonly #checked = new WeakMap<Rule, Checked>();

  constructor(deps: SelectorCheckDeps) {
    this.#deps = deps;
  }

  /** Returns the selectors as the rule has them. It returns none for a rule that has not been checked on complete data. */
  unmatchedOf(rule: Rule): readonly string[] {
    return this.#checked.get(rule)?.unmatched ?? [];
  }

  /** Checks rules for a limited time, beginning with those that have waited longest. It never rejects. */
  async check(nowMs: number): Promise<void> {
    const { rules, everyMs, monotonicNow } = this.#deps;
    const endMs = monotonicNow() + timeShare * everyMs();
    const checkedAtMs = (rule: Rule): number => this.#checked.get(rule)?.atMs ?? 0;
    const due = rules()
      .filter((rule) => checkedAtMs(rule) < nowMs)
      .sort((a, b) => checkedAtMs(a) - checkedAtMs(b));
    for (const rule of due) {
      const known = this.#checked.get(rule) ?? { unmatched: [], atMs: 0, fullSearchAtMs: 0 };
      // The rule's own evaluation reports a store that fails.
      const checked = await this.#checkRule(rule, known, nowMs).catch(() => undefined);
      this.#checked.set(rule, checked ?? { ...known, atMs: nowMs });
      if (monotonicNow() >= endMs) return;
    }
  }

  /** @returns undefined if data was missing */
  async #checkRule({ query }: Rule, known: Checked, nowMs: number): Promise<Checked | undefined> {
    const { source, missing } = await this.#deps.series();
    const isFull = nowMs - known.fullSearchAtMs >= fullSearchEveryMs;
    const unmatched: string[] = [];
    for (const [text, { matchers }] of selectionsOf(query, { startMs: nowMs, endMs: nowMs, stepMs: 1 })) {
      if (known.fullSearchAtMs > 0 && !known.unmatched.includes(text)) continue;
      const matchesAfter = (afterMs: number): Promise<boolean> =>
        selectsAny(source, { matchers, afterMs, untilMs: nowMs, lastOnly: true });
      if (await matchesAfter(Math.min(nowMs, known.atMs || nowMs) - recentMs)) continue;
      if (!(isFull && (await matchesAfter(0)))) unmatched.push(text);
    }
    if (missing().length > 0) return undefined;
    const atMs = unmatched.length === 0 ? Number.POSITIVE_INFINITY : nowMs;
    return { unmatched, atMs, fullSearchAtMs: isFull ? nowMs : known.fullSearchAtMs };
  }
}
