/**
 * A group's labels do not always identify a pair. An exporter's own `cluster` label replaces the external one, so the series of two
 * pairs can meet in one group, and so can two shards. A request does not tell where a label comes from.
 *
 * Therefore a target that the group's elected replica does not send gets an election of its own, which is recorded like that of any
 * group. It ends when the group's replica sends the target again.
 *
 * Two pairs may also send different series of one target. The extra series, which the target's elected replica does not send, form
 * part 2 of the target. A part is elected and checked like a target, so the series of a third pair move on to part 3.
 */
import {
  type AskBrokers,
  DuplicateCheck,
  type DuplicateCheckDeps,
  type TargetQuestion,
} from "./duplicate-check.ts";
import type { Admission, HaTracker, ReplicaWrite } from "./ha-tracker.ts";
import type { StoredTarget } from "./target-evidence.ts";
import { electionLimits, noReplica, type Term } from "./terms.ts";

/** The part of a {@link ReplicaWrite} that comes from one target. */
export interface TargetWrite extends ReplicaWrite {
  /** Its labels, such as `{job="db",instance="db-1:80"}`. */
  readonly target: string;
  /** The hashes of its series, without the replica label. */
  readonly series: readonly number[];
  /** Whether the target's `up` is kept, if the request has it only in another group. That group is likely the sender's. */
  readonly isUpKept?: boolean | undefined;
}

/** A target of which samples were discarded that were no duplicates. */
interface TargetLoss {
  /** The labels of the group and of the target. */
  readonly target: string;
  /** Whether the loss has ended, because the discarded series have their own election now. */
  readonly isElected: boolean;
}

/** Targets get elections only below this number of groups, so that there is always room for pairs. */
const groupsMax = electionLimits.groups / 2;
/** Applies until a scrape interval is known. With a longer one, series would be stale between scrapes. */
const assumedIntervalMs = 300_000;
const partsMax = 32;
const partSuffix = / part (\d+)$/;
const lossesMax = 1_000;
const listedMs = 600_000;

/** Decides for each target whether its group's election applies. */
export class TargetElections {
  readonly #tracker: HaTracker;
  readonly #deps: DuplicateCheckDeps;
  readonly #check: DuplicateCheck;
  /** By target, the monotonic time of the last loss. */
  readonly #losses = new Map<string, number>();
  /** How many more elections may begin. It is counted at most once between two checks. */
  #room: number | undefined;

  constructor(tracker: HaTracker, deps: DuplicateCheckDeps) {
    this.#tracker = tracker;
    this.#deps = deps;
    this.#check = new DuplicateCheck(deps);
  }

