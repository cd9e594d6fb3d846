import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";
import { collect, contentsOf, report } from "./contents.ts";
import { copyOf, openStore, t0, temporaryDirectory } from "./directory.ts";

const hourMs = 3_600_000;
const later = t0 + 10 * hourMs;

function values(first: number, count: number): Record<string, number> {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [`m${first + i}`, i]));
}

it("takes writes while hosts lose series by the thousand, and knows the same when it is opened again", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  const hosts = Array.from({ length: 1_000 }, (_, i) => `h${i}`);
  await store.write(hosts.map((hostId) => report(hostId, t0, values(0, 10))));
  await store.write(hosts.map((hostId) => report(hostId, later, values(8, 2))));
  await store.write([report("large", t0, values(0, 3_000)), report("gone", t0, values(0, 3))]);
  // This trim flushes the old samples, so that the next one works on the catalogue only.
  await store.trim(t0 - 10 * hourMs);

  let isDone = false;
  const trimming = store.trim(t0 + 5 * hourMs).finally(() => {
    isDone = true;
  });
  // Expired series that report again before or after their removal.
  const revived = new Set<string>();
  for (let i = 0; !isDone; i = (i + 7) % hosts.length) {
    revived.add(hosts[i]!);
    expect(await store.write([report(hosts[i]!, later + 1, values(5, 1))])).toMatchObject([
      { status: "stored" },
    ]);
    await setImmediate();
  }
  expect(revived.size).toBeGreaterThan(5);
  const { seriesRemoved, hostsRemoved } = await trimming;
  expect(hostsRemoved).toBe(2);
  expect(seriesRemoved).toBeGreaterThanOrEqual(1_000 * 8 + 3_003 - revived.size);

  const series = await collect(store.series({}));
  expect(series.map(({ hostId, series: own }) => [hostId, own.map(({ name }) => name)])).toEqual(
    hosts.toSorted().map((hostId) => [hostId, revived.has(hostId) ? ["m5", "m8", "m9"] : ["m8", "m9"]]),
  );
  const again = await openStore(await copyOf(directory));
  const asked = hosts.slice(0, 20);
  expect(await contentsOf(again, asked)).toEqual(await contentsOf(store, asked));
});

it("settles what is written while thousands of silent hosts are removed", async () => {
  let nowMs = t0;
  const directory = await temporaryDirectory();
  // Each write fills a generation, so after a few, writers wait for a flush.
  const options = { hostIdleMs: 1, generationBytes: 1 };
  const first = await openStore(directory, { now: () => nowMs });
  const silent = Array.from({ length: 2_000 }, (_, i) => `silent-${i}`);
  await first.write(silent.map((hostId, i) => report(hostId, t0, { m: i, [`own_${i}`]: 1 })));
  await first.write(silent.slice(0, 500).map((hostId) => report(hostId, later, { m: 1 })));
  await first.close();
  const store = await openStore(directory, { now: () => nowMs, options });
  nowMs = later;
  await store.trim(t0);
  await store.pack(Number.NEGATIVE_INFINITY);
  expect(await store.stats()).toMatchObject({ hosts: 2_000, hostsInMemory: 0 });

  let isDone = false;
  const trimming = store.trim(t0 + 5 * hourMs).finally(() => {
    isDone = true;
  });
  let written = 0;
  while (!isDone) {
    expect(await store.write([report("busy", later + written, { m: 1 })])).toMatchObject([
      { status: "stored" },
    ]);
    written++;
  }
  expect(written).toBeGreaterThan(6);
  expect(await trimming).toMatchObject({ hostsRemoved: 1_500, seriesRemoved: 1_500 * 2 + 500 });
  // The silent hosts that remain are evicted again.
  expect(await store.stats()).toMatchObject({ hosts: 501, series: 501, hostsInMemory: 1 });
});

it("trims a host that has no data by when it was described last, also after it was opened again, and for good", async () => {
  let nowMs = t0;
  const now = (): number => nowMs;
  const directory = await temporaryDirectory();
  const first = await openStore(directory, { now });
  await first.setMetadata("ghost", { os: "linux" });
  nowMs = t0 + hourMs;
  await first.setMetadata("ghost", { agent: "1.0.0" });
  await first.close();
  nowMs = later;
  const store = await openStore(directory, { now });
  expect(await store.trim(t0 + hourMs)).toMatchObject({ hostsRemoved: 0 });
  expect(await store.hosts({ limit: 10 })).toMatchObject([{ metadata: { agent: "1.0.0", os: "linux" } }]);
  expect(await store.trim(t0 + hourMs + 1)).toMatchObject({ hostsRemoved: 1 });
  for (const each of [store, await openStore(await copyOf(directory))])
    expect(await each.hosts({ limit: 10 })).toEqual([]);
});
