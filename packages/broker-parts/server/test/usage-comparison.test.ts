import { fragmentFromSamples, Kind, MemoryStore } from "@mon/store";
import { expect, it } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { usageAt } from "../src/usage/usage-comparison.ts";

/** Like the stores' segments, it lists series that have no samples in the range. */
class CoarseStore extends MemoryStore {
  override series(): ReturnType<MemoryStore["series"]> {
    return super.series({});
  }
}

it("counts only the series that have samples shortly before the time", async () => {
  const atMs = Date.now() - 3_600_000;
  const store = new CoarseStore();
  await store.open();
  const fragments = Object.entries({ ended: -12, active: -4, later: 4 }).map(([name, minutes]) =>
    fragmentFromSamples("a", atMs + minutes * 60_000, [
      { name, labels: [], kind: Kind.gauge, value: 1, flags: 0 },
    ]),
  );
  await store.write(fragments);
  const selector = { matchers: [], signal: new AbortController().signal };
  const hosts = await collect(usageAt(store, selector, atMs, "before"));
  expect(hosts.flatMap(({ series }) => series.map((one) => one.series.name))).toEqual(["active"]);
  await store.close();
});
