import type { DeploymentKind } from "../../harness/redis/deployment.ts";
import { redisSettings } from "../../harness/redis/settings.ts";
import type { Deployments } from "../deployments.ts";

/** The store and size of the cluster under test. */
export interface Setting {
  /** The kind of shared Redis, or undefined if each broker has its own store. */
  readonly redis: DeploymentKind | undefined;
  /** The initial members. There must be more of them than copies, or none could be removed. */
  readonly members: readonly string[];
  /** Two more brokers that may join. */
  readonly joiners: readonly [string, string];
  /** The brokers that run the last release. Such a broker has to form the cluster, because it cannot join a newer one that has tokens. */
  readonly released?: readonly string[];
  /** Values of `--set`, other than the address of Redis. */
  readonly set: readonly string[];
}

const three = { members: ["a", "b", "c"], joiners: ["d", "e"] } as const;
const four = { members: ["a", "b", "c", "d"], joiners: ["e", "f"] } as const;

/**
 * The settings by name. `level-N` has local stores with N copies, and `level-mixed` is `level-2` with one broker of the last release.
 * `redis-cluster-1ms` has a shard bucket per millisecond.
 */
export const settings = {
  "level-2": { ...three, redis: undefined, set: [] },
  "level-mixed": { ...three, redis: undefined, released: ["a"], set: [] },
  "level-3": { ...four, redis: undefined, set: ["cluster.copies=3"] },
  "redis-sentinel": { ...three, redis: "sentinel", set: [] },
  "redis-cluster": { ...three, redis: "cluster", set: [] },
  "redis-cluster-1ms": { ...three, redis: "cluster", set: ["cluster.shardBucketMs=1ms"] },
} as const satisfies Readonly<Record<string, Setting>>;

export type SettingName = keyof typeof settings;
/** The names of {@link settings}. */
export const settingNames = Object.keys(settings) as SettingName[];

/**
 * Returns the brokers' arguments for a setting.
 *
 * @param prefix - the prefix of their keys in Redis
 */
export async function brokerArgs(
  name: SettingName,
  deployments: Deployments,
  prefix: string,
): Promise<readonly string[]> {
  const { redis, set }: Setting = settings[name];
  const where =
    redis === undefined
      ? []
      : [...redisSettings(await deployments.of(redis)), `store.redis.prefix=${prefix}`];
  return [...where, ...set].flatMap((setting) => ["--set", setting]);
}
