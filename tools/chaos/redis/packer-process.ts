/** A process that packs a store, and optionally kills itself at a given step. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { RedisStore } from "@mon/redis-store";
import type { Servers } from "@mon/redis-store/internal";
import type { PackingTask } from "./packing-step.ts";

const { servers, prefix, step, nth = 1 } = JSON.parse(process.env.MON_PACKING_TASK!) as PackingTask;

await using store = new RedisStore({
  servers,
  now: Date.now,
  options: { prefix, retentionMs: Number.POSITIVE_INFINITY },
});
await store.open();
if (step !== undefined) dieAt(store.servers!, step.split(" ") as [Moment, Request]);
const { blocks } = await store.pack(Date.now());
console.log(blocks);

type Moment = "before" | "during" | "after";
type Request = "look" | "chunk" | "replace";

/** Wraps the requests to Redis so that the process kills itself at the given step, without changing the packing code. */
function dieAt(servers: Servers, [moment, request]: readonly [Moment, Request]): void {
  const { send, read } = servers;
  let times = 0;
  const pass = async <T>(kind: Request, call: () => Promise<T>): Promise<T> => {
    if (kind !== request || ++times < nth) return call();
    if (moment === "before") process.kill(process.pid, "SIGKILL");
    const answer = call();
    if (moment === "during") {
      // After one turn of the event loop the request has been written, but no response can have arrived.
      await nextTurn();
      process.kill(process.pid, "SIGKILL");
    }
    await answer;
    process.kill(process.pid, "SIGKILL");
    return answer;
  };
  servers.send = (batches, options) => {
    const isChunk = Buffer.from(batches[0]!.commands.subarray(0, 64)).includes("MULTI");
    return pass(isChunk ? "chunk" : "replace", () => send.call(servers, batches, options));
  };
  servers.read = (batches, options) => pass("look", () => read.call(servers, batches, options));
}
