import { fragmentFromSamples, seriesKey } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { StoredHosts } from "@mon/store-engine/internal";
import { expect, it, vi } from "vitest";
import { collect } from "./contents.ts";
import { openStore, t0, temporaryDirectory } from "./directory.ts";

it("charges a selection for the series of a large host, and releases them", async () => {
  const store = await openStore(await temporaryDirectory());
  const count = 33_000;
  const samples = Array.from({ length: count }, (_, i) => ({
    name: "up",
    labels: { pod: `${i}` },
    value: 1,
  }));
  await store.write([fragmentFromSamples("large", t0, samples)]);
  await store.pack(Number.POSITIVE_INFINITY);
  let [held, peak] = [0, 0];
  const memory = {
    hold(bytes: number) {
      held += bytes;
      peak = Math.max(peak, held);
    },
    release(bytes: number) {
      held -= bytes;
    },
  };

  const hosts = await collect(store.select({ range: allTime, memory, splitsHosts: true }));
  expect(hosts.flatMap(({ runs }) => runs)).toHaveLength(count);
  expect(peak).toBeGreaterThan(300 * count);
  expect(held).toBe(0);
});

it("charges the last values of a large host as it gathers them, and before it reads an evicted one back", async () => {
  const directory = await temporaryDirectory();
  const store = await openStore(directory);
  const count = 17_000;
  const samples = Array.from({ length: count }, (_, i) => ({
    name: "up",
    labels: { instance: "large", pod: `${i}` },
    value: 1,
  }));
  await store.write([fragmentFromSamples("large", t0, samples)]);
  const charges: number[] = [];
  const hold = (bytes: number) => void charges.push(bytes);
  const [host] = await store.latest(["large"], undefined, undefined, { hold });
  const keys = host!.samples.map(seriesKey);
  expect([keys.length, keys]).toEqual([count, keys.toSorted()]);
  expect(charges.length).toBeGreaterThan(3);
  expect(charges.reduce((sum, bytes) => sum + bytes)).toBeGreaterThan(100 * count);
  const signal = AbortSignal.abort(new Error("gone"));
  await expect(store.latest(["large"], undefined, undefined, { signal })).rejects.toThrow("gone");
  await store.pack(Number.POSITIVE_INFINITY);
  await store.close();

  const reopened = await openStore(directory, { now: () => t0 });
  expect((await reopened.stats()).hostsInMemory).toBe(0);
  expect(reopened.isLatestCostly(t0)).toBe(true);
  const read = vi.spyOn(StoredHosts.prototype, "read");
  const memory = {
    hold(bytes: number) {
      if (bytes > 100 * count) throw new Error("no room");
    },
    release() {},
  };
  await expect(reopened.latest(["large"], undefined, undefined, memory)).rejects.toThrow("no room");
  await expect(collect(reopened.series({ memory }))).rejects.toThrow("no room");
  expect(read).not.toHaveBeenCalled();
});
