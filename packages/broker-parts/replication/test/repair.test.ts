import { sleep } from "@mon/base/internal";
import { blockMs, blockStart, fragmentFromSamples, Kind } from "@mon/store";
import { unknownChecksum } from "@mon/store/internal";
import { expect, it, vi } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { MemoryReplicaStore } from "../../../../tools/harness/memory-replica-store.ts";
import { partitionChecksum } from "../src/checksum.ts";
import { Repair } from "../src/repair.ts";
import { partitionOf } from "./sim/sim-store.ts";
import { atMs, Bench, report, ringsOf } from "./support.ts";

const hostId = "web-1";
const startMs = blockStart(hostId, atMs) - 5 * blockMs;
const rings = ringsOf("ab");
const refuse = (): Promise<never> => Promise.reject(new Error("refused"));

function repairOf(bench: Bench, nodeId: string, retentionMs?: number): Repair {
  const { book, copier, store } = bench.broker(nodeId);
  const deps = { nodeId, store, book, copier, clusterTimeMs: () => atMs };
  return new Repair(deps, { pageSize: 2, ...(retentionMs === undefined ? {} : { retentionMs }) });
}

it("R26: owners that differ copy from each other what they lack, and are equal then", async () => {
  const bench = new Bench("ab", rings);
  const fragments = Array.from({ length: 20 }, (_, i) => report(hostId, startMs + (i % 5) * blockMs + i, i));
  const [a, b] = [bench.broker("a").store, bench.broker("b").store];
  await bench.settle(a.write(fragments.slice(0, 12)));
  await bench.settle(b.write(fragments.slice(8)));
  expect(await bench.settle(repairOf(bench, "a").round())).toMatchObject({ differed: 5, pieces: 8 });
  expect(await bench.settle(repairOf(bench, "b").round())).toMatchObject({ pieces: 8, absent: [] });
  expect(a.names).toEqual(b.names);
  const again = await bench.settle(repairOf(bench, "a").round());
  expect(again).toEqual({ compared: 5, differed: 0, pieces: 0, bytes: 0, absent: [] });
});

it("R26: one of 60 hours is decoded if one differs", async () => {
  const bench = new Bench("ab", rings);
  const fragments = Array.from({ length: 60 }, (_, i) => report(hostId, startMs - i * blockMs));
  await bench.settle(bench.broker("a").store.write(fragments.toSpliced(7, 1)));
  await bench.settle(bench.broker("b").store.write(fragments));
  const read = vi.spyOn(bench.broker("b").store, "read");
  const result = await bench.settle(repairOf(bench, "a").round());
  expect(result).toMatchObject({ compared: 60, differed: 1, pieces: 1 });
  expect(read).toHaveBeenCalledOnce();
});

it.each([
  { peer: "current", decoded: 1, differed: 1 },
  { peer: "of 0.5.0", decoded: 0, differed: 50 },
])(
  "R26: of 50 hosts in one hour, one that differs is repaired from a peer that is $peer",
  async (expected) => {
    const bench = new Bench("ab", rings);
    if (expected.peer !== "current")
      bench.instead.set("b", { checksums: async ({ epoch }) => ({ status: "ok", epoch, value: undefined }) });
    const hourEndMs = (Math.floor(startMs / blockMs) + 1) * blockMs;
    const fragments = Array.from({ length: 50 }, (_, i) => report(`web-${i}`, hourEndMs - 1));
    await bench.settle(bench.broker("a").store.write(fragments.toSpliced(7, 1)));
    await bench.settle(bench.broker("b").store.write(fragments));
    const read = vi.spyOn(bench.broker("b").store, "read");
    const result = await bench.settle(repairOf(bench, "a").round());
    expect(result).toMatchObject({ compared: 50, differed: expected.differed, pieces: 1 });
    expect(read).toHaveBeenCalledTimes(expected.decoded);
    expect(bench.broker("a").store.has(fragments[7]!)).toBe(true);
  },
);

it("R26: copies are decoded if their stored checksums are unknown, and are then found to be equal", async () => {
  const bench = new Bench("ab", rings);
  for (const { store } of [bench.broker("a"), bench.broker("b")]) {
    await bench.settle(store.write([report(hostId, startMs)]));
    vi.spyOn(store, "checksums").mockResolvedValue(BigUint64Array.of(unknownChecksum));
  }
  const read = vi.spyOn(bench.broker("b").store, "read");
  expect(await bench.settle(repairOf(bench, "a").round())).toMatchObject({ compared: 1, differed: 0 });
  expect(read).toHaveBeenCalledOnce();
});

it("R26: what is still written to is not compared, and nothing past retention is copied", async () => {
  const bench = new Bench("ab", rings);
  const fragments = [report(hostId, startMs), report(hostId, startMs + 3 * blockMs), report(hostId, atMs)];
  await bench.settle(bench.broker("a").store.write(fragments));
  const result = await bench.settle(repairOf(bench, "b", 4 * blockMs).round());
  expect(result).toMatchObject({ compared: 1, pieces: 1 });
  const held = fragments.map((fragment) => bench.broker("b").store.has(fragment));
  expect(held).toEqual([false, true, false]);
});

it("R26: a member that does not answer is named, and the others are compared with", async () => {
  const bench = new Bench("abc", ringsOf("abc", 1, 3));
  await bench.settle(bench.broker("b").store.write([report(hostId, startMs)]));
  bench.instead.set("a", { hourChecksums: () => Promise.reject(new Error("no route")) });
  const result = await bench.settle(repairOf(bench, "c").round());
  expect(result).toMatchObject({ pieces: 1, absent: ["a: no route"] });
});

