import { Redis } from "ioredis";
import { afterAll, beforeAll } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../../tools/harness/redis/deployment.ts";
import type { ServersOptions } from "../../src/options.ts";
import { optionsOf } from "./servers.ts";

/** A server for the tests of one file. */
export interface Standalone {
  readonly options: ServersOptions;
  /** A direct connection that bypasses the code under test. */
  readonly redis: Redis;
}

/** Starts a server before the tests of a file, and stops it after them. */
export function useStandalone(): Standalone {
  let deployment: RedisDeployment | undefined;
  let redis: Redis | undefined;
  beforeAll(async () => {
    deployment = await startDeployment("standalone");
    redis = new Redis({ port: deployment.servers[0]!.port });
  });
  afterAll(async () => {
    redis?.disconnect();
    await deployment?.stop();
  });
  return {
    get options() {
      return optionsOf(deployment!);
    },
    get redis() {
      return redis!;
    },
  };
}
