import { fragmentFromSamples, type SampleInput } from "@mon/store";
import { expect, it } from "vitest";
import { LimitedSeriesLog } from "../src/limited-series.ts";

function reject(log: LimitedSeriesLog, hostId: string, samples: readonly SampleInput[]): void {
  const fate = { status: "rejected", reason: "", refusedSamples: [...samples.keys()] } as const;
  log.add(fragmentFromSamples(hostId, 1, samples), fate);
}

const requests = Array.from({ length: 100 }, (_, id) => ({
  name: "requests",
  value: 1,
  labels: { id: `${id}` },
}));

it("finds the metric with the most rejected samples after thousands of others, and keeps a few of its series", () => {
  const log = new LimitedSeriesLog(() => 0);
  reject(
    log,
    "a",
    Array.from({ length: 5_000 }, (_, i) => ({ name: `m${i}`, value: 1 })),
  );
  reject(log, "a", requests);
  expect(log.recent()).toMatchObject([
    { hostId: "a", samples: 5_100, metric: "requests", examples: { length: 32 } },
  ]);
});

it("remembers a limited number of hosts, for ten minutes", () => {
  let nowMs = 0;
  const log = new LimitedSeriesLog(() => nowMs);
  for (let host = 0; host < 100; host++) reject(log, `h${host}`, requests);
  expect(log.recent()).toHaveLength(32);
  nowMs = 600_001;
  expect(log.recent()).toEqual([]);
});
