import { fragmentFromSamples } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { expect, it } from "vitest";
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
