import { storeConformance } from "../src/conformance.ts";
import { MemoryStore } from "../src/index.ts";

storeConformance("MemoryStore", {
  checksConflicts: true,
  async setup(options) {
    const store = new MemoryStore(options);
    await store.open();
    return store;
  },
});