/** Gives a store one damaged part, of the first three blocks. @returns the steps that were taken on it */
function damage(bench: Bench, nodeId: string): string[] {
  const steps: string[] = [];
  const range = { startMs, endMs: startMs + 2 * blockMs };
  const step = (name: string) => async (): Promise<void> => void steps.push(name);
  Object.assign(bench.broker(nodeId).store, {
    losses: () => [range],
    damagedParts: () => [{ name: "part", range, salvage: step("salvage"), discard: step("discard") }],
  });
  return steps;
}

it("R26: a damaged part is discarded after the partitions of its range have been copied", async () => {
  const bench = new Bench("ab", rings);
  const fragments = [-1, 0, 2, 3].map((block) => report(hostId, startMs + block * blockMs));
  await bench.settle(bench.broker("b").store.write(fragments));
  const steps = damage(bench, "a");
  const results = await bench.settle(collect(repairOf(bench, "a").replaceDamaged()));
  expect(results).toMatchObject([{ part: "part", pieces: 2, absent: [] }]);
  expect(fragments.map((fragment) => bench.broker("a").store.has(fragment))).toEqual([
    false,
    true,
    true,
    false,
  ]);
  expect(steps).toEqual(["salvage", "discard"]);
});

it.each<[string, (bench: Bench) => unknown, string[]]>([
  ["has a loss of the same time", (bench) => damage(bench, "b"), []],
  ["cannot list its losses", (bench) => bench.instead.set("b", { losses: refuse }), []],
  ["cannot send a partition", (bench) => bench.instead.set("b", { pull: refuse }), ["salvage"]],
])("R26: a damaged part stays while another member %s", async (_, prepare, expected) => {
  const bench = new Bench("ab", rings);
  await bench.settle(bench.broker("b").store.write([report(hostId, startMs)]));
  const steps = damage(bench, "a");
  prepare(bench);
  const results = await bench.settle(collect(repairOf(bench, "a").replaceDamaged()));
  expect(results).toMatchObject([{ absent: [expect.stringMatching(/^b: /)] }]);
  expect(steps).toEqual(expected);
});

it("R26: a damaged part stays in a cluster that keeps one copy", async () => {
  const bench = new Bench("ab", ringsOf("ab", 1, 1));
  const steps = damage(bench, "a");
  await bench.settle(collect(repairOf(bench, "a").replaceDamaged()));
  expect(steps).toEqual([]);
});

it("R26: a checksum is of what readers see, however it is packed", async () => {
  const sample = (name: string, value: number, flags = 0) => ({
    name,
    labels: [],
    kind: Kind.gauge,
    value,
    flags,
  });
  const checksum = async (...fragments: ReturnType<typeof report>[]): Promise<string> => {
    await using store = new MemoryReplicaStore();
    await store.open();
    await store.write(fragments);
    return await partitionChecksum(store, partitionOf(fragments[0]!));
  };
  const both = await checksum(fragmentFromSamples(hostId, startMs, [sample("v", 1), sample("w", 2)]));
  const apart = await checksum(
    fragmentFromSamples(hostId, startMs, [sample("w", 2)]),
    fragmentFromSamples(hostId, startMs, [sample("v", 1)]),
  );
  expect(apart).toBe(both);
  // A value that loses the fold at its timestamp does not affect the checksum.
  const folded = await checksum(
    fragmentFromSamples(hostId, startMs, [sample("w", 2)]),
    fragmentFromSamples(hostId, startMs, [sample("v", 1)]),
    fragmentFromSamples(hostId, startMs, [sample("v", 0.5)]),
  );
  expect(folded).toBe(both);
  const others = [
    fragmentFromSamples(hostId, startMs, [sample("v", 2), sample("w", 1)]),
    fragmentFromSamples(hostId, startMs, [sample("v", 1), sample("w", 2, 1)]),
    fragmentFromSamples(hostId, startMs + 1, [sample("v", 1), sample("w", 2)]),
  ];
  const checksums = await Promise.all(others.map((fragment) => checksum(fragment)));
  expect(new Set([both, ...checksums]).size).toBe(4);
});

it.each([
  { checksumMs: 1, limits: [1, 2, 4, 8, 16, 9] },
  { checksumMs: 2_000, limits: Array(40).fill(1) },
])(
  "asks for as many checksums as a peer computes in time, at $checksumMs ms each",
  async ({ checksumMs, limits }) => {
    const bench = new Bench("ab", rings);
    const source = bench.broker("b");
    await bench.settle(source.store.write(Array.from({ length: 40 }, (_, i) => report(`web-${i}`, startMs))));
    const asked: number[] = [];
    bench.instead.set("b", {
      async checksums(request) {
        if (request.isFolded) {
          asked.push(request.partitions.length);
          await sleep(source.clock, checksumMs * request.partitions.length);
        }
        return await source.server.checksums(request);
      },
    });
    const repair = new Repair({
      ...bench.broker("a"),
      nodeId: "a",
      clusterTimeMs: () => atMs + bench.loop.now,
    });
    expect(await bench.settle(repair.round(), 600_000)).toMatchObject({ pieces: 40, absent: [] });
    expect(asked).toEqual(limits);
  },
);
