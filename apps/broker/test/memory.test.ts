import { brokerSchema, loadConfig } from "@mon/config";
import { describe, expect, it } from "vitest";
import { fitToMemory, memoryBoundsBytes, queryMemoryBoundsBytes } from "../src/memory.ts";

const MiB = 1024 * 1024;
const defaults = { nodeId: "a" };

/** Returns the cache and buffer sizes that a broker uses under a memory limit. */
function sizesIn(limitBytes: number, env: Readonly<Record<string, string>> = {}) {
  const { intake, store } = fitToMemory(
    loadConfig(brokerSchema, { env, defaults }),
    limitBytes,
    limitBytes / 2,
  );
  const { generationBytes, cacheBytes, writeBufferBytes } = store.level;
  return [intake.dedupBytesMax, generationBytes, cacheBytes, writeBufferBytes].map((bytes) => bytes / MiB);
}

describe("caches and buffers", () => {
  it("have their defaults from 4 GiB on", () => {
    expect(sizesIn(4_096 * MiB)).toEqual([32, 32, 128, 16]);
    expect(sizesIn(65_536 * MiB)).toEqual([32, 32, 128, 16]);
  });

  it("are smaller where there is less memory, and leave most of it", () => {
    expect(sizesIn(2_048 * MiB)).toEqual([32, 32, 64, 16]);
    expect(sizesIn(512 * MiB)).toEqual([8, 8, 16, 4]);
    expect(sizesIn(10 * MiB)).toEqual([1, 1, 1, 1]);
  });

  it("fit a heap that a flag has made small", () => {
    const { query } = fitToMemory(loadConfig(brokerSchema, { defaults }), 65_536 * MiB, 256 * MiB);
    expect(query.memoryBytesMax).toBe(128 * MiB);
  });

  it("stay as configured, however little memory there is", () => {
    const env = { MON_STORE_LEVEL_CACHE_BYTES: "128MiB", MON_INTAKE_DEDUP_BYTES_MAX: "32MiB" };
    expect(sizesIn(512 * MiB, env)).toEqual([32, 8, 128, 4]);
  });

  it("count among what the broker takes at most", () => {
    const loaded = loadConfig(brokerSchema, { defaults });
    const [large, small] = [65_536, 512].map((size) =>
      memoryBoundsBytes(fitToMemory(loaded, size * MiB, (size * MiB) / 2), 0),
    );
    // The terms are: deduplicator, three generations, LevelDB and segment caches, two write buffers, and the query cache.
    expect((large! - small!) / MiB).toBeCloseTo(24 + 3 * 1.4 * 24 + 2.5 * 112 + 2 * 12 + 56, 3);
  });

  it("count for each query worker, in addition to the memory of queries", () => {
    const config = fitToMemory(loadConfig(brokerSchema, { defaults }), 65_536 * MiB, 4_096 * MiB);
    expect([0, 2].map((workers) => queryMemoryBoundsBytes(config, workers) / MiB)).toEqual([
      1_024,
      1_024 + 3 * (80 + 1.5 * 128),
    ]);
  });
});
