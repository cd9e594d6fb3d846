import { spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { serversOf } from "../../harness/redis/deployment.ts";
import { resolveNode, root } from "../../setup.mjs";
import type { FaultContext } from "./fault-context.ts";
import { type PackingTask, packingSteps } from "./packing-step.ts";

const processFile = fileURLToPath(new URL("packer-process.ts", import.meta.url));

/** A packer spends most of its short life starting up. One that exits normally fills this compile cache for the next ones. */
const compileCache = path.join(root, "node_modules", ".cache", "mon-chaos");
/** How long a packer may take. The last one packs what the whole round has written, which is more on a slow machine. */
const packerTimeoutMs = 300_000;
const attemptsMax = 20;

/**
 * Kills a packing process at each step in turn, while late reports arrive and another packer runs concurrently. A final
 * process then packs to completion.
 */
export async function killPackers(context: FaultContext): Promise<void> {
  const own = packAgain(context);
  try {
    for (const step of packingSteps) {
      // The crash is in one of the first blocks, so that the packer is likely to reach it.
      const task = { ...taskOf(context), step, nth: 1 + Math.floor(context.random() * 4) };
      await runUntilKilled(context, task);
      context.note(`killed ${step}`);
    }
  } finally {
    await own.stop();
  }
  const { code, signal, output } = await runPacker(taskOf(context));
  if (code !== 0) throw new Error(`the packer failed: ${signal ?? code}`);
  context.note("blocks packed in the end", Number(output));
}

/**
 * Runs packers until one is killed. One may find no work because of the concurrent packer, and is then retried after more
 * reports.
 */
async function runUntilKilled(context: FaultContext, task: PackingTask): Promise<void> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const { code, signal } = await runPacker(task);
    if (signal === "SIGKILL") return;
    if (code !== 0) throw new Error(`the packer was not killed ${task.step}: ${signal ?? code}`);
    await context.workload.flows("a packing without an end");
  }
  throw new Error(`no packer reached ${task.step} in ${attemptsMax} attempts`);
}

function taskOf({ deployment, prefix }: FaultContext): PackingTask {
  return { servers: serversOf(deployment), prefix };
}

/** Packs repeatedly in this process, to compete with the child processes. */
function packAgain(context: FaultContext): { stop(): Promise<void> } {
  let isStopped = false;
  const work = (async () => {
    while (!isStopped) {
      const { blocks } = await context.store.pack(Date.now());
      if (blocks > 0) context.note("blocks packed beside", blocks);
      await context.workload.flows("packing");
      await delay(context.random() * 500);
    }
  })();
  return {
    stop: async () => {
      isStopped = true;
      await work;
    },
  };
}

async function runPacker(task: PackingTask): Promise<{
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly output: string;
}> {
  const child = spawn(resolveNode(), ["--conditions=@mon/source", processFile], {
    env: { ...process.env, NODE_COMPILE_CACHE: compileCache, MON_PACKING_TASK: JSON.stringify(task) },
    stdio: ["ignore", "pipe", "inherit"],
    timeout: packerTimeoutMs,
  });
  let output = "";
  child.stdout.on("data", (piece: Buffer) => {
    output += piece.toString();
  });
  const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
  return { code, signal, output };
}
