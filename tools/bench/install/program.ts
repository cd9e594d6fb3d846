import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { cpuSeconds } from "../cpu-time.ts";

/** The resource usage of a process over a period. */
export interface Usage {
  /** The resident memory at the end of the period. */
  readonly residentBytes: number;
  /** The resident memory that cannot be shared, which excludes the mapped files of Node and its libraries. */
  readonly privateBytes: number;
  /** The peak resident memory since the process started. */
  readonly residentBytesMax: number;
  readonly cores: number;
}

/** Where a program runs. */
export interface Surroundings {
  readonly env?: NodeJS.ProcessEnv;
  /** The folder of a cgroup that the process joins before Node starts, as in a container. */
  readonly cgroup?: string;
}

/** A command of an installed package, started as a user would, with no settings from the environment. */
export class Program implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  #errors = "";

  constructor(
    installed: string,
    command: string,
    args: readonly string[],
    { env = {}, cgroup }: Surroundings = {},
  ) {
    const joining =
      cgroup === undefined ? [] : ["/bin/sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', cgroup];
    const [file, ...rest] = [
      ...joining,
      process.execPath,
      path.join(installed, "bin", `${command}.cjs`),
      ...args,
    ];
    this.#child = spawn(file!, rest, { env, stdio: ["ignore", "pipe", "pipe"] });
    this.#child.stderr!.on("data", (text) => {
      this.#errors = `${this.#errors}${text}`.slice(-2_000);
    });
    this.#exited = once(this.#child, "close");
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** Returns the peak of the resident memory. @throws if the program has ended */
  peakBytes(): number {
    return this.measure()().residentBytesMax;
  }

  /** Waits until a broker has opened its ports. @returns their URLs */
  listening(): Promise<{ grpc: string; http: string }> {
    const { promise, resolve, reject } = Promise.withResolvers<{ grpc: string; http: string }>();
    createInterface(this.#child.stdout!).on("line", (line) => {
      if (line.includes('"msg":"serving"')) resolve(JSON.parse(line));
    });
    void this.#exited.then(() => reject(new Error(`the broker ended: ${this.#errors}`)));
    return promise;
  }

  /** Waits until a broker answers `/readyz`. @returns the URLs of its ports */
  async serving(): Promise<{ grpc: string; http: string }> {
    const { grpc, http } = await this.listening();
    const { status } = await fetch(`${http}/readyz`);
    if (status !== 200) throw new Error(`expected /readyz to answer 200, got ${status}`);
    return { grpc, http };
  }

  /**
   * Starts a measurement.
   *
   * @returns a function that reads the usage since then
   */
  measure(): () => Usage {
    const { pid } = this;
    this.#assertRuns();
    const [startMs, startSeconds] = [performance.now(), cpuSeconds(pid)];
    return () => {
      this.#assertRuns();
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

  #assertRuns(): void {
    const status = this.#child.exitCode ?? this.#child.signalCode;
    if (status !== null) throw new Error(`the program ended with ${status}: ${this.#errors}`);
  }

  /** Sends SIGKILL, unless the process has ended. */
  kill(): void {
    this.#child.kill("SIGKILL");
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#exited;
  }
}

/** Starts the broker of an installed package on free ports. */
export function startBroker(
  installed: string,
  dataDir: string,
  settings: readonly string[] = [],
  surroundings?: Surroundings,
): Program {
  const args = ["--data-dir", dataDir, "--grpc-port", "0", "--http-port", "0"];
  return new Program(
    installed,
    "mon-broker",
    [...args, ...settings.flatMap((setting) => ["--set", setting])],
    surroundings,
  );
}
