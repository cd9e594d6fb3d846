import type { Catalogue } from "../catalogue/catalogue.ts";
import { DeletionFilter } from "../deletion/deletion-filter.ts";
import { StoreError } from "../errors.ts";
import type { Fragment } from "../fragment/fragment.ts";
import { hasColumns, lastTimestampOf } from "../fragment/fragment-columns.ts";
import { type Matcher, matcherOfAny } from "../matcher/matcher.ts";
import type { SeriesRun } from "../read/columns.ts";
import { partLabel } from "../sample/histogram-part.ts";
import type { Deletion, HostRuns, SampleSelector, WriteFate } from "../store.ts";
import { TimeBudget } from "../time-budget.ts";
import { KnownValues, runsOf } from "./known-values.ts";
import { compareWithLastValues } from "./last-value-comparison.ts";
import { groupsOf, joinedGroups, type Suspect, type SuspectGroup } from "./suspect-reads.ts";
import { withStoredValues } from "./value-conflict.ts";

/**
 * A store calls this just before it admits a fragment, with a catalogue that has the host and all earlier fragments. If it returns a
 * result, the store must skip the fragment and return that very object for it.
 *
 * @param isIncomplete - whether the store may have values for the fragment's timestamp that the catalogue has not seen
 */
export type WriteScreen = (
  fragment: Fragment,
  catalogue: Catalogue,
  isIncomplete?: boolean,
) => WriteFate | undefined;

type ScreenedWrite = (fragments: readonly Fragment[], screen: WriteScreen) => Promise<readonly WriteFate[]>;

export interface ConflictGuardDeps {
  readonly select: (selector: SampleSelector) => AsyncIterable<HostRuns>;
  readonly now: () => number;
  /** Whether other processes write to the same data, so that the catalogue may lack the last values. */
  readonly isShared?: boolean;
}

const retry = (reason: string): WriteFate => ({ status: "retry", reason, retryDelayMs: 1_000 });
const mustCompare = retry("the samples have yet to be compared with the stored ones");
const mayCompare = { ...mustCompare };
const deleting = retry("samples were deleted during the write");

/** The share of the time that reads for fragments with the check `bounded` may take. */
const readLimits = { share: 0.02, burstMs: 1_000, taskMsMin: 0.1 } as const;
/** The reads of a shared store mostly wait for its servers, so this many run at once. */
const sharedReadsMax = 32;
/** After a conflict, all fragments are compared for this long, because its sender probably has more. */
const strictMs = 600_000;
/** The most labels, and values of each, by which a read is narrowed. */
const narrowingMax = { labels: 8, values: 1_000 } as const;

/**
 * Keeps a second, different value for a series and timestamp out of a store; see {@link Fragment.conflictCheck}. A fragment that follows
 * the last values of its series is written at once. Any other is compared with the stored samples after that write, and is then written
 * with the stored values in place of the conflicting ones. Writes that are concurrent may still both succeed (R4).
 */
export class ConflictGuard {
  readonly #deps: ConflictGuardDeps;
  readonly #budget: TimeBudget;
  /** Changes when a delete begins or ends. */
  #deleteSteps = 0;
  readonly #runningDeletes = new Set<DeletionFilter>();
  #lastConflictMs = Number.NEGATIVE_INFINITY;

  constructor(deps: ConflictGuardDeps) {
    this.#deps = deps;
    this.#budget = new TimeBudget(deps.now, readLimits);
  }

