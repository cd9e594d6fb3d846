/** Stores reports of two hosts in Redis, and reads them back. */
import { RedisStore } from "@mon/redis-store";
import { fragmentFromSamples, Kind } from "@mon/store";

const url = process.env.REDIS_URL ?? "redis://127.0.0.1:6379";
const store = new RedisStore({ servers: { url }, now: Date.now, options: { retentionMs: 86_400_000 } });
await store.open();

// One report a second for each host. A fragment is a report in the form that stores keep.
const startMs = Date.now() - 3_000;
const temperatures = { kitchen: [21.5, 22, 22.5], cellar: [12, 12, 11.5] };
const reports = Object.entries(temperatures).flatMap(([hostId, values]) =>
  values.map((value, second) =>
    fragmentFromSamples(hostId, startMs + second * 1_000, [
      { name: "temperature_celsius", labels: [], kind: Kind.gauge, value, flags: 0 },
    ]),
  ),
);

// Each report has its own result. A report that is sent twice is stored once, so a retry is safe.
for (const attempt of ["write", "retry"]) {
  const results = await store.write(reports);
  console.log(`${attempt}: ${results.filter(({ status }) => status === "stored").length} reports stored`);
}

// A read yields slices of time in ascending order, each with one column for each series.
for (const hostId of Object.keys(temperatures)) {
  const values: number[] = [];
  for await (const { columns } of store.read({ hostId, startMs, endMs: startMs + 2_000 })) {
    for (const column of columns) values.push(...column.values);
  }
  console.log(`${hostId}: ${values.join(", ")}`);
}

await store.close();
