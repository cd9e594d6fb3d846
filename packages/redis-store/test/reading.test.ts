import { blockMs, blockStart, type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { RedisStore, type RedisStoreOptions } from "../src/index.ts";
import { admin, optionsOf, textOf } from "./support/servers.ts";

let standalone: RedisDeployment;
let prefixes = 0;

beforeAll(async () => {
  standalone = await startDeployment("standalone");
});
afterAll(() => standalone?.stop());

async function open(deployment: RedisDeployment, options: RedisStoreOptions = {}): Promise<RedisStore> {
  const store = new RedisStore({
    cluster: () => "brokers",
    servers: optionsOf(deployment),
    now: Date.now,
    options: { prefix: `r${prefixes++}`, retentionMs: Number.POSITIVE_INFINITY, ...options },
  });
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

const start = blockStart("h", 1_767_225_600_000);
const model = fragmentFromSamples(
  "h",
  start,
  Array.from({ length: 10 }, (_, i) => ({
    name: `metric_${i}`,
    labels: [],
    kind: Kind.gauge,
    value: Math.sqrt(i + 2),
    flags: 0,
  })),
);

function reports(count: number, stepMs: number, hostId = "h"): Fragment[] {
  return Array.from({ length: count }, (_, i) => ({ ...model, hostId, timestampMs: start + i * stepMs }));
}

it("fetches little more than one series of many from a segment (R16)", async () => {
  const store = await open(standalone, { chunkCacheBytesMax: 0 });
  const scrape = (i: number): Fragment =>
    fragmentFromSamples(
      "h",
      start + i * 15_000,
      Array.from({ length: 500 }, (_, n) => ({ name: `m_${n}`, value: Math.sin(i * 500 + n) })),
    );
  await store.write(Array.from({ length: 200 }, (_, i) => scrape(i)));
  await store.pack(Date.now());
  const sent = async (): Promise<number> =>
    Number(
      /total_net_output_bytes:(\d+)/.exec(textOf(await admin(standalone.servers[0]!, "INFO", "stats")))![1],
    );
  const bytesOf = async (name: RegExp, samples: number): Promise<number> => {
    const before = await sent();
    const matchers = [{ label: "__name__", type: "=~", value: name.source } as const];
    const [host] = await collect(
      store.select({ matchers, range: { startMs: start, endMs: start + blockMs } }),
    );
    expect(host!.runs.flatMap(({ values }) => [...values])).toHaveLength(samples);
    return (await sent()) - before;
  };
  expect(await bytesOf(/m_7/, 200)).toBeLessThan((await bytesOf(/m_.*/, 100_000)) / 5);
});

it("knows the latest values of 10,000 hosts in one call, in the order asked", async () => {
  const store = await open(standalone);
  const hostIds = Array.from({ length: 10_000 }, (_, i) => `host-${(i * 7919) % 10_000}`);
  for (let begin = 0; begin < hostIds.length; begin += 1_000)
    await store.write(hostIds.slice(begin, begin + 1_000).flatMap((hostId) => reports(1, 1, hostId)));
  const latest = await store.latest(hostIds);
  expect(latest.map(({ hostId }) => hostId)).toEqual(hostIds);
  expect(latest.every(({ samples, lastSeenMs }) => samples.length === 10 && lastSeenMs === start)).toBe(true);
});
