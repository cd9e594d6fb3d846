import { backoffMs } from "@mon/base/internal";

/** Why a member that responds does not do its work. If several causes apply, the first is reported. */
export const impairmentCauses = [
  "disk_hung",
  "disk_failed",
  "certificate_expired",
  "cpu_starved",
  "disk_slow",
  "one_way_link",
  "slow_responses",
] as const;

export type Impairment = (typeof impairmentCauses)[number];

/** The strength of the evidence for each cause, as a multiple of its threshold. An absent cause counts as 0. */
export type Symptoms = Readonly<Partial<Record<Impairment, number>>>;

/** What one broker knows about a member, which may be itself. */
export interface MemberEvidence {
  readonly nodeId: string;
  readonly isHeard: boolean;
  readonly symptoms: Symptoms;
}

/** A member with one of these causes stores nothing, so it is not compared with the others. */
const absoluteCauses: readonly Impairment[] = ["disk_hung", "disk_failed"];
/** These symptoms may vanish merely because the member gets no work, so it returns later. */
const loadCauses: readonly Impairment[] = ["cpu_starved", "slow_responses"];
/** A symptom counts only if it is this many times as strong as on a majority of the members. */
const outlierFactor = 4;
/** The symptoms of an impaired member must fall below this share of their threshold. */
const recoveryLevel = 0.5;
/** How long a symptom must last. */
const confirmMs = 2_000;
/** How long a member must be free of symptoms. The time doubles with each relapse. */
const holdMs = { first: 10_000, firstAfterLoad: 30_000, max: 600_000 } as const;
const relapseMemoryMs = 1_800_000;

interface Verdict {
  cause: Impairment | undefined;
  /** Since when the member has been an outlier without a gap, and when it was one last while it was impaired. */
  outlierSinceMs: number | undefined;
  confirmedMs: number;
  relapses: number;
}

/**
 * Decides which of the other members are impaired. It does no I/O.
 *
 * A member is impaired only while a majority of the members responds, is not impaired, and does much better. Overload affects most
 * members, so it excludes none, and an exclusion ends if it overloads the remaining members.
 */
export class Impairments {
  readonly #nodeId: string;
  readonly #verdicts = new Map<string, Verdict>();

  constructor(nodeId: string) {
    this.#nodeId = nodeId;
  }

  of(nodeId: string): Impairment | undefined {
    return this.#verdicts.get(nodeId)?.cause;
  }

  /** Drops the verdict about a member that has restarted or left. */
  forget(nodeId: string): void {
    this.#verdicts.delete(nodeId);
  }

  /** Updates the verdicts. O(members) while all are healthy. @param members - all of them, including this broker */
  judge(members: readonly MemberEvidence[], nowMs: number): void {
    for (const member of members) {
      if (member.nodeId === this.#nodeId) continue;
      const cause = this.#causeOf(member, members);
      if (cause === undefined) this.#recover(member, members, nowMs);
      else this.#confirm(member.nodeId, cause, nowMs);
    }
  }

  #causeOf(member: MemberEvidence, members: readonly MemberEvidence[]): Impairment | undefined {
    const current = this.of(member.nodeId);
    return impairmentCauses.find((cause) => {
      const level = member.symptoms[cause] ?? 0;
      if (level < (cause === current ? recoveryLevel : 1)) return false;
      return absoluteCauses.includes(cause) || this.#hasMajority(members, cause, level / outlierFactor);
    });
  }

  /** Whether a majority works, and has at most this level of a symptom. */
  #hasMajority(members: readonly MemberEvidence[], cause: Impairment, levelMax: number): boolean {
    // Writes fail while a slow disk is in use, which is worse than the late responses of busy members.
    const tolerated = cause === "disk_slow" ? [cause, "slow_responses"] : [cause];
    const better = members.filter(
      ({ nodeId, isHeard, symptoms }) =>
        isHeard &&
        this.of(nodeId) === undefined &&
        (symptoms[cause] ?? 0) <= levelMax &&
        impairmentCauses.every((other) => tolerated.includes(other) || (symptoms[other] ?? 0) < 1),
    );
    return 2 * better.length > members.length;
  }

  #confirm(nodeId: string, cause: Impairment, nowMs: number): void {
    const verdict = this.#verdicts.get(nodeId) ?? {
      cause: undefined,
      outlierSinceMs: undefined,
      confirmedMs: Number.NEGATIVE_INFINITY,
      relapses: 0,
    };
    this.#verdicts.set(nodeId, verdict);
    verdict.outlierSinceMs ??= nowMs;
    if (verdict.cause === undefined) {
      if (nowMs - verdict.outlierSinceMs < confirmMs) return;
      verdict.relapses = nowMs - verdict.confirmedMs < relapseMemoryMs ? verdict.relapses + 1 : 0;
    }
    verdict.cause = cause;
    verdict.confirmedMs = nowMs;
  }

  #recover({ nodeId }: MemberEvidence, members: readonly MemberEvidence[], nowMs: number): void {
    const verdict = this.#verdicts.get(nodeId);
    if (verdict === undefined) return;
    verdict.outlierSinceMs = undefined;
    const { cause, confirmedMs, relapses } = verdict;
    if (cause === undefined) return;
    const firstMs = loadCauses.includes(cause) ? holdMs.firstAfterLoad : holdMs.first;
    // The short wait keeps one late heartbeat of a healthy member from ending the exclusion.
    const waitMs = this.#hasMajority(members, cause, recoveryLevel)
      ? backoffMs(relapses, firstMs, holdMs.max)
      : confirmMs;
    if (nowMs - confirmedMs >= waitMs) verdict.cause = undefined;
  }
}
