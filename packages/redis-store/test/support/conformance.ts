import type { MetricStore } from "@mon/store";
import { type SetupOptions, storeConformance } from "@mon/store/conformance";
import { ChunkMaker } from "@mon/store-engine/internal";
import { afterAll, beforeAll, describe, expect } from "vitest";
import {
  type DeploymentKind,
  type RedisDeployment,
  startDeployment,
} from "../../../../tools/harness/redis/deployment.ts";
import { addLeastUsers, deniedBy, leastUsers } from "../../../../tools/harness/redis/least-acl.ts";
import type { ServerProgram } from "../../../../tools/harness/redis/redis-server.ts";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import {
  PlainRedisStore,
  type PlainRedisStoreOptions,
  RedisStore,
  type RedisStoreOptions,
} from "../../src/index.ts";
import type { RedisLayout } from "../../src/servers/store-marks.ts";
import { optionsOf } from "./servers.ts";

/** The options of each store, so that it can be reopened. */
const origins = new WeakMap<MetricStore, { options: RedisStoreOptions; deployment: RedisDeployment }>();
let prefixes = 0;

/** A store under test, and the deployment that it runs on. */
export interface ConformingStore {
  readonly kind: DeploymentKind;
  readonly name: string;
  readonly layout?: RedisLayout;
  readonly program?: ServerProgram;
  /** Logs in as a user with only the permissions that docs/redis.md lists. */
  readonly hasLeastAcl?: boolean;
  readonly options?: RedisStoreOptions & PlainRedisStoreOptions;
  /** The number of random histories to run. */
  readonly histories: number;
  /** The number of random histories in the full run. Default 15. */
  readonly fullHistories?: number;
}

/** Runs the conformance suite on stores of one deployment each. Files of their own run beside each other. */
export function describeConformance(...stores: readonly ConformingStore[]): void {
  for (const store of stores) describe(store.name, () => conformance(store));
}

function conformance({
  kind,
  name,
  hasLeastAcl,
  layout = "packed",
  program = "redis-server",
  options = {},
  histories,
  fullHistories = 15,
}: ConformingStore): void {
  const maker = new ChunkMaker();
  afterAll(() => maker.close());
  let deployment: RedisDeployment;
  beforeAll(async () => {
    deployment = await startDeployment(kind, { program });
    if (hasLeastAcl) await addLeastUsers(deployment, layout);
  });
  afterAll(async () => {
    const denied = await deniedBy(deployment).finally(() => deployment.stop());
    expect(denied).toEqual([]);
  });

  const open = async (all: RedisStoreOptions, cluster = ""): Promise<MetricStore> => {
    const deps = {
      servers: { ...optionsOf(deployment), ...(hasLeastAcl && leastUsers) },
      now: Date.now,
      options: all,
      cluster: () => cluster,
    };
    const store =
      layout === "plain" ? new PlainRedisStore(deps) : new RedisStore({ ...deps, engine: { maker } });
    await store.open();
    origins.set(store, { options: all, deployment });
    return store;
  };

  storeConformance(name, {
    // Samples are of any time, so nothing may expire.
    setup: (setup: SetupOptions = {}) =>
      open({ ...options, ...setup, retentionMs: Number.POSITIVE_INFINITY, prefix: `monitor:t${prefixes++}` }),
    reopen: async (store) => {
      await store.close();
      // Outside a cluster, the next delete would wait 12 s for the closed store to notice it.
      return open(origins.get(store)!.options, "reopened");
    },
    checksConflicts: true,
    reduces: layout === "packed",
    now: Date.now,
    seed: Number(process.env.SEED ?? 1),
    histories: seededCount(histories, fullHistories),
  });
}
