import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/** A program that talks to a broker. */
export class Program implements AsyncDisposable {
  readonly #child: ChildProcess;

  private constructor(child: ChildProcess) {
    this.#child = child;
  }

  /**
   * Starts a program, and resolves when it has written a line that matches.
   *
   * @returns the first capture group of the pattern
   * @throws with the program's output if it exits first
   */
  static async start(
    file: string,
    args: readonly string[],
    { cwd, env, until }: { readonly cwd: string; readonly env?: NodeJS.ProcessEnv; readonly until: RegExp },
  ): Promise<{ readonly program: Program; readonly found: string }> {
    const child = spawn(file, args, { cwd, env, stdio: ["ignore", "ignore", "pipe"] });
    const log: string[] = [];
    for await (const line of createInterface(child.stderr)) {
      log.push(line);
      const match = until.exec(line);
      if (match === null) continue;
      child.stderr.resume();
      return { program: new Program(child), found: match[1] ?? "" };
    }
    throw new Error(`${file} ended before it was ready:\n${log.join("\n")}`);
  }

  /** Sends SIGTERM, and waits until the program has flushed its data and exited. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("SIGTERM");
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = once(this.#child, "exit");
    this.#child.kill(signal);
    await ended;
  }
}
