import { isDeepStrictEqual } from "node:util";
import * as z from "zod";
import { hasSelectors, longestOf, type RetentionPolicy, shorteningsOf } from "./policy.ts";
import { selectorProblemOf } from "./selector.ts";

/** An earlier policy that stays in force until the end of its grace period. Times are milliseconds since the Unix epoch. */
export interface Hold {
  readonly policy: RetentionPolicy;
  readonly sinceMs: number;
  readonly untilMs: number;
  /** Whether the policy was derived from the age of the data, because the store had no record. */
  readonly isInferred: boolean;
}

/** The configured retention and grace period. */
export interface RetentionSettings {
  readonly policy: RetentionPolicy;
  readonly graceMs: number;
}

/** What one broker records of its retention: the settings that it ran with last, and the earlier policies that are still in force. */
export interface RetentionRecord extends RetentionSettings {
  /** Sorted by their end. */
  readonly holds: readonly Hold[];
  /** An operator has ended all holds that began up to this time, on all brokers. It is 0 if that never happened. */
  readonly appliedAtMs: number;
  readonly updatedAtMs: number;
}

/** Identifies what a broker has missed while it was down. */
export interface Downtime {
  /** The `appliedAtMs` of the record that the broker started with. */
  readonly appliedAtMs: number;
  /** When the broker had caught up with the configuration. It is infinite until then. */
  readonly endMs: number;
}

/** What a broker's next record follows from. */
export interface RecordInputs {
  readonly settings: RetentionSettings;
  /** Undefined for a broker that is new to its store. */
  readonly own: RetentionRecord | undefined;
  readonly others: readonly RetentionRecord[];
  /** A policy that keeps the data of a store without a record; undefined when the settings keep it. */
  readonly inferred: RetentionPolicy | undefined;
  readonly downtime?: Downtime | undefined;
  readonly nowMs: number;
  /** False while the clock or the configuration is in doubt: then no grace period ends. */
  readonly mayExpire: boolean;
}

/** How often a running broker renews its record, which distinguishes it from a broker that is gone. */
export const renewalMs = 3_600_000;
/** More holds than this are merged into one. */
const holdsMax = 8;

/**
 * Computes a broker's record. A policy that the settings shorten becomes a hold, and a hold that they no longer shorten is dropped. A
 * broker without a record continues from the records of the others, since it receives or shares their data.
 *
 * @returns `own` itself when nothing has changed
 */
export function nextRecord(inputs: RecordInputs): RetentionRecord {
  const { settings, own, others, inferred, nowMs, mayExpire } = inputs;
  const appliedAtMs = Math.max(own?.appliedAtMs ?? 0, ...others.map((other) => other.appliedAtMs));
  const earlier = own === undefined ? others.filter(({ updatedAtMs }) => updatedAtMs > appliedAtMs) : [own];
  // The clock of the broker that set `appliedAtMs` may be ahead of this one.
  const sinceMs = Math.max(nowMs, appliedAtMs + 1);
  const holds = [
    // The earlier grace period counts too: the mistake that shortened the retention may have shortened it as well.
    ...earlier.flatMap(({ holds, policy, graceMs }) => [
      ...holds,
      { policy, sinceMs, untilMs: nowMs + graceMs, isInferred: false },
    ]),
    ...(inferred === undefined ? [] : [{ policy: inferred, sinceMs, untilMs: nowMs, isInferred: true }]),
  ]
    .map((hold) => ({ ...hold, untilMs: Math.max(hold.untilMs, hold.sinceMs + settings.graceMs) }))
    .filter((hold) => settings.graceMs > 0 && hold.sinceMs > appliedAtMs)
    .filter((hold) => !wasAppliedInDowntime(hold, inputs))
    .filter((hold) => (hold.untilMs > nowMs || !mayExpire) && isShorter(settings.policy, hold.policy));
  const next = { ...settings, holds: reduced(holds), appliedAtMs, updatedAtMs: own?.updatedAtMs ?? 0 };
  const isCurrent = next.updatedAtMs > appliedAtMs && Math.abs(nowMs - next.updatedAtMs) < renewalMs;
  return own !== undefined && isCurrent && isDeepStrictEqual(next, own)
    ? own
    : { ...next, updatedAtMs: sinceMs };
}

/**
 * Whether a hold is for a change that the broker has missed, and that an operator has since applied on the other brokers. They have deleted
 * their part of the data, so the hold would only bring back incomplete series.
 */
function wasAppliedInDowntime(
  { sinceMs }: Hold,
  { settings, others, downtime, mayExpire }: RecordInputs,
): boolean {
  if (!mayExpire || downtime === undefined || sinceMs > downtime.endMs) return false;
  return others.some(
    ({ appliedAtMs, holds, policy }) =>
      appliedAtMs > downtime.appliedAtMs && holds.length === 0 && !isShorter(settings.policy, policy),
  );
}

function isShorter(policy: RetentionPolicy, earlier: RetentionPolicy): boolean {
  return shorteningsOf(earlier, policy, 1).length > 0;
}

/** Sorts holds by their end, and leaves out those that a later one covers. */
function reduced(holds: readonly Hold[]): Hold[] {
  const sorted = holds.toSorted((a, b) => a.untilMs - b.untilMs);
  const needed = sorted.filter((hold, index) =>
    sorted.slice(index + 1).every((later) => isShorter(later.policy, hold.policy)),
  );
  if (needed.length <= holdsMax) return needed;
  const policy = longestOf(needed.map((hold) => hold.policy));
  const sinceMs = Math.max(...needed.map((hold) => hold.sinceMs));
  return [{ policy, sinceMs, untilMs: needed.at(-1)!.untilMs, isInferred: true }];
}

const milliseconds = z.number().int().nonnegative();
const policySchema = z.object({
  retentionMs: milliseconds,
  hostRetentionMs: milliseconds,
  rules: z.array(
    z
      .object({
        hosts: z.string(),
        match: z.string().optional(),
        retentionMs: milliseconds,
        hostRetentionMs: milliseconds.optional(),
      })
      .refine((rule) => selectorProblemOf(rule) === undefined),
  ),
});
const recordSchema = z.object({
  version: z.literal([1, 2]),
  policy: policySchema,
  graceMs: milliseconds,
  holds: z.array(
    z.object({ policy: policySchema, sinceMs: milliseconds, untilMs: milliseconds, isInferred: z.boolean() }),
  ),
  appliedAtMs: milliseconds,
  updatedAtMs: milliseconds,
});

/** Encodes a record as it is stored and sent. */
export function encodeRecord(record: RetentionRecord): string {
  // Earlier releases would ignore `match` and apply such a rule to all series, so they must not read the record.
  const version = [record, ...record.holds].some(({ policy }) => hasSelectors(policy)) ? 2 : 1;
  return JSON.stringify({ version, ...record });
}

/** @returns undefined for text that is not a record; the broker then proceeds as for a store without one */
export function decodeRecord(text: string): RetentionRecord | undefined {
  try {
    const { version: _, ...record } = recordSchema.parse(JSON.parse(text));
    return record;
  } catch {
    return undefined;
  }
}
