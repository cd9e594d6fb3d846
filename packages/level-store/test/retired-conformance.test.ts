import { join } from "node:path";
import type { MetricStore } from "@mon/store";
import { storeConformance } from "@mon/store/conformance";
import { allTime } from "@mon/store/internal";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import type { LevelStoreOptions } from "../src/index.ts";
import { openStore, retireAtOnce, temporaryDirectory } from "./directory.ts";

const origins = new WeakMap<MetricStore, { directory: string; options: LevelStoreOptions }>();
/** The clock stands still, so that counting retired series never runs out of time. */
const nowMs = Date.now();

/** Opens a store whose series retire after every write that is not concurrent with another. */
async function open(directory: string, options: LevelStoreOptions): Promise<MetricStore> {
  const store = await openStore(directory, { now: () => nowMs, options });
  const write = store.write.bind(store);
  let writes = 0;
  store.write = async (fragments) => {
    writes++;
    const fates = await write(fragments).finally(() => writes--);
    const isScraped = fragments.some(({ bytes }) => Buffer.from(bytes).includes("instance"));
    if (writes === 0 && isScraped) await store.pack(allTime.endMs);
    return fates;
  };
  origins.set(store, { directory, options });
  return store;
}

storeConformance("LevelStore with series that retire at once", {
  checksConflicts: true,
  setup: async (limits) => {
    // A retired series counts as ended, so under a limit only those may retire that have ended.
    const ages = limits === undefined ? {} : { retireStaleMs: 1, retireSilentMs: 14_400_001 };
    return open(join(await temporaryDirectory(), "db"), { ...retireAtOnce, ...ages, ...limits });
  },
  reopen: async (store) => {
    await store.close();
    const { directory, options } = origins.get(store)!;
    return open(directory, options);
  },
  now: () => nowMs,
  reduces: true,
  retiresSeries: true,
  seed: Number(process.env.SEED ?? 1),
  histories: seededCount(4, 30),
});