  /** Writes fragments with the store's own function, and adds the conflicts to the results. */
  async write(fragments: readonly Fragment[], write: ScreenedWrite): Promise<readonly WriteFate[]> {
    const first = await write(fragments, this.#screen);
    if (!first.includes(mustCompare) && !first.includes(mayCompare)) return first;
    const fates = [...first];
    const all = fates.flatMap((fate, index): Suspect[] =>
      fate === mustCompare || fate === mayCompare
        ? [{ index, fragment: fragments[index]!, isOptional: fate === mayCompare, conflicts: [] }]
        : [],
    );
    const deleteSteps = this.#deleteSteps;
    const compare = async (read: readonly SuspectGroup[]): Promise<void> => {
      try {
        if (!this.#isStrict && read.every(isOptional)) await this.#budget.run(() => this.#compare(read));
        else await this.#compare(read);
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        // The other hosts may be on servers that respond.
        for (const { index } of read.flatMap(({ suspects }) => suspects)) fates[index] = retry(error.message);
      }
    };
    const groups = [...groupsOf(all)];
    const reads = this.#deps.isShared
      ? groups.map((group) => [group])
      : [...Map.groupBy(groups, isOptional).values()].flatMap((alike) => [...joinedGroups(alike)]);
    const atOnce = this.#deps.isShared ? sharedReadsMax : 1;
    for (let begin = 0; begin < reads.length; begin += atOnce)
      await Promise.all(reads.slice(begin, begin + atOnce).map(compare));
    const suspects = all.filter(({ index }) => fates[index] === first[index]);
    const given = new Set(suspects.map(({ fragment }) => fragment));
    const second = await write(
      suspects.map(({ fragment, conflicts }) => withStoredValues(fragment, conflicts)),
      // A stored value that is written again would undo its delete (P9).
      (fragment) =>
        given.has(fragment) || (this.#deleteSteps === deleteSteps && !this.#isBeingDeleted(fragment))
          ? undefined
          : deleting,
    );
    for (const [at, { index, conflicts }] of suspects.entries()) {
      const fate = second[at]!;
      fates[index] = fate.status === "stored" && conflicts.length > 0 ? { ...fate, conflicts } : fate;
    }
    return fates;
  }

  /** Runs a delete of the store. */
  async whileDeleting(deletion: Deletion, remove: () => Promise<void>): Promise<void> {
    const filter = new DeletionFilter(deletion);
    this.#deleteSteps++;
    this.#runningDeletes.add(filter);
    try {
      await remove();
    } finally {
      this.#deleteSteps++;
      this.#runningDeletes.delete(filter);
    }
  }

  #isBeingDeleted(fragment: Fragment): boolean {
    return [...this.#runningDeletes].some((filter) =>
      runsOf(fragment).some(({ series }) => filter.matches(fragment.hostId, series)),
    );
  }

  get #isStrict(): boolean {
    return Math.abs(this.#deps.now() - this.#lastConflictMs) < strictMs;
  }

  readonly #screen: WriteScreen = (fragment, catalogue, isIncomplete = false) => {
    const { conflictCheck, hostId, timestampMs } = fragment;
    if (conflictCheck === undefined) return undefined;
    if (conflictCheck === "always") {
      if (this.#deps.isShared) return mustCompare;
      // The last values do not show everything: a series has one for each kind and set of flags.
      if (!hasColumns(fragment))
        return timestampMs <= (catalogue.host(hostId)?.lastSeenMs ?? -1) ? mustCompare : undefined;
    }
    const comparison = compareWithLastValues(catalogue, fragment);
    if (comparison === "newer" && !isIncomplete) return undefined;
    if (comparison === "differs" || conflictCheck === "always" || this.#isStrict) return mustCompare;
    return this.#budget.hasTime ? mayCompare : undefined;
  };

  /** Finds the conflicts of some hosts' fragments, with the stored samples and with each other. @param groups - in order of time */
  async #compare(groups: readonly SuspectGroup[]): Promise<void> {
    const suspects = groups.flatMap((group) => group.suspects).sort((a, b) => a.index - b.index);
    const sent = suspects.map(({ fragment }) => runsOf(fragment));
    const knownOf = new Map(groups.map(({ hostId }) => [hostId, new KnownValues(hostId)]));
    const range = { startMs: groups[0]!.startMs, endMs: Math.max(...groups.map(({ endMs }) => endMs)) };
    const selector = { hostIds: [...knownOf.keys()].sort(), matchers: matchersOf(sent.flat()), range };
    for await (const { hostId, runs } of this.#deps.select(selector))
      knownOf
        .get(hostId)
        ?.add(
          runs.map((run) => ({ ...run, timestampsMs: run.timestampsMs.slice(), values: run.values.slice() })),
        );
    const overlapping = new Set(groups.flatMap((group) => [...overlappingIn(group.suspects)]));
    for (const [at, suspect] of suspects.entries()) {
      const known = knownOf.get(suspect.fragment.hostId)!;
      const conflicts = known.conflictsOf(sent[at]!);
      suspect.conflicts = conflicts;
      if (conflicts.length > 0) this.#lastConflictMs = this.#deps.now();
      if (!overlapping.has(suspect)) continue;
      known.add(conflicts.length === 0 ? sent[at]! : runsOf(withStoredValues(suspect.fragment, conflicts)));
    }
  }
}

function isOptional({ suspects }: SuspectGroup): boolean {
  return suspects.every((suspect) => suspect.isOptional);
}

/** Returns the fragments that share some of their time with another one, given fragments in order of time. */
function overlappingIn(group: readonly Suspect[]): Set<Suspect> {
  const overlapping = new Set<Suspect>();
  let longest = group[0]!;
  for (const suspect of group.slice(1)) {
    const endMs = lastTimestampOf(longest.fragment);
    if (suspect.fragment.timestampMs <= endMs) overlapping.add(longest).add(suspect);
    if (lastTimestampOf(suspect.fragment) > endMs) longest = suspect;
  }
  return overlapping;
}

/** Returns matchers that select these series, and few others. */
function matchersOf(runs: readonly SeriesRun[]): Matcher[] {
  const labels = runs[0]!.series.labels
    .map(({ name }) => name)
    .filter((name) => name !== "instance" && name !== partLabel)
    .slice(0, narrowingMax.labels);
  return ["__name__", ...labels].flatMap((label) => {
    const values = new Set<string>();
    for (const { series } of runs)
      values.add(
        label === "__name__" ? series.name : (series.labels.find(({ name }) => name === label)?.value ?? ""),
      );
    const isShort = values.size <= narrowingMax.values && [...values].every(({ length }) => length <= 512);
    return isShort ? [matcherOfAny(label, [...values])] : [];
  });
}
