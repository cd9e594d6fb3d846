import { type Fragment, fragmentFromSamples, type WriteFate } from "@mon/store";
import { Catalogue, HostState, ruleHostId } from "@mon/store/internal";
import { Merger, StoredHosts } from "@mon/store-engine/internal";
import { expect, it, vi } from "vitest";
import type { LevelStore, LevelStoreOptions } from "../src/index.ts";
import { collect } from "./contents.ts";
import { copyOf, openStore, t0, temporaryDirectory } from "./directory.ts";

const hostBytesMax = 1_100_000;
const hourMs = 3_600_000;

const range = (count: number, first = 0) => Array.from({ length: count }, (_, i) => first + i);

function reportOf(hostId: string, timestampMs: number, pods: readonly number[], isScraped = true): Fragment {
  const labelsOf = (pod: number) => ({ ...(isScraped && { instance: hostId }), pod: `${hostId}-${pod}` });
  return fragmentFromSamples(
    hostId,
    timestampMs,
    pods.map((pod) => ({ name: "m", labels: labelsOf(pod), value: 1 })),
  );
}

async function open(options: LevelStoreOptions = {}) {
  const clock = { ms: t0 };
  const directory = await temporaryDirectory();
  const deps = { now: () => clock.ms, options: { hostBytesMax, ...options } };
  return { clock, directory, deps, store: await openStore(directory, deps) };
}

/** Writes a report of each device, in batches. */
async function writeDevices(
  store: LevelStore,
  devices: readonly number[],
  timestampMs: number,
  isScraped = true,
) {
  const fates: WriteFate[] = [];
  for (let at = 0; at < devices.length; at += 50) {
    const batch = devices.slice(at, at + 50);
    fates.push(
      ...(await store.write(batch.map((i) => reportOf(`device-${i}`, timestampMs, [0], isScraped)))),
    );
  }
  return fates;
}

async function samplesIn(store: LevelStore) {
  const found = await collect(store.select({ range: { startMs: t0 - 48 * hourMs, endMs: t0 + hourMs } }));
  return found.flatMap(({ runs }) => runs).reduce((sum, { values }) => sum + values.length, 0);
}

const storedIn = (fates: readonly WriteFate[]) =>
  fates.flatMap(({ status }, i) => (status === "stored" ? i : []));

it.each([true, false])(
  "keeps the devices that fit, and refuses the others each time (scraped: %s)",
  async (isScraped) => {
    const { store, clock, directory, deps } = await open();
    const rounds: WriteFate[][] = [];
    for (let round = 0; round < 3; round++, clock.ms += 15_000)
      rounds.push(await writeDevices(store, range(2_000), clock.ms, isScraped));
    const read = vi.spyOn(StoredHosts.prototype, "fillsOf");
    rounds.push(await writeDevices(store, range(2_500), clock.ms, isScraped));
    expect(read).not.toHaveBeenCalled();
    read.mockRestore();

    const kept = storedIn(rounds[3]!);
    expect(kept).toEqual(storedIn(rounds[2]!));
    expect(kept.length).toBeGreaterThan(600);
    expect(rounds[3]!.at(-1)).toMatchObject({
      status: "rejected",
      refusedSamples: [0],
      memoryReason: `the store has no memory for more series: ${kept.length} series of ${kept.length} hosts fill its 1 MiB`,
    });
    expect(await store.stats()).toMatchObject({ hosts: 2_000, hostsInMemory: kept.length });
    const acknowledged = storedIn(rounds.flat()).length;
    expect(await samplesIn(store)).toBe(acknowledged);
    expect(await samplesIn(await openStore(await copyOf(directory), deps))).toBe(acknowledged);

    clock.ms += 320_000;
    expect(storedIn(await writeDevices(store, range(500, 2_000), clock.ms, isScraped))).toHaveLength(500);
  },
);

it("refuses only the new series of a target that fills the memory", async () => {
  const { store, clock } = await open();
  for (let first = 0; first < 5_000; first += 500)
    await store.write([reportOf("big", ++clock.ms, range(500, first))]);
  const { series } = await store.stats();
  expect(series).toBeLessThan(3_500);
  const [fate] = await store.write([reportOf("big", ++clock.ms, [0, 9_999])]);
  expect(fate).toMatchObject({
    status: "stored",
    refusedSamples: [1],
    memoryReason: expect.stringContaining(`${series} series`),
  });
  expect(await samplesIn(store)).toBe(series + 1);
});

it("takes any number of hosts that report once, and does not load them all when it opens again", async () => {
  const { store, directory, deps } = await open({ generationBytes: 1_000_000 });
  expect(storedIn(await writeDevices(store, range(6_000), t0))).toHaveLength(6_000);
  const reopened = await openStore(await copyOf(directory), deps);
  const { hosts, hostsInMemory } = await reopened.stats();
  expect([hosts, hostsInMemory < 3_000]).toEqual([6_000, true]);
});

