import fc from "fast-check";
import { expect, it } from "vitest";
import { Catalogue } from "../src/catalogue/catalogue.ts";
import { listMetricsInTurns } from "../src/catalogue/metric-list.ts";
import type { Kind, Series } from "../src/index.ts";

const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 31));
const hostId = fc.constantFrom("a", "b", "c");
const series: fc.Arbitrary<Series> = fc.record({
  name: fc.constantFrom("m", "n"),
  labels: fc.constantFrom([], [{ name: "disk", value: "sda" }], [{ name: "disk", value: "sdb" }]),
  kind: fc.constantFrom<Kind>(1, 2),
});
const ownSeries = fc.uniqueArray(series, {
  selector: ({ name, labels }) => `${name}/${labels[0]?.value}`,
  maxLength: 6,
});

it("counts the metrics of hosts that come back with other series than they were evicted with", async () => {
  const breathe = (): Promise<void> => Promise.resolve();
  await fc.assert(
    fc.asyncProperty(fc.array(fc.tuple(hostId, ownSeries, fc.boolean())), async (steps) => {
      const [evicting, whole] = [new Catalogue(), new Catalogue()];
      for (const [id, all, isEvicted] of steps) {
        whole.forget([id]);
        evicting.restore(id, () => {});
        evicting.forget([id]);
        for (const catalogue of [evicting, whole]) {
          const host = catalogue.ensureHost(id);
          for (const one of all) catalogue.addSeries(host, one);
        }
        if (isEvicted) evicting.evict([id]);
        const [found, expected] = await Promise.all(
          [evicting, whole].map((catalogue) => listMetricsInTurns(catalogue, {}, breathe)),
        );
        expect(found).toEqual(expected);
      }
    }),
    { seed },
  );
});
