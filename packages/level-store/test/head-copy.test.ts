import { allTime } from "@mon/store/internal";
import type { SnapshotData } from "@mon/store-engine/internal";
import { SnapshotReader } from "@mon/store-engine/internal";
import { expect, it } from "vitest";
import { collect, report } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

it("sends each shape of the head to a worker once, however many batches use it", async () => {
  const store = await openStore(await temporaryDirectory());
  // Each host has 10 metrics that the previous one lacks.
  const written = Array.from({ length: 40 }, (_, host) =>
    Object.fromEntries(Array.from({ length: 500 }, (_, i) => [`m${10 * host + i}`, 1_000 * host + i])),
  );
  await store.write(written.map((values, host) => report(`web-${10 + host}`, t0, values)));
  const snapshot = (await store.snapshot({ selectors: [[]], range: allTime }))!;
  const data = structuredClone(snapshot.data) as SnapshotData;
  expect(data.head.batches.length).toBeGreaterThan(2);
  expect(data.head.shapes.starts).toHaveLength(890 + 1);

  const inWorker = new SnapshotReader().open(data);
  const read = async (value: string) => {
    const hosts = await collect(
      inWorker.select({ range: allTime, matchers: [{ label: "__name__", type: "=~", value }] }),
    );
    return hosts.map(({ runs }) =>
      Object.fromEntries(runs.map(({ series, values }) => [series.name, values[0]])),
    );
  };
  expect(await read(".+")).toEqual(written);
  expect(await read("m0|m889")).toEqual([{ m0: 0 }, { m889: 39_499 }]);
  snapshot.release([]);
});

it("copies only the shard of the instances that a worker will read", async () => {
  const store = await openStore(await temporaryDirectory());
  const hostIds = Array.from({ length: 40 }, (_, host) => `web-${10 + host}`);
  await store.write(hostIds.map((hostId) => report(hostId, t0, { up: 1 })));
  const read: string[] = [];
  for (const index of [0, 1]) {
    const instanceShard = { index, count: 2 };
    const snapshot = (await store.snapshot({ selectors: [[]], range: allTime, instanceShard }))!;
    const data = snapshot.data as SnapshotData;
    const hosts = await collect(new SnapshotReader().open(data, instanceShard).select({ range: allTime }));
    expect(data.head.targets.starts).toHaveLength(hosts.length + 1);
    read.push(...hosts.map(({ hostId }) => hostId));
    snapshot.release([]);
  }
  expect(read.sort()).toEqual(hostIds);
});
