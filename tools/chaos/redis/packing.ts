import { setTimeout as delay } from "node:timers/promises";
import { serversOf } from "../../harness/redis/deployment.ts";
import { type FaultContext, flush } from "./fault-context.ts";
import { runTask, type Step, type StoreTask } from "./store-task.ts";

const steps: readonly Step[] = [
  "during segment",
  "after segment",
  "before manifest",
  "during manifest",
  "after manifest",
];
const attemptsMax = 20;

/**
 * Kills a process at each step of its flushes and merges in turn, while reports arrive and this process flushes and merges too. A final
 * process then packs to completion.
 */
export async function killPackers(context: FaultContext): Promise<void> {
  const task: StoreTask = { servers: serversOf(context.deployment), prefix: context.prefix, work: "pack" };
  const own = packAgain(context);
  try {
    for (const step of steps) {
      await runUntilKilled(context, { ...task, step });
      context.note(`killed ${step}`);
    }
  } finally {
    await own.stop();
  }
  await runTask(task);
}

/** Runs packers until one is killed. One may have too little work because of the concurrent packer. */
async function runUntilKilled(context: FaultContext, task: StoreTask): Promise<void> {
  for (let attempt = 0; attempt < attemptsMax; attempt++)
    if (await runTask({ ...task, nth: 1 + Math.floor(context.random() * 3) })) return;
  throw new Error(`no packer reached ${task.step} in ${attemptsMax} attempts`);
}

/** Packs repeatedly in this process, to compete with the child processes. */
function packAgain(context: FaultContext): { stop(): Promise<void> } {
  let isStopped = false;
  const work = (async () => {
    while (!isStopped) {
      await flush(context);
      await context.workload.flows("packing");
      await delay(context.random() * 2_000);
    }
  })();
  // `stop` reports a failure.
  work.catch(() => {});
  return {
    stop: async () => {
      isStopped = true;
      await work;
    },
  };
}
