import { expect, it } from "vitest";
import { NumberedFleet, type NumberedSample, seriesPerHost } from "../../bench/writes/fleet.ts";
import { buildQueues } from "../../bench/writes/queues.ts";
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

it("gives each host to two senders of the control, in full requests", async () => {
  const layout = { hosts: 4, senders: 3, copies: 2, shards: 2, samplesPerRequest: 500 };
  const queues = await buildQueues(new NumberedFleet(4), layout, {
    startMs: t0,
    intervalMs: 5_000,
    scrapes: 2,
  });
  const samplesOf = (sender: number): number =>
    queues
      .filter((queue) => queue.sender === sender)
      .flatMap(({ requests }) => requests)
      .reduce((sum, { samples }) => sum + samples, 0);
  expect([0, 1, 2].map(samplesOf)).toEqual([3, 3, 2].map((hosts) => 2 * hosts * seriesPerHost));
  for (const { requests } of queues)
    for (const { samples } of requests.slice(0, -1)) expect(samples).toBe(500);
});
