import type { CallOptions } from "@mon/raft";
import {
  type Claim,
  electionLimits,
  evictGroup,
  renewed,
  type Term,
  termIndexAt,
  withClaim,
} from "./terms.ts";

/** Where elections are recorded: in the Raft log of a cluster, or in a standalone broker's file. */
export interface ElectionLog {
  /** This broker's copy of each group's terms. */
  readonly state: { readonly groups: ReadonlyMap<string, readonly Term[]> };
  /** Whether the copy is being kept up to date. It is not during a start, or without a leader. */
  readonly isCurrent: boolean;
  /** Resolves when the claims are applied to {@link state}. */
  propose(claims: readonly Claim[], options?: CallOptions): Promise<void>;
}

/** The samples of one replica in one request. */
export interface ReplicaWrite {
  readonly group: string;
  readonly replica: string;
  /** The range of their timestamps, without stale markers. If there are only markers, `oldestMs` is the greater. */
  readonly oldestMs: number;
  readonly newestMs: number;
}

/** For which samples of a {@link ReplicaWrite} its replica is elected. */
export interface Admission {
  keeps(timestampMs: number): boolean;
  /** Renews the replica's terms. It must be called only after a successful write, so that a failing replica is replaced. */
  stored(): void;
}

interface HaTrackerDeps {
  readonly log: ElectionLog;
  /** Whole milliseconds since the Unix epoch. */
  readonly now: () => number;
  readonly failoverTimeoutMs: () => number;
  /** Called when there is a claim to {@link HaTracker.flush}. An urgent one changes what other brokers would decide now. */
  readonly claimed: (isUrgent: boolean) => void;
  readonly failedOver: (event: { group: string; replica: string; previous: string }) => void;
  /** Called for a write that is kept without an election, because of {@link electionLimits}. */
  readonly untracked: () => void;
}

/** A group that has been silent for this long is not listed, and may be evicted for a new one. */
const idleMs = 3_600_000;
/** The elected replica may be behind another by the timeout, and by as much again up to this margin. */
const lagMarginMsMax = 60_000;
const claimsPerCommandMax = 250;
const keepAll: Admission = { keeps: () => true, stored() {} };

/**
 * Elects one replica of each group, as Mimir's HA tracker does. Unlike there, a replica is elected for a range of sample
 * timestamps, so a late sample gets the same decision as a timely one.
 *
 * Every decision is synchronous. It uses the recorded terms together with this broker's claims that are not recorded yet. If
 * claims of two brokers conflict, the first in the log wins.
 */
