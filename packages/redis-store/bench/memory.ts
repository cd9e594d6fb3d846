import { blockMs } from "@mon/store";
import type { RedisStore } from "../src/index.ts";
import type { Findings } from "./findings.ts";
import { atMost, type Goal } from "./goal.ts";
import { table } from "./measure.ts";
import { RecordedReports, reportsPerBlock } from "./recorded-reports.ts";
import type { Extent } from "./rounds.ts";
import { assertStored, type BenchServer } from "./server.ts";

/** Bytes that a packed report of ten metrics may take. */
const packedBytesMax = 35;

/** Measures the Redis memory for a report of a real machine, for both bucket lengths, before and after packing. */
export async function benchMemory(server: BenchServer, { isQuick }: Extent): Promise<Findings> {
  const hosts = Array.from({ length: isQuick ? 2 : 4 }, (_, i) => `host-${i}.example.com`);
  const hours = isQuick ? 3 : 24;
  const reports = hosts.length * hours * reportsPerBlock;
  const rows: string[][] = [];
  const goals: Goal[] = [];
  // The store's clock follows the reports, so that they are written to open blocks.
  let nowMs = 0;
  for (const metrics of [10, 100] as const) {
    const recorded = new RecordedReports(metrics);
    const sinceMs = Date.now() - (2 + hours) * blockMs;
    for (const [bucket, bucketMs] of Object.entries({ hour: blockMs, instant: 1 })) {
      // Each step opens and closes its own store, because connection buffers count as used memory.
      const withStore = async (work: (store: RedisStore) => Promise<unknown>): Promise<number> => {
        const store = await server.open({ bucketMs }, () => nowMs);
        await work(store);
        await store.close();
        return server.usedBytes();
      };
      const write = async (store: RedisStore, hostIds: readonly string[]): Promise<void> => {
        for (const hostId of hostIds)
          for (const block of recorded.of(hostId, sinceMs, hours)) {
            nowMs = block.at(-1)!.timestampMs;
            assertStored(await store.write(block.slice(0, 1)));
            assertStored(await store.write(block.slice(1)));
          }
        nowMs = Date.now();
      };
      const pack = (store: RedisStore): Promise<unknown> => store.pack(Date.now());
      // Warm up first, so that scripts and their argument buffers are not counted as data.
      await withStore((store) => write(store, hosts.slice(0, 1)));
      await withStore(pack);
      await server.empty();
      const before = await server.usedBytes();
      const plain = ((await withStore((store) => write(store, hosts))) - before) / reports;
      const packed = ((await withStore(pack)) - before) / reports;
      const each = (bytes: number): string[] => [bytes.toFixed(1), (bytes / metrics).toFixed(2)];
      rows.push([
        `${metrics} metrics, a key for each ${bucket}`,
        String(recorded.reportBytes),
        ...each(plain),
        ...each(packed),
      ]);
      if (metrics === 10 && bucketMs === blockMs)
        goals.push(atMost("bytes of a packed report of ten real metrics", packedBytesMax, packed));
    }
  }
  const head = [
    `bytes at rest, ${hosts.length} hosts, ${hours} h of ${reportsPerBlock} reports`,
    ...["on the wire", "a report", "a sample", "packed", "a sample"],
  ];
  return { table: table(head, rows), goals };
}
