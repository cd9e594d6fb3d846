import type { RedisDeployment } from "./deployment.ts";

/** What a broker is told to keep its data in a deployment: values of `--set`. */
export function redisSettings({ kind, addresses, masterName }: RedisDeployment): string[] {
  const where = {
    standalone: [`store.redis.url=redis://${addresses[0]}`],
    sentinel: [`store.redis.sentinels=${addresses.join(",")}`, `store.redis.masterName=${masterName}`],
    cluster: [`store.redis.nodes=${addresses.join(",")}`],
  };
  return ["store.kind=redis", ...where[kind]];
}
