// Writes and reads on a Redis server of its own.
import { fragmentFromSamples, Kind } from "@mon/store";
import { runBenchmark } from "../../../tools/bench/library.ts";
import { assertStored, BenchServer } from "./server.ts";

await using server = await BenchServer.start();
await using store = await server.open();

const hostIds = Array.from({ length: 100 }, (_, i) => `web-${i}`);
const samples = Array.from({ length: 20 }, (_, i) => ({
  name: `metric_${i}`,
  labels: [],
  kind: Kind.gauge,
  value: i + 0.25,
  flags: 0,
}));
const startMs = Date.now() - 3_600_000;
const history = Array.from({ length: 240 }, (_, i) =>
  fragmentFromSamples("db-1", startMs + i * 15_000, samples),
);
assertStored(await store.write(history));
let timestampMs = startMs;

async function write(): Promise<number> {
  timestampMs++;
  assertStored(await store.write(hostIds.map((hostId) => fragmentFromSamples(hostId, timestampMs, samples))));
  return hostIds.length;
}

async function readHour(): Promise<number> {
  let count = 0;
  for await (const { columns } of store.read({ hostId: "db-1", startMs, endMs: startMs + 3_600_000 })) {
    for (const { values } of columns) count += values.length;
  }
  return count;
}

await runBenchmark(import.meta.url, [
  { name: "write/batch-100", unit: "reports", run: write },
  { name: "read/hour-of-a-host", unit: "samples", run: readHour },
]);