it("makes room for hosts while a flush writes its segments", async () => {
  const { store, directory, deps } = await open();
  await writeDevices(store, range(500), t0);
  const building = Promise.withResolvers<() => void>();
  const { build } = Merger.prototype;
  using _ = vi.spyOn(Merger.prototype, "build").mockImplementationOnce(async function (
    this: Merger,
    ...args
  ) {
    await new Promise<void>(building.resolve);
    return await build.apply(this, args);
  });
  const packing = store.pack(Number.POSITIVE_INFINITY);
  const release = await building.promise;
  expect(storedIn(await writeDevices(store, range(1_500, 500), t0))).toHaveLength(1_500);
  expect((await store.stats()).hostsInMemory).toBeLessThan(1_500);
  release();
  await packing;
  expect(await samplesIn(store)).toBe(2_000);
  expect(await samplesIn(await openStore(await copyOf(directory), deps))).toBe(2_000);
});

it("takes the history of more hosts than fit", async () => {
  const { store, clock } = await open();
  for (const hoursAgo of [3, 2, 1]) {
    clock.ms += 1_000;
    expect(storedIn(await writeDevices(store, range(1_500), t0 - hoursAgo * hourMs))).toHaveLength(1_500);
  }
});

it("retires the ended series of a live host before it refuses new ones", async () => {
  const { store, clock } = await open();
  await store.write([reportOf("node", t0, [0])]);
  for (let first = 500; first < 6_000; first += 500) {
    clock.ms += 1_000;
    const [fate] = await store.write([reportOf("node", t0 - 10 * hourMs + first, range(500, first))]);
    expect(fate).toEqual({ status: "stored", durability: "fsync", copies: 1 });
  }
});

it("keeps the scraped series of a hand-over as compactly as written ones", async () => {
  const { store: source } = await open();
  const report = reportOf("big", t0, range(1_000));
  await source.write([report]);
  await source.pack(Number.POSITIVE_INFINITY);
  const [partition] = await collect(source.partitions());
  const { store, directory, deps } = await open();
  const apart = vi.spyOn(HostState.prototype, "setUnlisted");
  await store.addPieces(partition!, await collect(source.pieces(partition!)));
  expect(apart).not.toHaveBeenCalled();
  apart.mockRestore();

  const expected = await source.latest(["big"]);
  expect(expected[0]!.samples).toHaveLength(1_000);
  expect(await store.latest(["big"])).toEqual(expected);
  expect(await (await openStore(await copyOf(directory), deps)).latest(["big"])).toEqual(expected);
  await store.write([reportOf("big", t0 + 1, [0, 1_000])]);
  expect(await samplesIn(await openStore(await copyOf(directory), deps))).toBe(1_002);
});

it("stores the broker's own series after a large host has exceeded the limit", async () => {
  const { store, clock } = await open();
  await store.write([reportOf("big", clock.ms, range(3_500))]);
  const [refused] = await store.write([reportOf("big", ++clock.ms, [9_999])]);
  expect(refused).toMatchObject({ status: "rejected", memoryReason: expect.any(String) });
  const own = ruleHostId("recorder", "m");
  const fates = [];
  for (const pods of [[0], range(1_000), [1_000]])
    fates.push(...(await store.write([reportOf("big", ++clock.ms, [0]), reportOf(own, clock.ms, pods)])));
  expect(storedIn(fates)).toEqual([0, 1, 2, 3, 4]);
});

it("folds the overlapping chunks of a large host's hand-overs when it converts them", async () => {
  const options = { hostBytesMax: 64 * 2 ** 20 };
  const { store } = await open(options);
  const reports = [reportOf("big", t0, range(5_000)), reportOf("big", t0 + 1, range(5_000, 1_000))];
  for (const own of [reports.slice(0, 1), reports]) {
    const { store: source } = await open(options);
    await source.write(own);
    await source.pack(Number.POSITIVE_INFINITY);
    for (const partition of await collect(source.partitions()))
      await store.addPieces(partition, await collect(source.pieces(partition)));
  }
  await store.pack(Number.POSITIVE_INFINITY);
  const [host] = await collect(store.select({ range: { startMs: t0, endMs: t0 + 1 } }));
  const byLength = Map.groupBy(host!.runs, ({ timestampsMs }) => timestampsMs.join());
  expect(Object.fromEntries(Array.from(byLength, ([times, { length }]) => [times, length]))).toEqual({
    [t0]: 1_000,
    [`${t0},${t0 + 1}`]: 4_000,
    [t0 + 1]: 1_000,
  });
});

it("refuses new hosts when there are too many to search, but no known ones", async () => {
  const { store } = await open();
  await writeDevices(store, [0], t0);
  using hosts = vi.spyOn(Catalogue.prototype, "hosts", "get").mockReturnValue(167_000);
  expect(storedIn(await writeDevices(store, [0, 1], t0 + 1))).toEqual([0, 1]);
  hosts.mockReturnValue(168_000);
  const fates = await writeDevices(store, [0, 1, 2], t0 + 2);
  expect(storedIn(fates)).toEqual([0, 1]);
  expect(fates[2]).toMatchObject({
    memoryReason: expect.stringContaining("168000 hosts, most of them silent"),
  });
});
