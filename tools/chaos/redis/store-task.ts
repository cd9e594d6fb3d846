import { type ChildProcessByStdio, spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import type { DeploymentServers } from "../../harness/redis/deployment.ts";
import { resolveNode, root } from "../../setup.mjs";

/** The requests at which a process can die: it stores a part of a segment, changes the manifest, or removes keys of the old layout. */
export type Request = "segment" | "manifest" | "old";
/** A crash point: before a request is sent, while it is in flight, or after its response. */
export type Step = `${"before" | "during" | "after"} ${Request}`;

/** The task of another process of the store. */
export interface StoreTask {
  readonly servers: DeploymentServers;
  readonly prefix: string;
  /** It flushes a report of its own and merges, or moves the old layout, or writes the reports of `hostId` until it is killed. */
  readonly work: "pack" | "migrate" | "write";
  readonly hostId?: string;
  /** The step at which the process kills itself, the `nth` time that it gets there. Without it, the work runs to completion. */
  readonly step?: Step;
  readonly nth?: number;
}

/** Short times, so that a round sees processes expelled, and replaced data deleted. */
export const shortTimes = { silentMs: 3_000, keptMs: 5_000 } as const;

const processFile = fileURLToPath(new URL("store-process.ts", import.meta.url));
/** A process spends most of its short life starting up. One that exits normally fills this compile cache for the next ones. */
const compileCache = path.join(root, "node_modules", ".cache", "mon-chaos");
const timeoutMs = 300_000;

export function startTask(task: StoreTask): ChildProcessByStdio<null, Readable, null> {
  return spawn(resolveNode(), ["--conditions=@mon/source", processFile], {
    env: { ...process.env, NODE_COMPILE_CACHE: compileCache, MON_STORE_TASK: JSON.stringify(task) },
    stdio: ["ignore", "pipe", "inherit"],
    timeout: timeoutMs,
  });
}

/** @returns whether the process has killed itself, rather than finished @throws {Error} if it has failed */
export async function runTask(task: StoreTask): Promise<boolean> {
  const child = startTask(task);
  child.stdout.resume();
  const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
  if (signal !== "SIGKILL" && code !== 0)
    throw new Error(`a process failed to ${task.work}: ${signal ?? code}`);
  return signal === "SIGKILL";
}
