import type { ChildProcess } from "node:child_process";
import { closeSync, openSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { startChild } from "../../harness/children.mjs";
import { resolveNode, root, toolEnvironment } from "../../setup.mjs";

const stopTimeoutMs = 10_000;
/** The limit for a program that should exit by itself. On an idle machine, none comes close to it. */
const outputTimeoutMs = 300_000;

/** Programs that have not ended. They end with this process. */
const running = new Set<Program>();
process.once("exit", () => {
  for (const program of running) program.kill();
});

export interface ProgramOptions {
  /** The file for its standard error. By default, that is inherited from this process. */
  readonly logFile?: string;
  /** Node's flags, used only for scripts. */
  readonly nodeFlags?: readonly string[];
}

/** A child process of the benchmark. */
export class Program implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #name: string;
  readonly #exited: Promise<number>;

  private constructor(
    command: string,
    args: readonly string[],
    logFile: string | undefined,
    isScript: boolean,
  ) {
    this.#name = path.basename(logFile ?? command);
    const log = logFile === undefined ? "inherit" : openSync(logFile, "a");
    const { child, exited } = startChild(command, args, {
      stdio: ["ignore", "pipe", log, ...(isScript ? ["ipc"] : [])],
      env: toolEnvironment(),
    });
    if (log !== "inherit") closeSync(log);
    this.#child = child;
    this.#exited = exited;
    running.add(this);
    // Prevents an unhandled rejection. Callers that wait for the process still get the error.
    exited.catch(() => {}).finally(() => running.delete(this));
  }

  static start(command: string, args: readonly string[], { logFile }: ProgramOptions = {}): Program {
    return new Program(command, args, logFile, false);
  }

  /** A script of the repository on its Node, from its sources. It gets SIGTERM when this process dies, however it dies. */
  static startScript(
    script: string,
    args: readonly string[],
    { logFile, nodeFlags = [] }: ProgramOptions = {},
  ): Program {
    const preload = path.join(root, "tools/harness/follow-parent.mjs");
    const flags = ["--conditions=@mon/source", "--import", preload, ...nodeFlags];
    return new Program(resolveNode(), [...flags, path.join(root, script), ...args], logFile, true);
  }

  get pid(): number {
    const { pid } = this.#child;
    if (pid === undefined) throw new Error(`${this.#name} did not start`);
    return pid;
  }

  /**
   * Returns its first line of output, and discards the rest.
   *
   * @throws if it exits first
   */
  async line(): Promise<string> {
    const { promise, resolve } = Promise.withResolvers<string>();
    let text = "";
    // Async iteration would close the pipe on return, which would kill the program at its next write.
    this.#child.stdout!.on("data", (chunk: Buffer) => {
      const end = chunk.indexOf("\n");
      text += chunk.subarray(0, end < 0 ? chunk.length : end).toString();
      if (end >= 0) resolve(text);
    });
    const ended = this.#exited.then((code): never => {
      throw new Error(`${this.#name} ended with ${code}`);
    });
    return await Promise.race([promise, ended]);
  }

  /**
   * Waits until it exits.
   *
   * @returns its parsed JSON lines
   * @throws if it fails or times out
   */
  async lines(): Promise<unknown[]> {
    const timer = setTimeout(() => this.kill(), outputTimeoutMs);
    try {
      let text = "";
      for await (const chunk of this.#child.stdout!) text += String(chunk);
      const code = await this.#exited;
      if (code !== 0) throw new Error(`${this.#name} ended with ${code}`);
      return text
        .trimEnd()
        .split("\n")
        .map((line) => JSON.parse(line));
    } finally {
      clearTimeout(timer);
    }
  }

  /** Sends SIGKILL. */
  kill(): void {
    this.#child.kill("SIGKILL");
  }

  async ended(): Promise<void> {
    await this.#exited.catch(() => {});
  }

  /** Sends SIGTERM, and SIGKILL after ten seconds. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGTERM");
    const timeout = setTimeout(() => this.kill(), stopTimeoutMs);
    await this.ended();
    clearTimeout(timeout);
  }
}
