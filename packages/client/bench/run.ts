// Measures how fast reports of 20 samples are acknowledged by a test broker in the same process.
import { runBenchmark } from "../../../tools/bench/library.ts";
import { createClient } from "../src/index.ts";
import { TestBroker } from "../test/broker.ts";

await using broker = await TestBroker.start();
const client = createClient({ brokers: [broker.url] });
const samples = Array.from({ length: 20 }, (_, i) => ({
  name: "queue_length",
  labels: { queue: `q${i}` },
  value: i,
}));
let timestampMs = Date.now();

async function send(): Promise<number> {
  const count = 100;
  for (let i = 0; i < count; i++) client.report({ hostId: "web-1", timestampMs: timestampMs++, samples });
  await client.flush({ signal: AbortSignal.timeout(30_000) });
  return count;
}

client.start();
try {
  await runBenchmark(import.meta.url, [{ name: "report/acknowledged", unit: "reports", run: send }]);
} finally {
  await client.stop();
}
