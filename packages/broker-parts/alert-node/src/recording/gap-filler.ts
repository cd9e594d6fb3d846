import type { GroupEvaluator, RuleStore } from "@mon/alerts";
import { PastRecording } from "@mon/alerts/internal";
import type { GapFinder } from "./gap-finder.ts";
import { surveyInput } from "./input-survey.ts";
import { type Gap, readGaps, type ScheduledRule, scheduledRules, stepSample } from "./recorded-steps.ts";

/** The dependencies of a {@link GapFiller}. */
export interface GapFillerDeps {
  readonly store: RuleStore;
  readonly finder: Pick<GapFinder, "readsGap">;
  /** Returns the groups that this broker evaluates, except those that are held or late. */
  readonly groups: () => readonly GroupEvaluator[];
  /** How often {@link GapFiller.fill} is called. */
  readonly everyMs: () => number;
  readonly monotonicNow: () => number;
}

/** What is known about a rule since this broker took its group. */
interface Progress {
  scheduled: ScheduledRule;
  /** The last step that was recorded on time. */
  recordedMs: number;
  /** When to look for gaps; undefined if there are none. */
  dueMs: number | undefined;
  /** When the search for the current gaps began. */
  sinceMs: number;
  /** How often the gaps could not be filled. */
  failures?: number;
  /** The input of the gaps, when it was last counted. */
  input?: { readonly range: Span; readonly samples: number; readonly isComplete: boolean } | undefined;
}

interface Span {
  readonly startMs: number;
  readonly endMs: number;
}

/** Steps are recorded afterwards until they are this old, or this many intervals if that is longer. */
const ageMax = { ms: 3_600_000, intervals: 6 } as const;
/** The input is complete when it has not grown for this many periods of `everyMs`. */
const settlePeriods = 2;
/** A series that has stopped in a gap is awaited for this long. Then it counts as ended. */
const silenceMsMax = 600_000;
/** Steps that had no data, or that failed, are tried again after a time that doubles up to this many periods. */
const retryPeriodsMax = 40;
/** The share of the time that past steps may take. */
const timeShare = 0.25;

/**
 * Stores which steps the recording rules have recorded, and records the missed ones afterwards. The stored steps let any broker
 * continue. Alerting rules are never evaluated for past steps.
 */
export class GapFiller {
  readonly #deps: GapFillerDeps;
  readonly #progress = new WeakMap<GroupEvaluator, Map<string, Progress>>();

  constructor(deps: GapFillerDeps) {
    this.#deps = deps;
  }

  /** Call this after each evaluation of a group. It never rejects: a step that cannot be stored is treated as missed. */
  async noteEvaluation(group: GroupEvaluator, intervalMs: number, atMs: number): Promise<void> {
    const complete = group.rules.filter(
      ({ health, isPartial, evaluatedAtMs }) => health === "ok" && !isPartial && evaluatedAtMs === atMs,
    );
    const recorded = scheduledRules(group.group, intervalMs).filter(({ rule }) =>
      complete.some((status) => status.rule === rule),
    );
    if (recorded.length === 0) return;
    try {
      await this.#deps.store.write(recorded.map(stepSample), atMs);
    } catch {
      return;
    }
    const ofGroup = this.#progress.get(group) ?? new Map<string, Progress>();
    this.#progress.set(group, ofGroup);
    for (const scheduled of recorded) {
      const known = ofGroup.get(scheduled.steps.key);
      if (
        known !== undefined &&
        Math.floor(atMs / intervalMs) - Math.floor(known.recordedMs / intervalMs) <= 1
      )
        Object.assign(known, { scheduled, recordedMs: atMs });
      else ofGroup.set(scheduled.steps.key, { scheduled, recordedMs: atMs, dueMs: atMs, sinceMs: atMs });
    }
  }

