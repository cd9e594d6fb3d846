import { isDeepStrictEqual } from "node:util";
import { formatDuration, type RetentionRule } from "@mon/config";
import { matchesGlob } from "@mon/intake";
import { SeriesRetention } from "@mon/store/internal";
import { areDisjoint, contains, selectorsOf, type Term, termsOf } from "./selector.ts";

/** The keys that say how long a store keeps data. */
export interface RetentionPolicy {
  readonly retentionMs: number;
  /** 0 for a store that forgets a host together with its data. */
  readonly hostRetentionMs: number;
  /** The first rule that matches a series replaces the values above. */
  readonly rules: readonly RetentionRule[];
}

/** How long a policy keeps any samples of a host at most, in milliseconds. O(rules). */
export function dataRetentionOf(policy: RetentionPolicy, hostId: string): number {
  return policy.rules.length === 0 ? policy.retentionMs : Math.max(...retentionsOf(policy, hostId));
}

/** Lists the retentions that the series of a host can have, in milliseconds. O(rules). */
export function retentionsOf(policy: RetentionPolicy, hostId: string): number[] {
  const found: number[] = [];
  for (const { hosts, match, retentionMs } of policy.rules) {
    if (!matchesGlob(hosts, hostId)) continue;
    found.push(retentionMs);
    if (match === undefined) return found;
  }
  return [...found, policy.retentionMs];
}

/** Whether the series of one host may have different retentions. */
export function hasSelectors({ rules }: Pick<RetentionPolicy, "rules">): boolean {
  return rules.some(({ match }) => match !== undefined);
}

/** Compiles policies into the retention of each series, which is the longest that any of them gives it. */
export function seriesRetentionOf(policies: readonly RetentionPolicy[]): SeriesRetention {
  return new SeriesRetention(
    policies.map(({ retentionMs, rules }) => ({
      retentionMs,
      rules: rules.map((rule) => ({ selectors: selectorsOf(rule), retentionMs: rule.retentionMs })),
    })),
  );
}

/** How long a policy keeps a host known after its newest sample, in milliseconds. O(rules). */
export function hostRetentionOf(policy: RetentionPolicy, hostId: string): number {
  return ruleFor(policy, hostId)?.hostRetentionMs ?? policy.hostRetentionMs;
}

function ruleFor({ rules }: RetentionPolicy, hostId: string): RetentionRule | undefined {
  return rules.find(({ hosts, match }) => match === undefined && matchesGlob(hosts, hostId));
}

/** A policy without rules that keeps every host at least as long as each of the given ones. */
export function longestOf(policies: readonly RetentionPolicy[]): RetentionPolicy {
  const cases = policies.flatMap((policy) => casesOf(policy, "retentionMs"));
  return {
    retentionMs: cases.reduce((longest, each) => Math.max(longest, each.retentionMs), 0),
    hostRetentionMs: cases.reduce((longest, each) => Math.max(longest, each.hostRetentionMs), 0),
    rules: [],
  };
}

/**
 * Describes what `after` keeps for a shorter time than `before`, in at most `limit` phrases. The result is empty only if no series is
 * affected. For patterns that overlap in complicated ways it may name a change that affects none. O(rules²).
 */
export function shorteningsOf(before: RetentionPolicy, after: RetentionPolicy, limit: number): string[] {
  if (isDeepStrictEqual(before, after)) return [];
  const found = new Set<string>();
  for (const name of ["retentionMs", "hostRetentionMs"] as const) {
    const laterCases = casesOf(after, name);
    const earlierKeys = new Set<string>();
    for (const earlier of casesOf(before, name)) {
      for (const later of laterCases) {
        if (isShorter(earlier, later, name) && !earlierKeys.has(later.key) && mayOverlap(earlier, later))
          found.add(phraseOf(earlier, later, name));
        if (found.size >= limit) return [...found];
        // No series of the earlier case reaches the rules after this one.
        if ((later.hosts === earlier.hosts || later.hosts === "*") && contains(later.terms, earlier.terms))
          break;
      }
      earlierKeys.add(earlier.key);
    }
  }
  return [...found];
}

type Setting = "retentionMs" | "hostRetentionMs";

/** A rule, or the values for all other series. */
interface Case {
  /** Describes what the case matches. Cases with the same key match the same series. */
  readonly key: string;
  readonly hosts: string;
  readonly terms: readonly Term[];
  readonly isRule: boolean;
  /** The literal text before the pattern's first wildcard, and after its last. */
  readonly prefix: string;
  readonly suffix: string;
  readonly retentionMs: number;
  readonly hostRetentionMs: number;
}

/** The cases that decide a setting, in the order in which they are matched, up to the first that matches all. */
function casesOf(policy: RetentionPolicy, name: Setting): Case[] {
  const own = policy.rules.filter(({ match }) => name === "retentionMs" || match === undefined);
  const rules: RetentionRule[] = [...own, { hosts: "*", retentionMs: policy.retentionMs }];
  const reached = rules.slice(
    0,
    rules.findIndex(({ hosts, match }) => hosts === "*" && match === undefined) + 1,
  );
  return reached.map((rule, index) => {
    const { hosts, match, retentionMs, hostRetentionMs = policy.hostRetentionMs } = rule;
    const literals = hosts.split(/[*?]/);
    const ofHosts = `the hosts ${hosts}`;
    const key = match === undefined ? ofHosts : hosts === "*" ? match : `${match} on ${ofHosts}`;
    const isRule = index < own.length;
    return {
      key,
      hosts,
      terms: termsOf(rule),
      isRule,
      prefix: literals[0]!,
      suffix: literals.at(-1)!,
      retentionMs,
      hostRetentionMs,
    };
  });
}

function mayOverlap(a: Case, b: Case): boolean {
  if (areDisjoint(a.terms, b.terms)) return false;
  if (a.prefix === a.hosts) return matchesGlob(b.hosts, a.hosts);
  if (b.prefix === b.hosts) return matchesGlob(a.hosts, b.hosts);
  return (
    (a.prefix.startsWith(b.prefix) || b.prefix.startsWith(a.prefix)) &&
    (a.suffix.endsWith(b.suffix) || b.suffix.endsWith(a.suffix))
  );
}

function isShorter(earlier: Case, later: Case, name: Setting): boolean {
  // A host stays known for as long as it has data.
  return Math.max(later[name], later.retentionMs) < earlier[name];
}

function phraseOf(earlier: Case, later: Case, name: Setting): string {
  const both = [earlier, later];
  const rule =
    both.find(({ hosts, terms }) => hosts !== "*" || terms.length > 0) ?? both.find(({ isRule }) => isRule);
  const group = name === "retentionMs" ? "store" : "store.redis";
  const subject = rule === undefined ? `${group}.${name}` : `${name} of ${rule.key}`;
  return `${subject} from ${formatDuration(earlier[name])} to ${formatDuration(later[name])}`;
}
