import type { BrokerConfig } from "@mon/config";
import { dataRetentionOf, hostRetentionOf, type RetentionPolicy } from "./grace/policy.ts";

/** The keys that say how long data is kept. */
type RetentionConfig = Pick<BrokerConfig["store"], "retentionMs" | "retentionRules" | "redis">;

/** The largest value of `store.retentionMs`. It applies while the retention in force is not known. */
export const longestRetentionMs: number = 3_650 * 86_400_000;

/**
 * How long the data of each host is kept: the longest of what the configuration says and what it said before, while that is in its
 * grace period. It can change at any time.
 */
export class Retention {
  #config: RetentionConfig;
  /** The configured policy, then the held ones. */
  #policies: readonly RetentionPolicy[];

  constructor(config: RetentionConfig) {
    this.#config = config;
    this.#policies = [policyOf(config)];
  }

  /** Holds for what is written, and cleaned, from now on. */
  set(config: RetentionConfig): void {
    this.#config = config;
    this.#policies = this.#policies.with(0, policyOf(config));
  }

  /** Replaces the earlier policies that are still in force. */
  hold(policies: readonly RetentionPolicy[]): void {
    this.#policies = [this.#policies[0]!, ...policies];
  }

  /** How long the data of a host is kept, in milliseconds. O(rules). */
  of(hostId: string): number {
    let longestMs = 0;
    for (const policy of this.#policies) longestMs = Math.max(longestMs, dataRetentionOf(policy, hostId));
    return longestMs;
  }

  /** How long what Redis knows of a host outlives its newest data, in milliseconds. O(rules). */
  ofHost(hostId: string): number {
    let longestMs = 0;
    for (const policy of this.#policies) longestMs = Math.max(longestMs, hostRetentionOf(policy, hostId));
    return longestMs;
  }

  /** How long reports are kept that are queued, in milliseconds. */
  get queueMs(): number {
    return this.#config.redis.queueRetentionMs;
  }

  /** How long data is kept that no rule names. */
  get defaultMs(): number {
    return Math.max(...this.#policies.map(({ retentionMs }) => retentionMs));
  }

  /** How long the data of every host is kept at least. */
  get shortestMs(): number {
    const shortestOf = ({ retentionMs, rules }: RetentionPolicy): number =>
      Math.min(retentionMs, ...rules.map((rule) => rule.retentionMs));
    return Math.max(...this.#policies.map(shortestOf));
  }

  /** How long the data of any host is kept at most. */
  get longestMs(): number {
    return Math.max(
      this.defaultMs,
      ...this.#policies.flatMap(({ rules }) => rules.map((rule) => rule.retentionMs)),
    );
  }

  /** Whether the data of some hosts may be kept otherwise. */
  get hasRules(): boolean {
    return this.#policies.some(({ rules }) => rules.length > 0);
  }
}

function policyOf({ retentionMs, retentionRules, redis }: RetentionConfig): RetentionPolicy {
  return { retentionMs, hostRetentionMs: redis.hostRetentionMs, rules: retentionRules };
}
