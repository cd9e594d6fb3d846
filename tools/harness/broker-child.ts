import { type ChildProcess, spawn } from "node:child_process";
import path from "node:path";
import { createInterface } from "node:readline";
import { type AppCommandOptions, appCommand } from "./app-command.ts";

const root = path.resolve(import.meta.dirname, "../..");

/** How the process of a broker is run. */
export interface BrokerChildOptions extends AppCommandOptions {
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
  /** Opens an IPC channel, so that the broker can receive messages and stops when this process dies. */
  readonly isSupervised?: boolean;
  /** Receives each log line. Lines after `serving` are then not kept in `stdout`, which saves memory in long runs. */
  readonly log?: (line: string) => void;
}

/** How a process ended. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** The fields of the broker's `serving` log line. */
export interface ServingLine {
  /** The node id. */
  readonly name: string;
  readonly grpcPort: number;
  readonly httpPort: number;
  readonly peerPort?: number;
}

/** A broker process and its output, whether or not it starts successfully. */
export class BrokerChild {
  /** Resolves when the broker serves. Rejects with its output if the process exits first. */
  readonly serving: Promise<ServingLine>;
  readonly exited: Promise<Exit>;
  readonly process: ChildProcess;
  stdout = "";
  stderr = "";
  readonly #awaited = new Map<string, () => void>();

  constructor(args: readonly string[], options: BrokerChildOptions = {}) {
    const { isSupervised = false, log } = options;
    const command = appCommand("broker", options);
    const supervision = isSupervised ? ["--import", path.join(import.meta.dirname, "follow-parent.mjs")] : [];
    this.process = spawn(process.execPath, [...supervision, ...command.args, ...args], {
      cwd: path.join(options.sources ?? root, "apps/broker"),
      env: { ...command.env, ...options.env },
      stdio: ["ignore", "pipe", "pipe", ...(isSupervised ? ["ipc" as const] : [])],
    });
    this.process.stderr!.setEncoding("utf8").on("data", (text: string) => {
      this.stderr += text;
    });
    this.exited = new Promise((resolve, reject) => {
      this.process.once("error", reject);
      this.process.once("close", (code, signal) => resolve({ code, signal }));
    });
    this.serving = new Promise((resolve, reject) => {
      let isServing = false;
      createInterface(this.process.stdout!).on("line", (text) => {
        log?.(text);
        if (log === undefined || !isServing) this.stdout += `${text}\n`;
        // A kill may cut the last line off.
        if (!text.startsWith("{") || !text.endsWith("}")) return;
        const line = JSON.parse(text);
        isServing ||= line.msg === "serving";
        if (line.msg === "serving") resolve(line);
        this.#awaited.get(line.msg)?.();
      });
      this.exited.then((exit) => {
        const output = `${this.stdout}${this.stderr}`;
        // The test would otherwise show only a later timeout.
        if (isServing && !this.process.killed && exit.code !== 0 && exit.signal !== "SIGKILL")
          console.error(`a broker has ended with ${exit.code ?? exit.signal}:\n${output.slice(-3_000)}`);
        reject(
          new Error(`expected a broker that serves, got exit code ${exit.code}: ${output}`, { cause: exit }),
        );
      }, reject);
    });
    // Some callers expect the start to fail, so the rejection must not count as unhandled.
    this.serving.catch(() => {});
  }

  /** Resolves when the broker has logged this message. */
  logged(message: string): Promise<void> {
    if (this.stdout.includes(`"msg":${JSON.stringify(message)}`)) return Promise.resolve();
    return new Promise((resolve) => this.#awaited.set(message, resolve));
  }
}
