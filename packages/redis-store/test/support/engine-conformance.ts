import type { MetricStore } from "@mon/store";
import { storeConformance } from "@mon/store/conformance";
import { ChunkMaker } from "@mon/store-engine/internal";
import { afterAll, beforeAll } from "vitest";
import {
  type DeploymentKind,
  type RedisDeployment,
  startDeployment,
} from "../../../../tools/harness/redis/deployment.ts";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { RedisEngineStore, type RedisEngineStoreDeps } from "../../src/engine/redis-engine-store.ts";
import { optionsOf } from "./servers.ts";

/** Runs the conformance suite on the engine with its data in a deployment. */
export function engineConformance(kind: DeploymentKind): void {
  const maker = new ChunkMaker();
  const origins = new WeakMap<MetricStore, RedisEngineStoreDeps>();
  let prefixes = 0;
  let deployment: RedisDeployment;
  beforeAll(async () => {
    deployment = await startDeployment(kind);
  });
  afterAll(async () => {
    await maker.close();
    await deployment.stop();
  });

  const open = async (deps: RedisEngineStoreDeps): Promise<MetricStore> => {
    const store = new RedisEngineStore(deps);
    await store.open();
    origins.set(store, deps);
    return store;
  };
  storeConformance(`RedisEngineStore, ${kind}`, {
    setup: (options = {}) =>
      open({ servers: optionsOf(deployment), prefix: `t${prefixes++}`, now: Date.now, maker, options }),
    reopen: async (store) => {
      await store.close();
      return open(origins.get(store)!);
    },
    checksConflicts: true,
    reduces: true,
    now: Date.now,
    seed: Number(process.env.SEED ?? 1),
    histories: seededCount(2, 30),
  });
}
