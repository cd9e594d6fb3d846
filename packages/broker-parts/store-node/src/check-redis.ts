import type { BrokerConfig } from "@mon/config";
import { StoreError } from "@mon/store";
import { redisServersOptions, redisWritePolicy } from "./redis-options.ts";

/** What `--check-config` has found out about a broker's Redis. */
export interface RedisCheck {
  /** The reasons why the broker would not start on the servers, or would refuse writes to them. */
  readonly refusals: readonly string[];
  /** Why the servers could not be checked. */
  readonly unreachable?: string;
}

/** Reads the settings of the Redis servers of a configuration, if it has any. It changes nothing. */
export async function checkRedis({ store: { kind, redis } }: BrokerConfig): Promise<RedisCheck> {
  if (kind !== "redis") return { refusals: [] };
  const { checkServers } = await import("@mon/redis-store/internal");
  const store = { layout: redis.layout, prefix: redis.prefix, ...redisWritePolicy(redis) };
  try {
    return { refusals: await checkServers(redisServersOptions(redis), store) };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    return error.code === "STORE_UNAVAILABLE"
      ? { refusals: [], unreachable: error.message }
      : { refusals: [error.message] };
  }
}
