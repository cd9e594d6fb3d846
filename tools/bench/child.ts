import type { ChildProcess } from "node:child_process";
import path from "node:path";
import { startChild } from "../harness/children.mjs";
import { resolveNode, root, toolEnvironment } from "../setup.mjs";

/** Sends a SIGTERM to a child whose parent is gone. */
const preload = path.join(root, "tools/harness/follow-parent.mjs");
/** A broker that drains takes up to ten seconds. */
const stopTimeoutMs = 15_000;

/** Children that have not ended. */
const running = new Set<Child>();
let isStopping = false;

/** Stops all children and prevents new ones. Callers that wait for a child get an error and clean up. */
export function stopChildren(): void {
  isStopping = true;
  for (const child of running) child.process.kill("SIGTERM");
}

/** A child process of the benchmark, which runs a script from its sources on the repository's Node. */
export class Child implements AsyncDisposable {
  readonly process: ChildProcess;
  readonly #name: string;
  readonly #exited: Promise<number>;

  constructor(
    name: string,
    script: string,
    options: {
      readonly nodeFlags?: readonly string[];
      readonly args?: readonly string[];
      readonly env?: Readonly<Record<string, string>>;
    } = {},
  ) {
    if (isStopping) throw new Error(`${name} is not started: the benchmark is stopping`);
    const { nodeFlags = [], args = [], env = {} } = options;
    const { child, exited } = startChild(
      resolveNode(),
      ["--conditions=@mon/source", "--import", preload, ...nodeFlags, script, ...args],
      { stdio: ["ignore", "pipe", "inherit", "ipc"], env: { ...environment(), ...env } },
    );
    this.process = child;
    this.#name = name;
    this.#exited = exited;
    // Prevents an unhandled rejection. Callers that wait for the process still get the error.
    exited.catch(() => {}).finally(() => running.delete(this));
    running.add(this);
  }

  get pid(): number {
    const { pid } = this.process;
    if (pid === undefined) throw new Error(`${this.#name} did not start`);
    return pid;
  }

  /** Rejects when the process ends; never resolves. */
  async ended(): Promise<never> {
    const code = await this.#exited;
    throw new Error(`${this.#name} ended with ${code}`);
  }

  /** The next message of the process. @throws when it ends instead */
  async message<T>(): Promise<T> {
    const { promise, resolve } = Promise.withResolvers<T>();
    this.process.once("message", resolve);
    try {
      return await Promise.race([promise, this.ended()]);
    } finally {
      this.process.off("message", resolve);
    }
  }

  /** Sends SIGTERM, and SIGKILL after fifteen seconds. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.process.kill("SIGTERM");
    const timeout = setTimeout(() => this.process.kill("SIGKILL"), stopTimeoutMs);
    await this.#exited.catch(() => {});
    clearTimeout(timeout);
  }
}

/** Returns the environment without the `MON_` settings that the user may have set for their own broker. */
function environment(): NodeJS.ProcessEnv {
  const own = Object.entries(toolEnvironment()).filter(
    ([name]) => !name.startsWith("MON_") || name.startsWith("MON_TOOLS_"),
  );
  return Object.fromEntries(own);
}