export class HaTracker {
  readonly #deps: HaTrackerDeps;
  /** The claims that are not in the log yet, by group. */
  readonly #pending = new Map<string, readonly Claim[]>();
  /** By term, since when another replica has had newer samples while the term's `writtenAtMs` has not changed. */
  readonly #challenges = new Map<string, { readonly writtenAtMs: number; readonly sinceMs: number }>();
  /** By group, the newest timestamp of the replicas that are far ahead of the elected one, and since when they have been. */
  readonly #leads = new Map<string, { readonly newestMs: number; readonly sinceMs: number }>();
  /** When this broker began to defer writes because its log is not current. */
  #outdatedSinceMs: number | undefined;
  #isStarting = true;
  #fullAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: HaTrackerDeps) {
    this.#deps = deps;
  }

  /** Returns the terms of the groups that are not idle. */
  activeGroups(): { group: string; terms: readonly Term[] }[] {
    const sinceMs = this.#deps.now() - idleMs;
    return [...new Set([...this.#deps.log.state.groups.keys(), ...this.#pending.keys()])]
      .map((group) => ({ group, terms: this.termsOf(group) }))
      .filter(({ terms }) => terms.at(-1)!.writtenAtMs > sinceMs);
  }

  /** Decides which samples to store. @returns undefined if the sender must retry, because either decision could be wrong */
  admit(sent: ReplicaWrite): Admission | undefined {
    const { group, replica } = sent;
    if (!this.#canTrack(sent)) {
      this.#deps.untracked();
      return keepAll;
    }
    // A timestamp in the future must not extend a term, or no other replica could take over until then.
    const clamp = (timestampMs: number): number => Math.max(0, Math.min(timestampMs, this.#deps.now()));
    const write = { group, replica, oldestMs: clamp(sent.oldestMs), newestMs: clamp(sent.newestMs) };
    const hasSamples = sent.oldestMs <= sent.newestMs;
    if (hasSamples && (this.#awaitsLog(write) || !this.#elect(write))) return undefined;
    const terms = this.termsOf(group);
    if (terms.length === 0) return keepAll;
    return {
      keeps: (timestampMs) => terms[termIndexAt(terms, timestampMs)]!.replica === replica,
      stored: () => {
        if (hasSamples) this.#renew(terms, write);
      },
    };
  }

  /** Proposes the pending claims. Calls must not overlap. @throws the log's error, and then keeps the claims */
  async flush(options?: CallOptions): Promise<void> {
    const { log } = this.#deps;
    this.#followLog();
    const claims = [...this.#pending.values()].flat();
    while (claims.length > 0) {
      const command = claims.splice(0, claimsPerCommandMax);
      await log.propose(command, options);
      for (const claim of command) {
        const rest = this.#pending.get(claim.group)?.filter((other) => other !== claim) ?? [];
        if (rest.length > 0) this.#pending.set(claim.group, rest);
        else this.#pending.delete(claim.group);
      }
    }
  }

  /** Returns a group's terms, including those that are not recorded yet. */
  termsOf(group: string): readonly Term[] {
    return (this.#pending.get(group) ?? []).reduce(withClaim, this.#deps.log.state.groups.get(group) ?? []);
  }

  /** Claims a new term. */
  #begin({ group, replica }: Pick<ReplicaWrite, "group" | "replica">, fromMs: number): void {
    this.#claim({ group, replica, fromMs, newestMs: fromMs, writtenAtMs: this.#deps.now() }, true);
  }

  #canTrack({ group, replica }: ReplicaWrite): boolean {
    if (group.length > electionLimits.groupLength || replica.length > electionLimits.replicaLength)
      return false;
    if (this.#pending.has(group) || this.#deps.log.state.groups.has(group)) return true;
    // Counting the groups is too slow to repeat for each surplus one.
    if (this.#elapsedMs(this.#fullAtMs) < 1_000) return false;
    if (this.activeGroups().length < electionLimits.groups) return true;
    this.#fullAtMs = this.#deps.now();
    return false;
  }

  #followLog(): void {
    if (!this.#deps.log.isCurrent) return;
    this.#isStarting = false;
    this.#outdatedSinceMs = undefined;
  }

  /** Whether to defer a write because this broker, which has just started or was cut off, may have missed a failover. */
  #awaitsLog({ group, oldestMs, newestMs }: ReplicaWrite): boolean {
    const { log, now, failoverTimeoutMs } = this.#deps;
    this.#followLog();
    if (log.isCurrent) return false;
    // No other replica can have taken over within the timeout after a recorded write.
    const recordedMs = log.state.groups.get(group)?.at(-1)?.newestMs ?? 0;
    if (newestMs <= recordedMs + failoverTimeoutMs()) return false;
    if (!this.#isStarting && !this.#isPastTimeout(oldestMs)) return false;
    this.#outdatedSinceMs ??= now();
    return this.#isInGracePeriod(this.#outdatedSinceMs);
  }

  /** Begins the terms to which a write entitles its replica. @returns false if the write must be deferred */
  #elect(write: ReplicaWrite): boolean {
    const { group, replica, oldestMs, newestMs } = write;
    const terms = this.termsOf(group);
    if (terms.length === 0) this.#begin(write, oldestMs);
    const gapMsMin = 2 * this.#deps.failoverTimeoutMs();
    for (const term of overlapping(terms, write)) {
      if (newestMs <= term.newestMs) continue;
      const fromMs = Math.max(oldestMs, term.newestMs + 1);
      if (term.replica === replica) {
        // A replica that resumes after a gap begins a new term, so that the backlog of another can still fill the gap.
        if (fromMs - term.newestMs > gapMsMin) this.#begin(write, fromMs);
        continue;
      }
      const next = terms[terms.indexOf(term) + 1];
      if (next !== undefined && next.fromMs - term.newestMs <= gapMsMin) continue;
      const challengedAtMs = this.#challenge(group, term);
      if (!this.#isPastTimeout(term.writtenAtMs)) {
        if (next === undefined) this.#replaceIfBehind(term, write);
        continue;
      }
      // A backlog suggests that mon was unreachable, so the elected replica may be about to send the same range to another broker.
      if (this.#isPastTimeout(fromMs) && this.#isInGracePeriod(challengedAtMs)) return false;
      this.#begin(write, fromMs);
      if (next === undefined) this.#deps.failedOver({ group, replica, previous: term.replica });
    }
    return true;
  }

  /** Replaces a replica that still writes, but has been far behind another for the timeout. Its backlog still fills its term. */
  #replaceIfBehind(term: Term, write: ReplicaWrite): void {
    const { group, replica, oldestMs, newestMs } = write;
    const timeoutMs = this.#deps.failoverTimeoutMs();
    const aheadMs = term.newestMs + timeoutMs + Math.min(timeoutMs, lagMarginMsMax);
    if (newestMs <= aheadMs) return;
    const lead = this.#leads.get(group);
    if (lead === undefined || lead.newestMs <= aheadMs) {
      if (this.#leads.size > electionLimits.groups) this.#leads.clear();
      this.#leads.set(group, { newestMs, sinceMs: this.#deps.now() });
    } else if (newestMs > lead.newestMs && this.#isPastTimeout(lead.sinceMs)) {
      // The new term must not cover samples that were already discarded.
      this.#begin(write, Math.max(oldestMs, lead.newestMs + 1));
      this.#deps.failedOver({ group, replica, previous: term.replica });
    } else this.#leads.set(group, { ...lead, newestMs: Math.max(lead.newestMs, newestMs) });
  }

  /** Records that another replica has newer samples than a term. @returns when that first happened since the term's last write */
  #challenge(group: string, { fromMs, writtenAtMs }: Term): number {
    const key = `${fromMs}${group}`;
    const known = this.#challenges.get(key);
    if (known?.writtenAtMs === writtenAtMs) return known.sinceMs;
    if (this.#challenges.size > electionLimits.groups * electionLimits.terms) this.#challenges.clear();
    const sinceMs = this.#deps.now();
    this.#challenges.set(key, { writtenAtMs, sinceMs });
    return sinceMs;
  }

  #renew(terms: readonly Term[], write: ReplicaWrite): void {
    const { now, failoverTimeoutMs } = this.#deps;
    for (const term of overlapping(terms, write)) {
      if (term.replica !== write.replica) continue;
      const endMs = terms[terms.indexOf(term) + 1]?.fromMs ?? Number.POSITIVE_INFINITY;
      const newestMs = Math.max(term.newestMs, Math.min(write.newestMs, endMs - 1));
      const isUrgent = this.#elapsedMs(term.writtenAtMs) > failoverTimeoutMs() / 2;
      this.#claim({ ...term, group: write.group, newestMs, writtenAtMs: now() }, isUrgent);
    }
  }

  #claim(claim: Claim, isUrgent: boolean): void {
    const claims = this.#pending.get(claim.group) ?? [];
    const index = claims.findIndex(
      ({ replica, fromMs }) => replica === claim.replica && fromMs === claim.fromMs,
    );
    this.#pending.set(
      claim.group,
      index < 0
        ? [...claims, claim].slice(-electionLimits.terms)
        : claims.with(index, renewed(claims[index]!, claim)),
    );
    evictGroup(this.#pending);
    this.#deps.claimed(isUrgent);
  }

  #isPastTimeout(sinceMs: number): boolean {
    return this.#elapsedMs(sinceMs) >= this.#deps.failoverTimeoutMs();
  }

  /** By default the period is 10 seconds, which is twice Prometheus's longest delay between retries. */
  #isInGracePeriod(sinceMs: number): boolean {
    return this.#elapsedMs(sinceMs) < this.#deps.failoverTimeoutMs() / 3;
  }

  /** The result is absolute, so that a clock that was set back does not suspend failovers. */
  #elapsedMs(sinceMs: number): number {
    return Math.abs(this.#deps.now() - sinceMs);
  }
}

function overlapping(terms: readonly Term[], { oldestMs, newestMs }: ReplicaWrite): readonly Term[] {
  return terms.slice(termIndexAt(terms, oldestMs), termIndexAt(terms, newestMs) + 1);
}
