import { type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { expect, it, vi } from "vitest";
import { columnFragmentOf } from "../../../../tools/harness/column-fragment.ts";
import { WriteRepeater } from "../src/write-repeater.ts";

it("writes what was offered, though the sender's Buffer is used again meanwhile", async () => {
  const stored = { status: "stored", durability: "memory", copies: 1 } as const;
  const write = vi.fn(async (fragments: readonly Fragment[]) => fragments.map(() => stored));
  const repeater = new WriteRepeater(
    { writesColumns: false, write, setMetadata: async () => {} },
    { bytesMax: 1_000, notedMax: 1, batchMax: 1 },
  );
  const sample = { name: "up", labels: [], kind: Kind.gauge, flags: 0, value: 1 };
  const fragment = fragmentFromSamples("web-1", 1, [sample]);
  const sent = { ...fragment, bytes: Buffer.from(fragment.bytes) };
  repeater.offer([sent, sent], [stored, stored]);
  sent.bytes.fill(0);
  await vi.waitFor(() => expect(repeater.isWhole).toBe(true), { timeout: 30_000 });
  expect([...write.mock.calls[1]![0][0]!.bytes]).toEqual([...fragment.bytes]);
});

it("copies columns, and writes all their rows to a target that has none", async () => {
  const stored = { status: "stored", durability: "memory", copies: 1 } as const;
  const write = vi.fn(async (fragments: readonly Fragment[]) => fragments.map(() => stored));
  const repeater = new WriteRepeater(
    { writesColumns: false, write, setMetadata: async () => {} },
    { bytesMax: 1_000, notedMax: 1, batchMax: 1 },
  );
  const rows = [1, 2, 3].map((value) => fragmentFromSamples("web-1", value, [{ name: "up", value }]));
  const sent = columnFragmentOf(rows);
  repeater.offer([sent], [stored]);
  sent.columns!.values.fill(0);
  await repeater.settled();
  expect(write.mock.calls.flat(2)).toEqual(rows);
});
