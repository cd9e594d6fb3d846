import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { blockMs, blockStart, encodeChunk } from "@mon/store";
import { expect, it } from "vitest";
import type { LevelStore } from "../src/index.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

const blocksAMonth = 30 * 24;
/** Timestamps of a block, and series that have a sample at each. */
const instants = 3_600;
const names = ["a", "b"];
/** What the samples of the month take when they are decoded: a timestamp, a value and flags each. */
const wholeBytes = blocksAMonth * instants * names.length * (8 + 8 + 4);

/** Two kinds of blocks, by turns: one compresses well, and one does not. */
const values = [
  new Float64Array(instants).fill(1),
  Float64Array.from({ length: instants }, (_, i) => Math.sin(i)),
];

async function writeMonth(store: LevelStore): Promise<void> {
  const flags = new Uint32Array(instants);
  const firstMs = blockStart("h", t0);
  for (let block = 0; block < blocksAMonth; block++) {
    const blockStartMs = firstMs + block * blockMs;
    const timestampsMs = Float64Array.from(flags, (_, i) => blockStartMs + i * 1_000);
    const { idHigh, idLow, joined } = encodeChunk(
      names.map((name) => {
        const series = { name, labels: [], kind: 1 } as const;
        return { series, timestampsMs, values: values[block % 2]!, flags };
      }),
    );
    const piece = { kind: "packed", timestampMs: blockStartMs, idHigh, idLow, bytes: joined } as const;
    await store.addPieces({ hostId: "h", blockStartMs }, [piece]);
  }
}

it("holds a small part of a month, 100 MB, while that is read slice by slice", async () => {
  const store = await openStore(await temporaryDirectory());
  await writeMonth(store);
  setFlagsFromString("--expose-gc");
  const collect: () => void = runInNewContext("gc");
  /** Returns the memory outside the heap, where columns are. `arrayBuffers` would omit those that came from another thread. */
  const heldBytes = (): number => {
    collect();
    return process.memoryUsage().external;
  };
  const before = heldBytes();
  let most = 0;
  let samples = 0;
  let slices = 0;
  for await (const { columns } of store.read({ hostId: "h", startMs: 0, endMs: 2 * t0 })) {
    for (const column of columns) samples += column.values.length;
    if (slices++ % 24 === 0) most = Math.max(most, heldBytes() - before);
  }
  expect(samples).toBe(blocksAMonth * instants * names.length);
  expect(most).toBeLessThan(wholeBytes / 8);
});
