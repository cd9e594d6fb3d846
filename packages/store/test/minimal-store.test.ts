import { storeConformance } from "../src/conformance.ts";
import { MemoryStore, type MetricStore } from "../src/index.ts";

storeConformance("a store without any optional member", {
  async setup(options): Promise<MetricStore> {
    const store = new MemoryStore(options);
    await store.open();
    const { kind, durability } = store;
    const methods = [
      ...["open", "close", "configure", "stats", "write", "setMetadata", "trim", "pack"],
      ...["series", "read", "latest", "hosts", "metrics", "partitions", "exportPartition", "importPartition"],
      Symbol.asyncDispose,
    ].map((name) => [name, Reflect.get(store, name).bind(store)]);
    return { kind, durability, ...Object.fromEntries(methods) };
  },
});
