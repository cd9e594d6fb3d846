import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { cpuSeconds } from "../bench/cpu-time.ts";

/** What a process took over a stretch of time. */
export interface Usage {
  /** At the end. */
  readonly residentBytes: number;
  /** The part of it that no other process can share: all but the files of Node and its libraries. */
  readonly privateBytes: number;
  /** Since the process started. */
  readonly residentBytesMax: number;
  readonly cores: number;
}

/** A command of an installed package, started as a user would, with no settings from the environment. */
export class Program implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  #errors = "";

  constructor(installed: string, command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
    const file = path.join(installed, "bin", `${command}.cjs`);
    this.#child = spawn(process.execPath, [file, ...args], { env, stdio: ["ignore", "pipe", "pipe"] });
    this.#child.stderr!.on("data", (text) => {
      this.#errors = `${this.#errors}${text}`.slice(-2_000);
    });
    this.#exited = once(this.#child, "close");
  }

  /** Waits until a broker answers `/readyz`. @returns the URL of its gRPC port */
  async serving(): Promise<string> {
    const { promise, resolve, reject } = Promise.withResolvers<{ grpc: string; http: string }>();
    createInterface(this.#child.stdout!).on("line", (line) => {
      if (line.includes('"msg":"serving"')) resolve(JSON.parse(line));
    });
    void this.#exited.then(() => reject(new Error(`the broker ended: ${this.#errors}`)));
    const { grpc, http } = await promise;
    const { status } = await fetch(`${http}/readyz`);
    if (status !== 200) throw new Error(`expected /readyz to answer 200, got ${status}`);
    return grpc;
  }

  /** Begins a stretch. @returns what ends it */
  measure(): () => Usage {
    const pid = this.#child.pid!;
    const [startMs, startSeconds] = [performance.now(), cpuSeconds(pid)];
    return () => {
      if (this.#child.exitCode !== null) throw new Error(`the program ended: ${this.#errors}`);
      const status = readFileSync(`/proc/${pid}/status`, "latin1");
      const bytesOf = (field: string): number =>
        1_024 * Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1]);
      return {
        residentBytes: bytesOf("VmRSS"),
        privateBytes: bytesOf("RssAnon"),
        residentBytesMax: bytesOf("VmHWM"),
        cores: (1_000 * (cpuSeconds(pid) - startSeconds)) / (performance.now() - startMs),
      };
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#exited;
  }
}

/** Starts the broker of an installed package on free ports. */
export function startBroker(installed: string, dataDir: string, settings: readonly string[] = []): Program {
  const args = ["--data-dir", dataDir, "--grpc-port", "0", "--http-port", "0"];
  return new Program(installed, "mon-broker", [
    ...args,
    ...settings.flatMap((setting) => ["--set", setting]),
  ]);
}
