import { expect, it } from "vitest";
import { isIntact, type Piece } from "../src/fragment/piece.ts";
import {
  blockStart,
  encodeChunk,
  type Fragment,
  fragmentFromSamples,
  Kind,
  MemoryStore,
} from "../src/index.ts";
import { ColumnBuilder } from "../src/read/columns.ts";

it("removes exactly the fragments that are named, and not their neighbours", async () => {
  await using store = new MemoryStore();
  await store.open();
  const at = blockStart("web-1", 1_700_000_000_000) + 1_000;
  const [first, second, third] = [0, 0, 1].map((laterMs, value) => {
    const sample = { name: "up", labels: [], kind: Kind.gauge, value, flags: 0 };
    return fragmentFromSamples("web-1", at + laterMs, [sample]);
  }) as [Fragment, Fragment, Fragment];
  await store.write([first, second]);
  const partition = { hostId: "web-1", blockStartMs: at - 1_000 };
  expect(await store.removePieces(partition, [first, third])).toEqual({ removed: 1, left: 1 });
  for await (const { idLow } of store.exportPartition(partition)) expect(idLow).toBe(second.idLow);
  expect(await store.removePieces(partition, [second])).toEqual({ removed: 1, left: 0 });
  for await (const { hostId } of store.partitions())
    expect.fail(`expected no partition, got one of ${hostId}`);
  expect(await store.removePieces(partition, [second])).toEqual({ removed: 0, left: 0 });
  expect(await store.stats()).toMatchObject({ bytes: 0 });
});

it("takes a chunk for the fragments that it holds, and tells one whose bytes are not what its id names", async () => {
  await using store = new MemoryStore();
  await store.open();
  const blockStartMs = blockStart("web-1", 1_700_000_000_000);
  const builder = new ColumnBuilder(() => true);
  const fragments = [1, 2, 3].map((value) => {
    const sample = { name: "up", labels: [], kind: Kind.gauge, value, flags: 0 };
    return fragmentFromSamples("web-1", blockStartMs + value, [sample]);
  });
  for (const { timestampMs, bytes } of fragments) builder.add(timestampMs, bytes);
  const { joined: bytes, idHigh, idLow } = encodeChunk(builder.take());
  const chunk: Piece = { kind: "chunk", timestampMs: blockStartMs, idHigh, idLow, bytes };
  const partition = { hostId: "web-1", blockStartMs };
  await store.addPieces(partition, [chunk]);
  const pieces = [];
  for await (const piece of store.pieces(partition)) pieces.push(piece);
  expect(pieces).toEqual(fragments.map(({ hostId: _, ...named }) => ({ kind: "fragment", ...named })));
  for (const piece of [chunk, pieces[0]!]) {
    expect(isIntact(piece)).toBe(true);
    expect(isIntact({ ...piece, bytes: piece.bytes.with(3, piece.bytes[3]! ^ 1) })).toBe(false);
  }
});
