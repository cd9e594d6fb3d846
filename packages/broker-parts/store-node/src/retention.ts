import { isDeepStrictEqual } from "node:util";
import type { RecordedRetention } from "@mon/backup-storage";
import { Expiry, type SeriesRetention } from "@mon/store/internal";
import { firstPolicy, policyOf, type RetentionConfig } from "./grace/inherited-policy.ts";
import {
  dataRetentionOf,
  hasSelectors,
  hostRetentionOf,
  type RetentionPolicy,
  seriesRetentionOf,
} from "./grace/policy.ts";

/** The largest value of `store.retentionMs`. It applies while the retention in force is not known. */
export const longestRetentionMs: number = 3_650 * 86_400_000;

/**
 * The retention of each host and series: the longest of the configured one and any earlier ones that are still in their grace period. It can
 * change at any time.
 */
export class Retention {
  #config: RetentionConfig;
  /** The values of the keys that are not set. */
  #inherited = firstPolicy;
  #held: readonly RetentionPolicy[] = [];
  /** The configured policy, then the held ones. */
  #policies: readonly RetentionPolicy[];
  #bySeries: SeriesRetention | undefined;
  #expiry: Expiry | undefined;
  /** The policies and the time of the last {@link advance}. */
  #advanced: { readonly policies: readonly RetentionPolicy[]; readonly atMs: number } | undefined;

  constructor(config: RetentionConfig) {
    this.#config = config;
    this.#policies = [policyOf(config, this.#inherited)];
  }

  /** Sets the configured retention, which applies to all further writes and cleanings. */
  set(config: RetentionConfig): void {
    this.#config = config;
    this.#update();
  }

  /** Replaces the earlier policies that are still in force, and the values of the keys that are not set. */
  hold(policies: readonly RetentionPolicy[], inherited: RetentionPolicy = this.#inherited): void {
    this.#inherited = inherited;
    this.#held = policies;
    this.#update();
  }

  #update(): void {
    const policies = [policyOf(this.#config, this.#inherited), ...this.#held];
    if (isDeepStrictEqual(policies, this.#policies)) return;
    this.#policies = policies;
    this.#bySeries = undefined;
    const advanced = this.#advanced;
    this.#expiry =
      advanced && new Expiry(seriesRetentionOf([...policies, ...advanced.policies]), advanced.atMs);
  }

  /** The retention of each series. Its first policy is the configured one. */
  get bySeries(): SeriesRetention {
    this.#bySeries ??= seriesRetentionOf(this.#policies);
    return this.#bySeries;
  }

  /** The configured or inherited rules. */
  get rules(): RetentionPolicy["rules"] {
    return this.#policies[0]!.rules;
  }

  /**
   * What the store hides and removes by series. A change of the retention may still be rolled back, so until the next {@link advance}
   * this covers only the samples that have expired under both the old and the new retention.
   */
  get expiry(): Expiry | undefined {
    return this.#expiry;
  }

  /** Makes {@link expiry} undefined until the next {@link advance}. */
  suspend(): void {
    this.#advanced = undefined;
    this.#expiry = undefined;
  }

  /** Moves {@link expiry} to a time. @returns whether it has changed */
  advance(nowMs: number): boolean {
    const expiry = new Expiry(this.bySeries, nowMs);
    if (expiry.id === this.#expiry?.id) return false;
    this.#advanced = { policies: this.#policies, atMs: nowMs };
    this.#expiry = expiry;
    return true;
  }

  /** How long any data of a host is kept at most, in milliseconds. O(rules). */
  of(hostId: string): number {
    let longestMs = 0;
    for (const policy of this.#policies) longestMs = Math.max(longestMs, dataRetentionOf(policy, hostId));
    return longestMs;
  }

  /** How long a host stays listed in Redis after its newest sample, in milliseconds. O(rules). */
  ofHost(hostId: string): number {
    let longestMs = 0;
    for (const policy of this.#policies) longestMs = Math.max(longestMs, hostRetentionOf(policy, hostId));
    return longestMs;
  }

  /** How long queued reports are kept, in milliseconds. */
  get queueMs(): number {
    return this.#config.redis.queueRetentionMs;
  }

  /** The retention of series that match no rule. */
  get defaultMs(): number {
    return Math.max(...this.#policies.map(({ retentionMs }) => retentionMs));
  }

  /** The retention as backups record it. */
  get summary(): RecordedRetention {
    return { retentionMs: this.defaultMs, rules: this.rules.map(({ hostRetentionMs: _, ...rule }) => rule) };
  }

  /** How long every series is kept at least. */
  get shortestMs(): number {
    const shortestOf = ({ retentionMs, rules }: RetentionPolicy): number =>
      Math.min(retentionMs, ...rules.map((rule) => rule.retentionMs));
    return Math.max(...this.#policies.map(shortestOf));
  }

  /** How long any series is kept at most. */
  get longestMs(): number {
    return Math.max(
      this.defaultMs,
      ...this.#policies.flatMap(({ rules }) => rules.map((rule) => rule.retentionMs)),
    );
  }

  /** Whether the series of one host may have different retentions. */
  get hasSelectors(): boolean {
    return this.#policies.some(hasSelectors);
  }

  /** Whether some series may have a retention other than the default. */
  get hasRules(): boolean {
    return this.#policies.some(({ rules }) => rules.length > 0);
  }
}
