import { expect, it } from "vitest";
import { NumberedFleet, type NumberedSample, seriesPerHost } from "../../bench/writes/fleet.ts";
import { Shards } from "../../bench/writes/shards.ts";
import { encodeWrite } from "../../harness/encode-write.ts";

const t0 = 1_800_000_000_000;

it("encodes a sample as a sender does", () => {
  const fleet = new NumberedFleet(2);
  const up = fleet.scrape(1, t0).at(-5)!;
  const labels = { __name__: "up", instance: "127.1.0.1:9100", job: "node", region: "r1" };
  expect(fleet.encode([up])).toEqual(encodeWrite([{ labels, samples: [[t0, 1]] }]));
});

it("sends each series through one shard, in requests that are full or due", async () => {
  const fleet = new NumberedFleet(10);
  const requests: (readonly NumberedSample[])[] = [];
  const shards = new Shards(2, t0, async (samples) => void requests.push(samples));
  for (let host = 0; host < 9; host++) await shards.add(fleet.scrape(host, t0), t0);
  await shards.add(fleet.scrape(9, t0), t0 + 5_000);
  await shards.add(fleet.scrape(0, t0 + 5_000).slice(0, 1), t0 + 5_000);
  await shards.drain(t0 + 5_000);
  const rest = 5 * seriesPerHost - 2_000;
  expect(requests.map(({ length }) => length).sort((a, b) => b - a)).toEqual([2_000, 2_000, rest, rest, 1]);
  for (const samples of requests) expect(new Set(samples.map(({ series }) => series % 2)).size).toBe(1);
});
