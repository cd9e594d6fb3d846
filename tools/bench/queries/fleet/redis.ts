import { Redis } from "ioredis";
import type { RedisDeployment } from "../../../harness/redis/deployment.ts";
import { redisSettings } from "../../../harness/redis/settings.ts";
import { startMon } from "../servers.ts";
import type { Contender, RedisMemory } from "./run.ts";

/** A broker that keeps its data in a standalone Redis. The costs of loading are those of both processes. */
export function redisContender(
  folder: string,
  redis: RedisDeployment,
  settings: readonly string[],
): Contender {
  const { pid, port } = redis.servers[0]!;
  return {
    name: "mon",
    folder,
    tolerance: 1e-9,
    start: async () => ({
      ...(await startMon(folder, [...redisSettings(redis), ...settings])),
      otherPids: [pid],
    }),
    redisMemory: () => memoryOf(port),
  };
}

async function memoryOf(port: number): Promise<RedisMemory> {
  const client = new Redis({ host: "127.0.0.1", port });
  const info = await client.info("memory").finally(() => client.disconnect());
  const field = (name: string): number => Number(new RegExp(`^${name}:(\\d+)`, "m").exec(info)![1]);
  return { usedBytes: field("used_memory"), peakBytes: field("used_memory_peak") };
}
