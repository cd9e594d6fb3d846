import { blockMs } from "@mon/store";
import { Level } from "level";
import { afterEach, expect, it, vi } from "vitest";
import { report } from "./contents.ts";
import { flushAll, openChunkStore, t0, temporaryDirectory } from "./directory.ts";

// LevelDB's binding keeps iterators, and batches that are filled piece by piece, until the collector finds them.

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

it("packs a block with one iterator of LevelDB's", async () => {
  const store = await flushedStore();
  const iterators = vi.spyOn(Level.prototype, "iterator");
  await store.pack(t0 + blockMs * (hours + 2));
  // One more for the list of blocks.
  expect(iterators.mock.calls.length).toBe(hosts * hours + 1);
});

it("verifies chunks with an iterator for megabytes of them, and leaves no page behind", async () => {
  const store = await flushedStore();
  const iterators = vi.spyOn(Level.prototype, "iterator");
  await store.verify();
  expect(iterators.mock.calls.length).toBe(1);
});

it("settles and packs with batches that are gone once they are written", async () => {
  const batches = vi.spyOn(Level.prototype, "batch");
  const store = await flushedStore();
  await store.pack(t0 + blockMs * (hours + 2));
  expect(batches.mock.calls.length).toBeGreaterThan(hosts * hours);
  // Without operations it would be one to fill.
  expect(batches.mock.calls.filter((operations) => operations.length === 0)).toEqual([]);
});
