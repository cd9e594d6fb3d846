import type { BrokerConfig } from "@mon/config";
import { dataRetentionOf, hostRetentionOf, type RetentionPolicy } from "./grace/policy.ts";

/** The keys that say how long data is kept. */
type RetentionConfig = Pick<BrokerConfig["store"], "retentionMs" | "retentionRules" | "redis">;

/** The largest value of `store.retentionMs`. It applies while the retention in force is not known. */
export const longestRetentionMs: number = 3_650 * 86_400_000;

/**
 * The retention of each host: the longest of the configured one and any earlier ones that are still in their grace period. It can
 * change at any time.
 */
export class Retention {
  #config: RetentionConfig;
  /** The configured policy, then the held ones. */
  #policies: readonly RetentionPolicy[];

  constructor(config: RetentionConfig) {
    this.#config = config;
    this.#policies = [policyOf(config)];
  }

  /** Sets the configured retention, which applies to all further writes and cleanings. */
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

  /** The retention of hosts that match no rule. */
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

  /** Whether some hosts may have a retention other than the default. */
  get hasRules(): boolean {
    return this.#policies.some(({ rules }) => rules.length > 0);
  }
}

function policyOf({ retentionMs, retentionRules, redis }: RetentionConfig): RetentionPolicy {
  return { retentionMs, hostRetentionMs: redis.hostRetentionMs, rules: retentionRules };
}
