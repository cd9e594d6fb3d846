/** Another process of the store. It does a `StoreTask`, and optionally kills itself at a given step. */
import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { RedisStore } from "@mon/redis-store";
import type { Servers } from "@mon/redis-store/internal";
import { type Request, type StoreTask, shortTimes } from "./store-task.ts";
import { reportOf } from "./workload.ts";

const task = JSON.parse(process.env.MON_STORE_TASK!) as StoreTask;
const { servers, prefix, work, hostId = "packer", step, nth = 1 } = task;

/** Text that only the commands of each request have. */
const signs: Readonly<Record<Request, string>> = {
  segment: ":blob:",
  manifest: ":records:",
  old: ":metrics:",
};

await using store = new RedisStore({
  servers,
  now: Date.now,
  migrates: work === "migrate",
  options: { prefix, retentionMs: Number.POSITIVE_INFINITY },
  engine: { times: shortTimes },
});
// The timers of the store do not keep a process alive.
const alive = setInterval(() => {}, 1_000);
await store.open();
if (step !== undefined) dieAt(store.servers!, step.split(" ") as [string, Request]);
if (work === "write") await writeReports();
if (work === "migrate") await store.waitForMigration();
if (work === "pack") {
  // The workload's first day then has a segment of this process, which it merges with the others.
  await store.write([reportOf(hostId, Date.now() - 47 * 3_600_000, 0)]);
  await store.pack(Number.MAX_SAFE_INTEGER);
}
await store.close();
clearInterval(alive);

/** Prints the timestamp and the value of each report before it is sent, and once more when it is acknowledged. */
async function writeReports(): Promise<void> {
  const startMs = Date.now();
  for (let value = 0; ; value++) {
    console.log(`attempt ${startMs + value} ${value}`);
    const report = reportOf(hostId, startMs + value, value);
    while ((await store.write([report]))[0]!.status !== "stored") await delay(20);
    console.log(`stored ${startMs + value}`);
  }
}

/** Wraps the writes to Redis so that the process kills itself at the given step, without changing the store's code. */
function dieAt(servers: Servers, [moment, request]: readonly [string, Request]): void {
  const send = servers.send.bind(servers);
  let times = 0;
  servers.send = async (batches, options) => {
    const isRequest = Buffer.from(batches[0]!.commands.subarray(0, 256)).includes(signs[request]);
    if (!isRequest || ++times < nth) return await send(batches, options);
    if (moment === "before") process.kill(process.pid, "SIGKILL");
    const answer = send(batches, options);
    // After one turn of the event loop the request has been written, but no response can have arrived.
    await (moment === "during" ? nextTurn() : answer);
    process.kill(process.pid, "SIGKILL");
    return await answer;
  };
}
