import { type ChildProcess, spawn } from "node:child_process";
import path from "node:path";
import { createInterface } from "node:readline";
import { type AppCommandOptions, appCommand } from "./app-command.ts";

const root = path.resolve(import.meta.dirname, "../..");

/** How the process of a broker is run. */
export interface BrokerChildOptions extends AppCommandOptions {
  /** Variables of its environment, besides those that every app has. */
  readonly env?: Readonly<Record<string, string>>;
  /** Gives it a channel to this process: it takes messages, and stops when this process dies. */
  readonly isSupervised?: boolean;
  /** Takes each line of its log, which is then not kept in `stdout` once it serves. For long runs. */
  readonly log?: (line: string) => void;
}

/** How a process ended. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** What the broker logs when it serves. */
export interface ServingLine {
  /** The node id. */
  readonly name: string;
  readonly grpcPort: number;
  readonly httpPort: number;
  readonly peerPort?: number;
}

/** The process of a broker and its output, whether it comes to serve or not. */
export class BrokerChild {
  /** Rejects when the process ends first, with what it wrote. */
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
      this.exited.then(({ code }) => {
        reject(
          new Error(`expected a broker that serves, got exit code ${code}: ${this.stdout}${this.stderr}`),
        );
      }, reject);
    });
    // Some callers expect it not to serve.
    this.serving.catch(() => {});
  }

  /** Resolves when the broker has written a line of its log with this message. */
  logged(message: string): Promise<void> {
    if (this.stdout.includes(`"msg":${JSON.stringify(message)}`)) return Promise.resolve();
    return new Promise((resolve) => this.#awaited.set(message, resolve));
  }
}
