import { resolveOptions } from "@mon/store-engine/internal";
import { expect, it } from "vitest";
import { LevelDatabase } from "../src/database/level-database.ts";
import { temporaryDirectory } from "./directory.ts";

/** Opens a database that holds values of some sizes, under keys that rise. */
async function filled(sizes: readonly number[]): Promise<LevelDatabase> {
  const database = await LevelDatabase.open(await temporaryDirectory(), resolveOptions());
  await database.write(
    sizes.map((size, index) => ({ type: "put", key: keyOf(index), value: new Uint8Array(size).fill(index) })),
  );
  return database;
}

function keyOf(index: number): Uint8Array {
  return Uint8Array.of(1, index >>> 8, index);
}

const range = { gte: Uint8Array.of(1), lt: Uint8Array.of(2) };

/** How many entries each page has. */
async function pagesOf(sizes: readonly number[], page: "long" | "short"): Promise<number[]> {
  const database = await filled(sizes);
  try {
    const pages: number[] = [];
    const read: number[] = [];
    for await (const entries of database.scan(range, { page })) {
      pages.push(entries.length);
      for (const [key, value] of entries) {
        expect([...key]).toEqual([...keyOf(read.length)]);
        read.push(value.length);
      }
    }
    expect(read).toEqual(sizes);
    return pages;
  } finally {
    await database.close();
  }
}

it("gives short pages of at most 16 entries, and a large value as a page of its own", async () => {
  expect(await pagesOf(Array(40).fill(10), "short")).toEqual([16, 16, 8]);
  // The end is found by a separate, empty step, so LevelDB's binding does not retain the last value.
  expect(await pagesOf([50_000, 80_000], "short")).toEqual([1, 1]);
  expect(await pagesOf([10, 80_000, 10], "short")).toEqual([2, 1]);
});

it("gives long pages of at most 1,000 entries, and of 256 KiB and one value", async () => {
  expect(await pagesOf(Array(2_500).fill(10), "long")).toEqual([1_000, 1_000, 500]);
  expect(await pagesOf(Array(12).fill(100_000), "long")).toEqual([3, 3, 3, 3]);
});
