import { join } from "node:path";
import type { MetricStore } from "@mon/store";
import { storeConformance } from "@mon/store/conformance";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import type { LevelStoreDeps } from "../src/index.ts";
import { openChunkStore, openStore, temporaryDirectory } from "./directory.ts";

/** Where a store is, and how it was set up. */
const origins = new WeakMap<MetricStore, { directory: string; deps: Partial<LevelStoreDeps> }>();

for (const [name, hasChunks] of [
  ["LevelStore", false],
  ["LevelStore with chunks", true],
] as const) {
  const open = async (directory: string, deps: Partial<LevelStoreDeps>): Promise<MetricStore> => {
    const store = await (hasChunks ? openChunkStore : openStore)(directory, deps);
    origins.set(store, { directory, deps });
    return store;
  };
  storeConformance(name, {
    checksConflicts: true,
    setup: async (options = {}) =>
      open(join(await temporaryDirectory(), "db"), {
        now: Date.now,
        options,
      }),
    reopen: async (store) => {
      await store.close();
      const { directory, deps: known } = origins.get(store)!;
      return open(directory, known);
    },
    now: Date.now,
    reduces: !hasChunks,
    seed: Number(process.env.SEED ?? 1),
    histories: seededCount(4, 30),
  });
}
