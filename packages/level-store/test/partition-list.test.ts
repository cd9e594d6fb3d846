import { blockMs, blockStart, encodeChunk, fragmentFromSamples, Kind } from "@mon/store";
import { comparePartitions } from "@mon/store/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { collect, report } from "./contents.ts";
import { flushAll, openStore, t0, temporaryDirectory } from "./directory.ts";

it("names partitions in order, each once, and from any of them on, wherever they are", async () => {
  const places = fc.record({
    hostId: fc.constantFrom("a", "a.b", "a-1", "A", "b"),
    hour: fc.integer({ min: -3, max: 3 }),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(places), fc.array(places), async (packed, recent) => {
      const store = await openStore(await temporaryDirectory());
      const write = async (all: typeof packed): Promise<void> => {
        for (const { hostId, hour } of all)
          await store.write([report(hostId, t0 + hour * blockMs, { up: 1 })]);
      };
      await write(packed);
      await flushAll(store);
      await write(recent);
      const all = await collect(store.partitions());
      const names = new Set([...packed, ...recent].map(({ hostId, hour }) => `${hostId} ${hour}`));
      expect(all).toHaveLength(names.size);
      expect(all).toEqual(all.toSorted(comparePartitions));
      for (const [i, partition] of all.entries())
        expect(await collect(store.partitions(partition))).toEqual(all.slice(i + 1));
      await store.close();
    }),
    { numRuns: 15 },
  );
});

it("names each partition once where some have hundreds of chunks, and others one", async () => {
  const store = await openStore(await temporaryDirectory());
  const series = { name: "up", labels: [], kind: Kind.gauge };
  const hostIds = Array.from({ length: 100 }, (_, i) => `web-${i}`);
  const partitions = hostIds.map((hostId) => ({ hostId, blockStartMs: blockStart(hostId, t0) }));
  await Promise.all(
    partitions.map((partition, i) => {
      const pieces = Array.from({ length: i % 40 === 0 ? 200 : 1 }, (_, second) => {
        const timestampsMs = Float64Array.of(partition.blockStartMs + second * 1_000);
        const column = { series, timestampsMs, values: Float64Array.of(1), flags: new Uint32Array(1) };
        const { idHigh, idLow, joined: bytes } = encodeChunk([column]);
        return { kind: "chunk", timestampMs: partition.blockStartMs, idHigh, idLow, bytes } as const;
      });
      return store.addPieces(partition, pieces);
    }),
  );
  expect(await collect(store.partitions())).toEqual(partitions.toSorted(comparePartitions));
});

it("names the partitions of a large fleet in order, although some start together, and joins its targets", async () => {
  await using store = await openStore(await temporaryDirectory());
  const hostIds = Array.from({ length: 10_001 }, (_, i) => `device-${(i * 7_919) % 10_007}`);
  await store.write(hostIds.map((hostId) => report(hostId, t0, { up: 1 })));
  await flushAll(store);
  const partitions = hostIds
    .map((hostId) => ({ hostId, blockStartMs: blockStart(hostId, t0) }))
    .sort(comparePartitions);
  const tied = partitions.findIndex((one, i) => one.blockStartMs === partitions[i + 1]?.blockStartMs);
  expect(tied).toBeGreaterThan(-1);
  expect(await collect(store.partitions())).toEqual(partitions);
  expect(await collect(store.partitions(partitions[tied]))).toEqual(partitions.slice(tied + 1));

  const range = { startMs: t0, endMs: t0 };
  expect(await store.targets({ range, joinsPlainTargets: true })).toEqual([{ hostId: "*", labels: [] }]);
  expect(await store.targets({ range })).toHaveLength(hostIds.length);
  const scrapes = [
    ["a", "a"],
    ["b", "b"],
    ["c", "c:80"],
    ["dd", "d"],
  ] as const;
  await store.write(
    scrapes.map(([hostId, instance]) =>
      fragmentFromSamples(hostId, t0, [{ name: "up", labels: { instance }, value: 1 }]),
    ),
  );
  const joined = await store.targets({ range, joinsPlainTargets: true });
  expect(joined!.map(({ hostId, labels }) => `${hostId} ${labels[0]?.value}`).sort()).toEqual([
    "* *",
    "* undefined",
    "c c:80",
    "dd d",
  ]);
});
