import { readFile } from "node:fs/promises";
import { fragmentFromSamples } from "@mon/store";
import { expect, it } from "vitest";
import { PlainRedisStore } from "../src/index.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const t = 1_800_000_000_000;

it.each([
  [2, true],
  [4, false],
])("reads the keys of version %i of the plain layout", async (version, hashTags) => {
  const fixture = await readFile(new URL(`fixtures/plain-${version}.json`, import.meta.url), "utf8");
  await server.redis.flushall();
  for (const [name, ...args] of JSON.parse(fixture)) await server.redis.call(name, ...args);
  const options = { retentionMs: Infinity, hostRetentionMs: Infinity, hashTags };
  await using other = new PlainRedisStore({
    servers: server.options,
    now: () => t,
    options: { hashTags: !hashTags },
  });
  await expect(other.open()).rejects.toThrow(`set store.redis.hashTags to ${hashTags}`);
  await using store = new PlainRedisStore({ servers: server.options, now: () => t + 60_000, options });
  await store.open();

  const points: string[] = [];
  for await (const { columns, missing } of store.read({ hostId: "web-1", startMs: t, endMs: t + 60_000 })) {
    expect(missing).toEqual([]);
    for (const { series, timestampsMs, values, flags } of columns)
      for (const [i, value] of values.entries())
        points.push(`${series.name}/${series.labels.length} ${timestampsMs[i]! - t} ${value} ${flags[i]}`);
  }
  expect(points.sort()).toEqual(["load1/0 0 2 0", "load1/0 15000 Infinity 0", "requests_total/1 0 1042 1"]);
  expect(await store.hosts({ limit: 2 })).toEqual([
    { hostId: "web-1", lastSeenMs: t + 15_000, series: 2, metadata: { os: "linux" } },
  ]);
  const [latest] = await store.latest(["web-1"]);
  expect(latest!.samples.map(({ value }) => value)).toEqual([Infinity, 1042]);
  expect((await store.queue.take(0))!.fragments).toEqual([
    fragmentFromSamples("web-2", t, [{ name: "load1", value: 3 }]),
  ]);
});