  /** Records missed steps for a limited time. It reads nothing unless a step was missed or a group is new here. @throws the first error */
  async fill(nowMs: number): Promise<void> {
    const { groups, everyMs, monotonicNow } = this.#deps;
    const endMs = monotonicNow() + timeShare * everyMs();
    const due = groups()
      .flatMap((group) =>
        Array.from(this.#progress.get(group)?.values() ?? [], (progress) => ({ group, progress })),
      )
      .filter(({ progress: { dueMs } }) => dueMs !== undefined && dueMs <= nowMs)
      .sort((a, b) => a.progress.dueMs! - b.progress.dueMs!);
    for (const { group, progress } of due) {
      const isOwn = (): boolean => groups().includes(group);
      const hasTime = (): boolean => monotonicNow() < endMs;
      if (!hasTime()) return;
      try {
        const periods = await this.#fillRule(progress, nowMs, { isOwn, hasTime });
        progress.dueMs = periods === undefined ? undefined : nowMs + periods * everyMs();
      } catch (error) {
        Object.assign(progress, { dueMs: nowMs + backOff(progress) * everyMs(), input: undefined });
        throw error;
      }
    }
  }

  /** @returns after how many periods to continue; undefined if the rule has no gaps left */
  async #fillRule(progress: Progress, nowMs: number, turn: Turn): Promise<number | undefined> {
    const { scheduled } = progress;
    const afterMs = nowMs - Math.max(ageMax.ms, ageMax.intervals * scheduled.intervalMs);
    const untilMs = progress.input?.range.endMs ?? progress.recordedMs;
    const gaps = await readGaps(this.#deps.store, scheduled, { afterMs, untilMs });
    if (gaps.length === 0) return undefined;
    const span = progress.input?.range ?? { startMs: gaps[0]!.firstMs, endMs: gaps.at(-1)!.lastMs };
    if (!progress.input?.isComplete) await this.#checkInput(progress, span, nowMs);
    if (!progress.input?.isComplete) return settlePeriods;
    let isFilled = true;
    for (const gap of gaps) {
      const outcome = await this.#fillGap(
        scheduled,
        gap,
        { afterMs, hasInput: progress.input.samples > 0 },
        turn,
      );
      if (outcome === "interrupted") return 0;
      isFilled &&= outcome === "filled";
    }
    progress.input = undefined;
    return isFilled ? undefined : backOff(progress);
  }

  async #checkInput(progress: Progress, range: Span, nowMs: number): Promise<void> {
    const { rule, intervalMs, offsetMs } = progress.scheduled;
    const steps = { startMs: range.startMs - offsetMs, endMs: range.endMs - offsetMs, stepMs: intervalMs };
    const { samples, hasSilentSeries } = await surveyInput(this.#deps.store, rule.query, steps);
    const isAwaited = hasSilentSeries && nowMs - progress.sinceMs < silenceMsMax;
    progress.input = { range, samples, isComplete: samples === progress.input?.samples && !isAwaited };
  }

  async #fillGap(
    scheduled: ScheduledRule,
    { firstMs, lastMs, intervalMs, previousMs, nextMs }: Gap,
    { afterMs, hasInput }: { readonly afterMs: number; readonly hasInput: boolean },
    { isOwn, hasTime }: Turn,
  ): Promise<"filled" | "incomplete" | "interrupted"> {
    const { store, finder } = this.#deps;
    const { rule, limit, offsetMs } = scheduled;
    const steps = { startMs: firstMs - offsetMs, endMs: lastMs - offsetMs, stepMs: intervalMs };
    if (await finder.readsGap(rule.query, steps, afterMs)) return "incomplete";
    // Where the series exist around a gap, a step without samples has lost them. Its result is unknown, and not empty.
    let needsData = hasInput;
    for (const atMs of [previousMs, nextMs ?? previousMs])
      needsData ||= (await store.query(rule.query, atMs - offsetMs)).hasData;
    const recording = new PastRecording(rule, limit, store);
    if (firstMs - previousMs <= intervalMs) await recording.continueFrom(previousMs - offsetMs);
    let recorded = 0;
    for (let atMs = firstMs; atMs <= lastMs; atMs += intervalMs) {
      // Each turn records a step, however slow the rule is.
      if (!isOwn() || (recorded > 0 && !hasTime())) return "interrupted";
      if (!(await recording.record(atMs - offsetMs, needsData))) continue;
      if (atMs === lastMs && nextMs !== undefined) await recording.endAt(nextMs - offsetMs);
      await store.write([stepSample({ ...scheduled, intervalMs })], atMs);
      recorded++;
    }
    return recorded > (lastMs - firstMs) / intervalMs ? "filled" : "incomplete";
  }
}

/** Counts a failure, and returns after how many periods to try again. */
function backOff(progress: Progress): number {
  progress.failures = (progress.failures ?? 0) + 1;
  return Math.min(2 ** progress.failures, retryPeriodsMax);
}

/** Says whether the work on a rule may continue. */
interface Turn {
  readonly isOwn: () => boolean;
  readonly hasTime: () => boolean;
}
