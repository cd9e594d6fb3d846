import { setTimeout as delay } from "node:timers/promises";
import { until } from "../../harness/until.ts";
import { admin, type FaultContext, flush, primariesOf } from "./fault-context.ts";

/** How much memory the server may still allocate before it refuses writes. */
const roomBytes = 400_000;

/** Kills a single server, and restarts it without its files. The store must report the data loss, and keep later writes. */
export async function emptyServer(context: FaultContext): Promise<void> {
  const { ledger, store, warnings } = context;
  const server = primariesOf(context)[0]!;
  const saidBefore = warnings.length;
  const damageBefore = (await store.stats()).damage.length;
  await server.kill();
  ledger.forgive(performance.now());
  await delay(context.random() * 500);
  await server.startEmpty();
  context.note("servers emptied");
  await until("a warning that the server came back empty", () => warnings.length > saidBefore, 15_000);
  await until(
    "the damage in the store's statistics",
    async () => (await store.stats()).damage.length > damageBefore,
    15_000,
  );
  if (context.layout === "plain") return;
  // The packed layout stores again what it has in memory, and its reads are partial until the loss of the rest is ended.
  await flush(context);
  for (const { id } of await store.lossRecords()) await store.endLoss(id);
}

/** Lowers `maxmemory` until the server refuses writes, checks that reads still work, and then removes the limit. */
export async function runOutOfMemory(context: FaultContext): Promise<void> {
  const { workload } = context;
  const server = primariesOf(context)[0]!;
  const info = String(await admin(server, "INFO", "memory"));
  const usedBytes = Number(/^used_memory:(\d+)/m.exec(info)?.[1]);
  await admin(server, "CONFIG", "SET", "maxmemory-policy", "noeviction");
  await admin(server, "CONFIG", "SET", "maxmemory", String(usedBytes + roomBytes));
  const { refused } = workload.counts;
  await until("writes that are refused", () => workload.counts.refused > refused + 50);
  const { reads } = workload.counts;
  await until("reads that are answered all the same", () => workload.counts.reads > reads + 2);
  await delay(context.random() * 500);
  await admin(server, "CONFIG", "SET", "maxmemory", "0");
  context.note("times out of memory");
}
