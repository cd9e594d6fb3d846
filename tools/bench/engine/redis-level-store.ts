/** Stands in for `@mon/level-store` in a broker that has loaded `preload.ts`. */
import process from "node:process";
import type { LevelStoreDeps } from "@mon/level-store";
import { RedisEngineStore } from "@mon/redis-store/internal";

export class LevelStore extends RedisEngineStore {
  constructor(deps: LevelStoreDeps) {
    super({ ...deps, servers: { url: process.env.BENCH_REDIS_URL! } });
  }
}