  /** @returns undefined if the sender must retry */
  admit(sent: TargetWrite, ofGroup: Admission): Admission | undefined {
    const target = `${sent.group} ${sent.target}`.slice(0, electionLimits.groupLength);
    if (sent.oldestMs > sent.newestMs) return this.#admitPart(target, sent, ofGroup);
    const write = { ...sent, newestMs: Math.min(sent.newestMs, this.#deps.now()) };
    write.oldestMs = Math.min(write.oldestMs, write.newestMs);
    if (ofGroup.keeps(write.newestMs)) this.#endElection(target, write);
    else this.#beginElection(target, write);
    return this.#admitPart(target, write, ofGroup);
  }

  respond(question: TargetQuestion): StoredTarget {
    return this.#check.respond(question);
  }

  /** Looks for discarded samples that are no duplicates. It should be called each second, and calls must not overlap. */
  async check(ask: AskBrokers): Promise<void> {
    this.#room = undefined;
    const checked = await this.#check.run(ask);
    this.#expireLosses();
    for (const target of checked) {
      const { isUnstored, series, storedMs, discardedAtMs } = this.#check.evidenceOf(target)!;
      // A target that was stored before, and is about to get an election, has only the gap of a failover.
      const isLost =
        (isUnstored && (storedMs === 0 || !this.#hasRoom())) || series.hasNewLoss || this.#lacksPart(target);
      if (isLost && (this.#losses.size < lossesMax || this.#losses.has(target)))
        this.#losses.set(target, discardedAtMs);
    }
  }

  /** Returns the losses of the last ten minutes, except those of targets that have proved to be duplicates since. */
  losses(): TargetLoss[] {
    this.#expireLosses();
    return Array.from(this.#losses.keys(), (target) => ({
      target,
      isElected: this.#hasExtra(target) ? !this.#lacksPart(target) : this.#hasElection(target),
    }));
  }

  #expireLosses(): void {
    const oldestAtMs = this.#deps.monotonicNow() - listedMs;
    for (const [target, atMs] of this.#losses) {
      const { isUnstored } = this.#check.evidenceOf(target) ?? {};
      if (atMs < oldestAtMs || !(isUnstored || this.#hasExtra(target) || this.#hasElection(target)))
        this.#losses.delete(target);
    }
  }

  /** Applies the election of a target or of a part, and passes its extra series on to the next part. */
  #admitPart(target: string, write: TargetWrite, inherited: Admission): Admission | undefined {
    const admission = this.#admission(target, write, inherited);
    if (admission === undefined) return undefined;
    const hasSamples = write.oldestMs <= write.newestMs;
    if (hasSamples && admission.keeps(write.newestMs))
      return {
        keeps: admission.keeps,
        stored: () => {
          admission.stored();
          this.#check.stored(target, write.newestMs, write.series);
        },
      };
    if (hasSamples) this.#check.discarded(target, write.newestMs, write.series);
    return this.#hasExtra(target) ? this.#admitExtra(target, write, admission) : admission;
  }

  #admitExtra(target: string, write: TargetWrite, ofTarget: Admission): Admission | undefined {
    const { extra } = this.#check.evidenceOf(target)!.series;
    const series = write.series.filter((hash) => extra.has(hash));
    const part = nextPart(target);
    if (part === undefined || series.length === 0) return ofTarget;
    if (!this.#hasElection(part)) {
      if (write.oldestMs > write.newestMs || !this.#hasRoom()) return ofTarget;
      this.#room!--;
      this.#tracker.begin({ group: part, replica: write.replica }, write.oldestMs);
    }
    const ofPart = this.#admitPart(part, { ...write, series, isUpKept: undefined }, ofTarget);
    if (ofPart === undefined) return undefined;
    return {
      keeps: ofTarget.keeps,
      ofSeries: (hash) => (extra.has(hash) ? (ofPart.ofSeries?.(hash) ?? ofPart) : ofTarget),
      stored() {
        ofTarget.stored();
        ofPart.stored();
      },
    };
  }

  #hasExtra(target: string): boolean {
    return (this.#check.evidenceOf(target)?.series.extra.size ?? 0) > 0;
  }

  /** Whether a limit leaves the extra series of a target without an election. */
  #lacksPart(target: string): boolean {
    if (!this.#hasExtra(target)) return false;
    const part = nextPart(target);
    return part === undefined || !(this.#hasElection(part) || this.#hasRoom());
  }

  #admission(target: string, write: TargetWrite, ofGroup: Admission): Admission | undefined {
    let terms = this.#tracker.termsOf(target);
    if (terms.length === 0) return { keeps: ofGroup.keeps, stored() {} };
    // Only the samples since the start of the running election take part in it.
    const startMs = terms[terms.findLastIndex(({ replica }) => replica === noReplica) + 1]?.fromMs;
    const takesPart = startMs !== undefined && this.#mayBeElected(target, terms.at(-1)!, write);
    const oldestMs = takesPart ? Math.max(write.oldestMs, startMs) : Number.POSITIVE_INFINITY;
    const own = this.#tracker.admit({ ...write, group: target, oldestMs });
    if (own === undefined) return undefined;
    terms = this.#tracker.termsOf(target);
    return {
      keeps: (timestampMs) =>
        (replicaAt(terms, timestampMs) === noReplica ? ofGroup : own).keeps(timestampMs),
      stored: own.stored,
    };
  }

  /** A single target is silent between its scrapes, so its failover takes one scrape interval longer than that of a group. */
  #mayBeElected(target: string, last: Term, { replica, newestMs, isUpKept }: TargetWrite): boolean {
    if (replica === last.replica || isUpKept) return true;
    const intervalMs = this.#check.evidenceOf(target)?.intervalMs || assumedIntervalMs;
    return newestMs - last.newestMs >= intervalMs + this.#deps.failoverTimeoutMs();
  }

  #beginElection(target: string, { replica, oldestMs, newestMs, isUpKept }: TargetWrite): void {
    const { isUnstored = false, storedMs = 0 } = this.#check.evidenceOf(target) ?? {};
    const last = this.#tracker.termsOf(target).at(-1);
    // A kept `up` saves the wait for the check. It counts only once, because another broker may be storing the target after all.
    const followsUp = isUpKept && last === undefined && newestMs - storedMs > this.#deps.failoverTimeoutMs();
    if (!(isUnstored || followsUp) || this.#hasElection(target) || !this.#hasRoom()) return;
    const fromMs = Math.max(oldestMs, storedMs + 1, (last?.newestMs ?? 0) + 1);
    if (fromMs > newestMs) return;
    this.#room!--;
    this.#tracker.begin({ group: target, replica }, fromMs);
  }

  #endElection(target: string, { oldestMs, newestMs, isUpKept }: TargetWrite): void {
    const last = this.#tracker.termsOf(target).at(-1);
    if (last === undefined || last.replica === noReplica || isUpKept === false) return;
    const timeoutMs = this.#deps.failoverTimeoutMs();
    if (newestMs < Math.max(last.fromMs, last.newestMs - timeoutMs)) return;
    // A replica that is still writing may have sent newer samples to another broker.
    const fromMs =
      newestMs - last.newestMs > timeoutMs
        ? Math.max(oldestMs, last.newestMs + 1)
        : Math.max(this.#deps.now(), last.newestMs) + 1;
    this.#tracker.begin({ group: target, replica: noReplica }, fromMs);
  }

  #hasElection(target: string): boolean {
    return replicaAt(this.#tracker.termsOf(target), Number.POSITIVE_INFINITY) !== noReplica;
  }

  #hasRoom(): boolean {
    this.#room ??= groupsMax - this.#tracker.activeGroups().length;
    return this.#room > 0;
  }
}

/** Names the election for the extra series of a target or of a part. @returns undefined beyond the limits */
function nextPart(target: string): string | undefined {
  const number = Number(partSuffix.exec(target)?.[1] ?? 1) + 1;
  const part = `${target.replace(partSuffix, "")} part ${number}`;
  return number <= partsMax && part.length <= electionLimits.groupLength ? part : undefined;
}

/** Unlike that of a group, the first term of a target does not cover earlier timestamps. */
function replicaAt(terms: readonly Term[], timestampMs: number): string {
  return terms.findLast(({ fromMs }) => fromMs <= timestampMs)?.replica ?? noReplica;
}
