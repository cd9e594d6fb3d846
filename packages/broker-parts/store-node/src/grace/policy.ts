import { isDeepStrictEqual } from "node:util";
import { formatDuration, type RetentionRule } from "@mon/config";
import { matchesGlob } from "@mon/intake";

/** The keys that say how long a store keeps data. */
export interface RetentionPolicy {
  readonly retentionMs: number;
  /** 0 for a store that forgets a host together with its data. */
  readonly hostRetentionMs: number;
  /** The first rule that matches a host replaces the values above. */
  readonly rules: readonly RetentionRule[];
}

/** How long a policy keeps the samples of a host, in milliseconds. O(rules). */
export function dataRetentionOf(policy: RetentionPolicy, hostId: string): number {
  return ruleFor(policy, hostId)?.retentionMs ?? policy.retentionMs;
}

/** How long a policy keeps a host known after its newest sample, in milliseconds. O(rules). */
export function hostRetentionOf(policy: RetentionPolicy, hostId: string): number {
  return ruleFor(policy, hostId)?.hostRetentionMs ?? policy.hostRetentionMs;
}

function ruleFor({ rules }: RetentionPolicy, hostId: string): RetentionRule | undefined {
  return rules.find(({ hosts }) => matchesGlob(hosts, hostId));
}

/** A policy without rules that keeps every host at least as long as each of the given ones. */
export function longestOf(policies: readonly RetentionPolicy[]): RetentionPolicy {
  const cases = policies.flatMap(casesOf);
  return {
    retentionMs: cases.reduce((longest, each) => Math.max(longest, each.retentionMs), 0),
    hostRetentionMs: cases.reduce((longest, each) => Math.max(longest, each.hostRetentionMs), 0),
    rules: [],
  };
}

/**
 * Describes what `after` keeps for a shorter time than `before`, in at most `limit` phrases. The result is empty only if no host is
 * affected. For patterns that overlap in complicated ways it may name a change that affects no host. O(rules²).
 */
export function shorteningsOf(before: RetentionPolicy, after: RetentionPolicy, limit: number): string[] {
  if (isDeepStrictEqual(before, after)) return [];
  const found = new Set<string>();
  const laterCases = casesOf(after);
  const earlierPatterns = new Set<string>();
  for (const earlier of casesOf(before)) {
    for (const later of laterCases) {
      if (!earlierPatterns.has(later.hosts) && mayOverlap(earlier, later))
        for (const phrase of phrasesOf(earlier, later)) found.add(phrase);
      if (found.size >= limit) return [...found].slice(0, limit);
      // No host of the earlier case reaches the rules after this one.
      if (later.hosts === earlier.hosts) break;
    }
    earlierPatterns.add(earlier.hosts);
  }
  return [...found];
}

/** A rule, or the values for all other hosts. */
interface Case {
  readonly hosts: string;
  readonly isRule: boolean;
  /** The literal text before the pattern's first wildcard, and after its last. */
  readonly prefix: string;
  readonly suffix: string;
  readonly retentionMs: number;
  readonly hostRetentionMs: number;
}

/** The cases in the order in which hosts are matched, up to the first that matches all. */
function casesOf(policy: RetentionPolicy): Case[] {
  const rules: RetentionRule[] = [...policy.rules, { hosts: "*", retentionMs: policy.retentionMs }];
  const reached = rules.slice(0, rules.findIndex(({ hosts }) => hosts === "*") + 1);
  return reached.map(({ hosts, retentionMs, hostRetentionMs = policy.hostRetentionMs }, index) => {
    const literals = hosts.split(/[*?]/);
    const isRule = index < policy.rules.length;
    return { hosts, isRule, prefix: literals[0]!, suffix: literals.at(-1)!, retentionMs, hostRetentionMs };
  });
}

function mayOverlap(a: Case, b: Case): boolean {
  if (a.prefix === a.hosts) return matchesGlob(b.hosts, a.hosts);
  if (b.prefix === b.hosts) return matchesGlob(a.hosts, b.hosts);
  return (
    (a.prefix.startsWith(b.prefix) || b.prefix.startsWith(a.prefix)) &&
    (a.suffix.endsWith(b.suffix) || b.suffix.endsWith(a.suffix))
  );
}

function phrasesOf(earlier: Case, later: Case): string[] {
  const rule = [earlier, later].find(({ hosts }) => hosts !== "*") ?? [earlier, later].find((c) => c.isRule);
  const phrase = (name: "retentionMs" | "hostRetentionMs", group: string): string => {
    const subject = rule === undefined ? `${group}.${name}` : `${name} of the hosts ${rule.hosts}`;
    return `${subject} from ${formatDuration(earlier[name])} to ${formatDuration(later[name])}`;
  };
  // A host stays known for as long as it has data.
  const isHostShorter = Math.max(later.hostRetentionMs, later.retentionMs) < earlier.hostRetentionMs;
  return [
    ...(later.retentionMs < earlier.retentionMs ? [phrase("retentionMs", "store")] : []),
    ...(isHostShorter ? [phrase("hostRetentionMs", "store.redis")] : []),
  ];
}
