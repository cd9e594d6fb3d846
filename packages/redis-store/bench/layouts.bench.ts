/**
 * Compares the memory and the speed of the two layouts on a server of its own: `npm run bench:layouts -w packages/redis-store`.
 * With `-- --write` the figures go to docs/benchmarks/redis-layouts.md.
 */
import { writeFileSync } from "node:fs";
import os from "node:os";
import { parseArgs } from "node:util";
import { blockMs, type MetricStore, type SampleSelector, selectSamples } from "@mon/store";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import type { RedisLayout } from "../src/servers/store-marks.ts";
import { RecordedReports, reportsPerBlock } from "./recorded-reports.ts";
import { assertStored, BenchServer } from "./server.ts";

const { values } = parseArgs({ options: { write: { type: "boolean", default: false } } });
const rounds = 3;
const metrics = 100;
const hostIds = Array.from({ length: 20 }, (_, i) => `host-${i}`);
const sinceMs = Date.now() - 3 * blockMs;
const recorded = new RecordedReports(metrics);
const byHost = hostIds.map((hostId) => [...recorded.of(hostId, sinceMs, 1)].flat());
const reports = hostIds.length * reportsPerBlock;
const oneMetric: SampleSelector = {
  matchers: [{ label: "__name__", type: "=", value: "system_cpu_load_average_1m" }],
  range: { startMs: sinceMs - blockMs, endMs: Date.now() },
};

await using server = await BenchServer.start();

async function infoField(name: string): Promise<string> {
  return new RegExp(`^${name}:(\\S+)`, "m").exec(await server.redis.info())![1]!;
}

async function redisCpuSeconds(): Promise<number> {
  return Number(await infoField("used_cpu_user")) + Number(await infoField("used_cpu_sys"));
}

async function withStore<T>(layout: RedisLayout, work: (store: MetricStore) => Promise<T>): Promise<T> {
  const deps = { servers: { url: server.url }, now: Date.now };
  await using store =
    layout === "plain"
      ? new PlainRedisStore(deps)
      : new RedisStore({
          ...deps,
          options: { chunkCacheBytesMax: 0 },
        });
  await store.open();
  return await work(store);
}

async function millisecondsOf(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}

async function select(store: MetricStore, hosts: number): Promise<void> {
  let samples = 0;
  for await (const { runs } of selectSamples(store, { ...oneMetric, hostIds: hostIds.slice(0, hosts) }))
    for (const run of runs) samples += run.values.length;
  if (samples !== hosts * reportsPerBlock)
    throw new Error(`expected ${hosts * reportsPerBlock} samples, got ${samples}`);
}

/** Runs one round on an empty server, and returns its figures by name. */
async function measure(layout: RedisLayout): Promise<Record<string, number>> {
  await server.empty();
  const emptyBytes = await server.usedBytes();
  const cpuBefore = await redisCpuSeconds();
  const writeMs = await withStore(layout, (store) =>
    millisecondsOf(async () => {
      for (let i = 0; i < reportsPerBlock; i++) assertStored(await store.write(byHost.map((own) => own[i]!)));
    }),
  );
  const cpuSeconds = (await redisCpuSeconds()) - cpuBefore;
  const openBytes = (await server.usedBytes()) - emptyBytes;
  await withStore(layout, (store) => store.pack(Date.now()));
  const closedBytes = (await server.usedBytes()) - emptyBytes;
  return await withStore(layout, async (store) => {
    // The first query of a packed store loads its catalogue.
    await select(store, 1);
    return {
      "memory for a sample of the current hour, bytes": openBytes / reports / metrics,
      "memory for a sample of an earlier hour, bytes": closedBytes / reports / metrics,
      "reports written in a second": (reports / writeMs) * 1_000,
      "Redis's CPU time for a report, µs": (cpuSeconds / reports) * 1e6,
      "one series of one host, ms": await millisecondsOf(() => select(store, 1)),
      "one series of each host, ms": await millisecondsOf(() => select(store, hostIds.length)),
      "last values of all hosts, first request, ms": await millisecondsOf(() => store.latest(hostIds)),
    };
  });
}

const results: Record<RedisLayout, Record<string, number>[]> = { packed: [], plain: [] };
for (let round = 0; round < rounds; round++)
  for (const layout of ["packed", "plain"] as const) results[layout].push(await measure(layout));

function median(layout: RedisLayout, name: string): string {
  const sorted = results[layout].map((figures) => figures[name]!).sort((a, b) => a - b);
  return sorted[rounds >> 1]!.toLocaleString("en", { maximumSignificantDigits: 2 });
}

const rows = Object.keys(results.plain[0]!).map(
  (name) => `| ${name} | ${median("packed", name)} | ${median("plain", name)} |`,
);
const machine = `${os.cpus()[0]?.model}, ${os.availableParallelism()} cores, Node ${process.version}, Redis ${await infoField("redis_version")}`;
const page = `# The two Redis layouts

${new Date().toISOString().slice(0, 10)}, \`npm run bench:layouts -w packages/redis-store -- --write\`: ${machine}, client and server on the same machine.

${hostIds.length} hosts send ${reportsPerBlock} reports each, of ${metrics} metrics recorded on a real machine. Each write has one report of every host, and waits
for the one before it. Queries read all ${reportsPerBlock} samples of a series after the hour has ended, without caches of samples. The figures are
those of the store without a broker, as medians of ${rounds} rounds in which the layouts take turns.

| | packed | plain |
| --- | ---: | ---: |
${rows.join("\n")}
`;
console.log(page);
if (values.write) writeFileSync(new URL("../../../docs/benchmarks/redis-layouts.md", import.meta.url), page);
