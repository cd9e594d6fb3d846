import { expect, it } from "vitest";
import type { HostRuns, HostSeries, TimeRange } from "../src/index.ts";
import { selectInBatches } from "../src/read/select-in-batches.ts";

const series = { name: "up", labels: [], kind: 1 } as const;
const stepMs = 15_000;

/** Reads hosts that each have one series with `samples` samples, starting at time 0. */
async function select(hosts: number, samples: number, range: TimeRange) {
  const instants = Float64Array.from({ length: samples }, (_, i) => i * stepMs);
  const reads: { hosts: number; samples: number }[] = [];
  async function* listed(): AsyncGenerator<HostSeries> {
    for (let host = 0; host < hosts; host++) yield { hostId: `h${host}`, series: [series] };
  }
  const found: HostRuns[] = [];
  for await (const host of selectInBatches(listed(), range, {
    samplesPerRead: 1_000,
    breathe: async () => {},
    shareOf: () => 1 / 64,
    async read(batch, { startMs, endMs }) {
      const timestampsMs = instants.filter((ms) => ms >= startMs && ms <= endMs);
      reads.push({ hosts: batch.length, samples: batch.length * timestampsMs.length });
      const runs = timestampsMs.length === 0 ? [] : [{ series, timestampsMs, values: timestampsMs }];
      return batch.map(({ hostId }) => ({ hostId, runs, missing: startMs <= 0 ? ["a table"] : [] }));
    },
  }))
    found.push(host);
  const runs = [{ series, timestampsMs: instants, values: instants }];
  expect(found).toEqual(
    Array.from({ length: hosts }, (_, i) => ({ hostId: `h${i}`, runs, missing: ["a table"] })),
  );
  return reads;
}

it("fills batches up to their share of hosts, or their samples", async () => {
  const hostsOf = async (samples: number) =>
    (await select(130, samples, { startMs: 0, endMs: samples * stepMs - 1 })).map(({ hosts }) => hosts);
  expect(await hostsOf(2)).toEqual([64, 64, 2]);
  expect(await hostsOf(19)).toEqual([52, 52, 26]);
});

it("reads a host that has more than a batch may in stretches, and gives it whole", async () => {
  const reads = await select(2, 2_500, { startMs: 0, endMs: 2_500 * stepMs - 1 });
  expect(reads.map(({ samples }) => samples)).toEqual([1_000, 1_000, 500, 1_000, 1_000, 500]);
});

it("takes few reads for a range without an end", async () => {
  expect((await select(3, 10, { startMs: 0, endMs: Number.POSITIVE_INFINITY })).length).toBeLessThan(30);
});
