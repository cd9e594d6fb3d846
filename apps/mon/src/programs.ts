import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { fileURLToPath } from "node:url";
import { allocatorSettings, heapFlags } from "@mon/runtime/allocator";

/** A program of this product that runs as a child. */
export interface RunningProgram {
  readonly child: ChildProcess;
  /** Its exit code, or 128 plus the signal's number as a shell counts it. */
  readonly exited: Promise<number>;
}

/** In a checkout each program is an app of its own; built, they lie side by side. */
export const isCheckout: boolean = import.meta.url.endsWith(".ts");

const programs: Readonly<Record<"broker" | "agent", string>> = {
  broker: isCheckout ? "../../broker/src/main.ts" : "./mon-broker.js",
  agent: isCheckout ? "../../agent/src/main.ts" : "./mon-agent.js",
};
const followParent = isCheckout ? "../../../tools/harness/follow-parent.mjs" : "./follow-parent.js";

/**
 * Starts a program whose output goes to the file descriptor `output`. It is in a process group of its own, so that Ctrl-C reaches
 * it through this process only, and it stops when this process dies, however it dies.
 */
export function startProgram(
  name: keyof typeof programs,
  args: readonly string[],
  output: number,
  env: NodeJS.ProcessEnv = process.env,
): RunningProgram {
  const file = fileURLToPath(new URL(programs[name], import.meta.url));
  const preload = new URL(followParent, import.meta.url).href;
  const flags = name === "broker" ? heapFlags() : [];
  const child = spawn(process.execPath, [...flags, ...process.execArgv, "--import", preload, file, ...args], {
    stdio: ["ignore", output, output, "ipc"],
    detached: true,
    env: { ...allocatorSettings, ...env },
  });
  const { promise: exited, resolve, reject } = Promise.withResolvers<number>();
  child.once("error", reject);
  child.once("exit", (code, signal) => resolve(code ?? 128 + constants.signals[signal!]));
  return { child, exited };
}
