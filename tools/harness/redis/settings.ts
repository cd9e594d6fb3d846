import type { RedisDeployment } from "./deployment.ts";

/** Returns the `--set` values that make a broker store its data in a deployment. */
export function redisSettings({ kind, addresses, masterName }: RedisDeployment): string[] {
  const where = {
    standalone: [`store.redis.url=redis://${addresses[0]}`],
    sentinel: [`store.redis.sentinels=${addresses.join(",")}`, `store.redis.masterName=${masterName}`],
    cluster: [`store.redis.nodes=${addresses.join(",")}`],
  };
  return ["store.kind=redis", ...where[kind]];
}
