import { type ChildProcess, spawn } from "node:child_process";
import { constants } from "node:os";
import { fileURLToPath } from "node:url";
import { allocatorSettingsFor, brokerFlags } from "@mon/runtime/allocator";

/** A broker or agent that runs as a child process. */
export interface RunningProgram {
  readonly child: ChildProcess;
  /** Resolves to the exit code, or to 128 plus the signal number, as in a shell. */
  readonly exited: Promise<number>;
}

/** Whether mon runs from source. There each program is in its own app folder; in the package they share one folder. */
export const isCheckout: boolean = import.meta.url.endsWith(".ts");

const programs: Readonly<Record<"broker" | "agent", string>> = {
  broker: isCheckout ? "../../broker/src/main.ts" : "./mon-broker.js",
  agent: isCheckout ? "../../agent/src/main.ts" : "./mon-agent.js",
};
const followParent = isCheckout ? "../../../tools/harness/follow-parent.mjs" : "./follow-parent.js";

/**
 * Starts a program whose output goes to the file descriptor `output`. It runs in its own process group, so that Ctrl-C reaches
 * it only through this process. It stops when this process dies, even by SIGKILL.
 */
export function startProgram(
  name: keyof typeof programs,
  args: readonly string[],
  output: number,
  env: NodeJS.ProcessEnv = process.env,
): RunningProgram {
  const file = fileURLToPath(new URL(programs[name], import.meta.url));
  const preload = new URL(followParent, import.meta.url).href;
  const flags = name === "broker" ? brokerFlags() : [];
  const child = spawn(process.execPath, [...flags, ...process.execArgv, "--import", preload, file, ...args], {
    stdio: ["ignore", output, output, "ipc"],
    detached: true,
    env: { ...allocatorSettingsFor(), ...env },
  });
  const { promise: exited, resolve, reject } = Promise.withResolvers<number>();
  child.once("error", reject);
  child.once("exit", (code, signal) => resolve(code ?? 128 + constants.signals[signal!]));
  return { child, exited };
}
