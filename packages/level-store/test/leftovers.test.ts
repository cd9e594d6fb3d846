import { blockMs } from "@mon/store";
import { Level } from "level";
import { afterEach, expect, it, vi } from "vitest";
import { report } from "./contents.ts";
import { flushAll, openChunkStore, t0, temporaryDirectory } from "./directory.ts";

// LevelDB's binding retains iterators and chained batches until they are garbage collected.

afterEach(() => {
  vi.restoreAllMocks();
});

const hosts = 4;
const hours = 10;

async function flushedStore() {
  const store = await openChunkStore(await temporaryDirectory());
  const fragments = Array.from({ length: hosts * hours }, (_, index) =>
    report(`host-${index % hosts}`, t0 + blockMs * Math.floor(index / hosts), { load: index }),
  );
  await store.write(fragments);
  await flushAll(store);
  return store;
}

it("verifies chunks with an iterator for megabytes of them, and leaves no page behind", async () => {
  const store = await flushedStore();
  const iterators = vi.spyOn(Level.prototype, "iterator");
  await store.verify();
  expect(iterators.mock.calls.length).toBe(1);
});

it("flushes with batches that are gone once they are written", async () => {
  const batches = vi.spyOn(Level.prototype, "batch");
  await flushedStore();
  expect(batches).toHaveBeenCalled();
  // A call without operations would create a chained batch.
  expect(batches.mock.calls.filter((operations) => operations.length === 0)).toEqual([]);
});
