import type { Rule } from "@mon/alerts";
import type { SelectRequest } from "@mon/promql";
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
  /** The matchers of each selector, by its text. */
  readonly unmatched: ReadonlyMap<string, SelectRequest["matchers"]>;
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
    return [...(this.#checked.get(rule)?.unmatched.keys() ?? [])];
  }

  /** Checks rules for a limited time, beginning with those that have waited longest. It never rejects. */
  async check(nowMs: number): Promise<void> {
    const { rules, everyMs, monotonicNow } = this.#deps;
    const endMs = monotonicNow() + timeShare * everyMs();
    const checkedAtMs = (rule: Rule): number => this.#checked.get(rule)?.atMs ?? 0;
    const due = rules()
      .filter((rule) => checkedAtMs(rule) < nowMs)
      .sort((a, b) => checkedAtMs(a) - checkedAtMs(b));
    const absentAfterMs = new Map<string, number>();
    for (const rule of due) {
      const known = this.#checked.get(rule) ?? { unmatched: new Map(), atMs: 0, fullSearchAtMs: 0 };
      // The rule's own evaluation reports a store that fails.
      const checked = await this.#checkRule(rule, known, nowMs, absentAfterMs).catch(() => undefined);
      this.#checked.set(rule, checked ?? { ...known, atMs: nowMs });
      if (monotonicNow() >= endMs) return;
    }
  }

  /**
   * @param absentAfterMs - for each selector that other rules have just checked, the time after which it has no sample
   * @returns undefined if data was missing
   */
  async #checkRule(
    { query }: Rule,
    known: Checked,
    nowMs: number,
    absentAfterMs: Map<string, number>,
  ): Promise<Checked | undefined> {
    const { source, missing } = await this.#deps.series();
    const isFull = nowMs - known.fullSearchAtMs >= fullSearchEveryMs;
    const unmatched = new Map<string, SelectRequest["matchers"]>();
    for (const [text, matchers] of known.fullSearchAtMs > 0 ? known.unmatched : selectorsOf(query, nowMs)) {
      const matchesAfter = async (afterMs: number): Promise<boolean> => {
        if (afterMs >= (absentAfterMs.get(text) ?? Number.POSITIVE_INFINITY)) return false;
        const matches = await selectsAny(source, { matchers, afterMs, untilMs: nowMs, lastOnly: true });
        if (!matches && missing().length === 0) absentAfterMs.set(text, afterMs);
        return matches;
      };
      if (await matchesAfter(Math.min(nowMs, known.atMs || nowMs) - recentMs)) continue;
      if (!(isFull && (await matchesAfter(0)))) unmatched.set(text, matchers);
    }
    if (missing().length > 0) return undefined;
    const atMs = unmatched.size === 0 ? Number.POSITIVE_INFINITY : nowMs;
    return { unmatched, atMs, fullSearchAtMs: isFull ? nowMs : known.fullSearchAtMs };
  }
}

function selectorsOf(query: string, nowMs: number): Checked["unmatched"] {
  const selections = selectionsOf(query, { startMs: nowMs, endMs: nowMs, stepMs: 1 });
  return new Map(Array.from(selections, ([text, { matchers }]) => [text, matchers]));
}
