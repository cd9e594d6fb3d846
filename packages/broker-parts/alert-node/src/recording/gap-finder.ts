import type { RuleStore } from "@mon/alerts";
import { recordedMatchers } from "@mon/alerts/internal";
import type { QueryRange, SelectRequest } from "@mon/promql";
import { selectionsOf } from "@mon/promql/internal";
import { compileMatchers } from "@mon/store";
import { type Gap, readGaps, type ScheduledRule } from "./recorded-steps.ts";

/** A step counts as missed once it is this many intervals old, or `lateMsMax`. Until then, its evaluation may be in progress. */
const lateIntervals = 2;
const lateMsMax = 300_000;
/** The most rules that are checked for a query, and the most gaps that are named for each. */
const rulesMax = 50;
const gapsMax = 3;

/** Finds the gaps in the recorded series that a query reads. */
export class GapFinder {
  readonly #store: Pick<RuleStore, "select" | "storedLabels">;
  readonly #now: () => number;
  /** The recording rules of all groups, by the name under which their series are stored. */
  #rules: ReadonlyMap<string, readonly ScheduledRule[]> = new Map();

  constructor(store: Pick<RuleStore, "select" | "storedLabels">, now: () => number) {
    this.#store = store;
    this.#now = now;
  }

  setRules(rules: readonly ScheduledRule[]): void {
    const nameOf = ({ rule }: ScheduledRule): string =>
      recordedMatchers(rule, this.#store).find(({ label }) => label === "__name__")!.value;
    this.#rules = Map.groupBy(rules, nameOf);
  }

  /** Returns a warning for each gap, the latest first. A query that names no recorded metric is neither parsed nor causes a read. */
  async warnings(query: string, range: QueryRange, signal: AbortSignal): Promise<string[]> {
    if (!this.#mayRead(query)) return [];
    const warnings = new Set<string>();
    for (const [scheduled, read] of [...this.#readsOf(query, range)].slice(0, rulesMax)) {
      const { rule, offsetMs } = scheduled;
      const gaps = await this.#gapsIn(scheduled, { ...read, signal });
      for (const gap of gaps.slice(-gapsMax).reverse()) {
        if (await this.#hasSamples(scheduled, gap, signal)) continue;
        const [from, to] = [gap.firstMs, gap.lastMs].map((atMs) => new Date(atMs - offsetMs).toISOString());
        warnings.add(`${rule.name} has a gap: its rule did not run from ${from} to ${to}`);
      }
      if (gaps.length > gapsMax) warnings.add(`${rule.name} has earlier gaps too: ${gaps.length - gapsMax}`);
    }
    return [...warnings];
  }

  /** Returns whether a query reads steps after `sinceMs` that another rule has missed. */
  async readsGap(query: string, range: QueryRange, sinceMs: number): Promise<boolean> {
    if (!this.#mayRead(query)) return false;
    for (const [scheduled, { afterMs, untilMs }] of this.#readsOf(query, range)) {
      const read = { afterMs: Math.max(afterMs, sinceMs), untilMs };
      if ((await this.#gapsIn(scheduled, read)).length > 0) return true;
    }
    return false;
  }

  #mayRead(query: string): boolean {
    if (this.#rules.size === 0) return false;
    const words = [...(query.match(/[\w:]+/g) ?? []), ...query.split(/["'`]/)];
    return words.some((word) => word === "__name__" || this.#rules.has(word));
  }

  /** Returns the rules whose series a query selects by name, with the times of the samples that decide its result. */
  #readsOf(query: string, range: QueryRange): Map<ScheduledRule, { afterMs: number; untilMs: number }> {
    const reads = new Map<ScheduledRule, { afterMs: number; untilMs: number }>();
    for (const { matchers, afterMs, untilMs } of selectionsOf(query, range, {
      lookBackMs: 1,
      isEach: true,
    }).values()) {
      const ofName = matchers.filter(({ label }) => label === "__name__");
      if (ofName.length === 0) continue;
      const names = compileMatchers(ofName);
      for (const [name, rules] of this.#rules) {
        if (!names.matchesSeries({ name, labels: [] })) continue;
        for (const scheduled of rules) {
          const labels = scheduled.rule.labels.map(([label, value]) => ({ name: label, value }));
          const ofLabels = matchers.filter(({ label }) => labels.some((own) => own.name === label));
          if (!compileMatchers(ofLabels).matchesSeries({ name, labels })) continue;
          const known = reads.get(scheduled) ?? { afterMs, untilMs };
          reads.set(scheduled, {
            // An instant selector depends on the last step before its time.
            afterMs: Math.min(known.afterMs, afterMs, untilMs - scheduled.intervalMs),
            untilMs: Math.max(known.untilMs, untilMs),
          });
        }
      }
    }
    return reads;
  }

  async #gapsIn(
    scheduled: ScheduledRule,
    read: Pick<SelectRequest, "afterMs" | "untilMs" | "signal">,
  ): Promise<Gap[]> {
    const { intervalMs, offsetMs } = scheduled;
    const dueMs = Math.floor(this.#now()) - Math.min(lateIntervals * intervalMs, lateMsMax);
    const untilMs = Math.min(read.untilMs + offsetMs, dueMs);
    // A query about the present gets an old value while the rule is not running.
    const afterMs = Math.min(read.afterMs + offsetMs, untilMs - intervalMs);
    const gaps = await readGaps(this.#store, scheduled, { ...read, afterMs, untilMs });
    return gaps.filter(({ lastMs, nextMs }) => nextMs === undefined || lastMs > read.afterMs + offsetMs);
  }

  /** An import, or a broker of a release that does not store its steps, may have written the series. */
  async #hasSamples({ rule, offsetMs }: ScheduledRule, gap: Gap, signal: AbortSignal): Promise<boolean> {
    const matchers = recordedMatchers(rule, this.#store);
    for (const stepMs of new Set([gap.firstMs, gap.lastMs])) {
      const afterMs = stepMs - offsetMs - 1;
      const request = { matchers, afterMs, untilMs: afterMs + gap.intervalMs, lastOnly: false, signal };
      if (!(await selectsAny(this.#store, request))) return false;
    }
    return true;
  }
}

/** Returns whether a request selects a sample. It stops reading at the first one. */
export async function selectsAny(store: Pick<RuleStore, "select">, request: SelectRequest): Promise<boolean> {
  for await (const batch of store.select(request))
    if (batch.some(({ values, histograms }) => values.length > 0 || histograms?.length)) return true;
  return false;
}
