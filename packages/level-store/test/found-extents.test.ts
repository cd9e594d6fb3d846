import { expect, it } from "vitest";
import { collect, report } from "./contents.ts";
import { flushAll, openStore, t0, temporaryDirectory } from "./directory.ts";

const hosts = Array.from({ length: 120 }, (_, n) => 100 + n);
const steps = Array.from({ length: 30 }, (_, step) => step);
const timeOf = (step: number) => t0 + step * 300_000;
/** Hosts have 1 to 11 metrics, so their rows end at every position of a run. */
const metricsOf = (host: number) => Array.from({ length: 1 + (host % 11) }, (_, metric) => metric);
/** The values do not compress, so each metric takes several blocks. */
const sampleOf = (host: number, metric: number, step: number) => Math.sin(host * 1_000 + metric * 50 + step);

it("gives each host its own samples when extents span many rows, blocks and segments", async () => {
  await using store = await openStore(await temporaryDirectory());
  for (const step of steps) {
    const valuesOf = (host: number) => metricsOf(host).map((m) => [`m${m}`, sampleOf(host, m, step)]);
    await store.write(
      hosts.map((host) => report(`h${host}`, timeOf(step), Object.fromEntries(valuesOf(host)))),
    );
    if (step % 10 === 9) await flushAll(store);
  }

  const found = await collect(store.select({ range: { startMs: t0, endMs: timeOf(steps.length) } }));
  const read = found.flatMap(({ hostId, runs }) =>
    runs.map(({ series, timestampsMs, values }) => `${hostId} ${series.name} ${timestampsMs} ${values}`),
  );
  const written = hosts.flatMap((host) =>
    metricsOf(host).map(
      (m) => `h${host} m${m} ${steps.map(timeOf)} ${steps.map((step) => sampleOf(host, m, step))}`,
    ),
  );
  expect(read.sort()).toEqual(written.sort());
  expect((await store.stats()).segments?.count).toBeGreaterThan(1);
});
