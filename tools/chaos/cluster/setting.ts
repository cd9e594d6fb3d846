import type { DeploymentKind } from "../../harness/redis/deployment.ts";
import { redisSettings } from "../../harness/redis/settings.ts";
import type { Deployments } from "../deployments.ts";

/** What brokers keep their data in. */
export interface Setting {
  /** Where they share it; undefined where each has its own. */
  readonly redis: DeploymentKind | undefined;
  /** Who forms the cluster. With as many as there are copies, none could be done without. */
  readonly members: readonly string[];
  /** Two more. */
  readonly joiners: readonly [string, string];
  /** Values of `--set`, besides where Redis is. */
  readonly set: readonly string[];
}

const three = { members: ["a", "b", "c"], joiners: ["d", "e"] } as const;
const four = { members: ["a", "b", "c", "d"], joiners: ["e", "f"] } as const;

/** By name: disks of their own with so many copies, and Redis, of which one has a bucket for each instant. */
export const settings = {
  "level-2": { ...three, redis: undefined, set: [] },
  "level-3": { ...four, redis: undefined, set: ["cluster.copies=3"] },
  "redis-sentinel": { ...three, redis: "sentinel", set: [] },
  "redis-cluster": { ...three, redis: "cluster", set: [] },
  "redis-cluster-1ms": { ...three, redis: "cluster", set: ["cluster.shardBucketMs=1ms"] },
} as const satisfies Readonly<Record<string, Setting>>;

export type SettingName = keyof typeof settings;
/** The names of {@link settings}. */
export const settingNames = Object.keys(settings) as SettingName[];

/** What brokers are told of their setting. @param prefix - what their keys in Redis begin with */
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
