import fs from "node:fs";
import path from "node:path";
import { Redis } from "ioredis";
import { type RedisDeployment, startDeployment, withoutAof } from "../../../harness/redis/deployment.ts";
import { redisSettings } from "../../../harness/redis/settings.ts";
import { startMon } from "../servers.ts";
import type { Contender, RedisMemory } from "./run.ts";

/** Starts a standalone Redis with the data that {@link saveRedis} has left in a folder, if any. It saves nothing by itself. */
export function startRedisIn(folder: string): Promise<RedisDeployment> {
  fs.mkdirSync(folder, { recursive: true });
  return startDeployment("standalone", {
    directives: { ...withoutAof, dir: JSON.stringify(folder), rdbcompression: "no" },
  });
}

export async function saveRedis({ servers }: RedisDeployment): Promise<void> {
  const client = new Redis({ host: "127.0.0.1", port: servers[0]!.port });
  await client.save().finally(() => client.disconnect());
}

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
      ...(await startMon(path.join(folder, "broker"), [
        ...redisSettings(redis),
        "store.redis.acceptsLoss=true",
        ...settings,
      ])),
      otherPids: [pid],
    }),
    redisMemory: () => memoryOf(port),
  };
}

export async function memoryOf(port: number): Promise<RedisMemory> {
  const client = new Redis({ host: "127.0.0.1", port });
  const info = await client.info("memory").finally(() => client.disconnect());
  const field = (name: string): number => Number(new RegExp(`^${name}:(\\d+)`, "m").exec(info)![1]);
  return { usedBytes: field("used_memory"), peakBytes: field("used_memory_peak") };
}
