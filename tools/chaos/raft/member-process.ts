import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { createInterface } from "node:readline";
import { operate } from "../../harness/raft-service/client.ts";
import type { MemberStatus } from "../../harness/raft-service/member.ts";
import { resolveNode, root } from "../../setup.mjs";

const main = path.join(root, "tools/harness/raft-service/main.ts");
const preload = path.join(root, "tools/harness/follow-parent.mjs");
const startTimeoutMs = 60_000;
const linesKept = 400;
/** Matches log lines that no injected fault can explain. */
const alarming = /diverged|gave up|RAFT_INVARIANT|RAFT_LOG_CORRUPT|RAFT_SNAPSHOT_(CORRUPT|MISSING)|Error:/;

/** One member: a process that is killed and started again over the same directory. */
export class MemberProcess {
  readonly id: string;
  readonly authority: string;
  readonly #command: readonly string[];
  readonly #env: NodeJS.ProcessEnv;
  #child: ChildProcess | undefined;
  #exited: Promise<unknown> = Promise.resolve();
  #isPaused = false;
  #isKilled = false;
  /** The last lines of its log, across restarts. */
  readonly lines: string[] = [];
  /** Unexpected lines and exits. */
  readonly alarms: string[] = [];

  /**
   * @param wrap - wraps a command so that it runs in the member's network
   * @param args - the arguments of the key-value service
   */
  constructor(
    id: string,
    authority: string,
    wrap: (command: readonly string[]) => readonly string[],
    args: readonly string[],
    env: NodeJS.ProcessEnv,
  ) {
    this.id = id;
    this.authority = authority;
    this.#env = env;
    // The heap is limited so that a leak causes a crash.
    const node = [resolveNode(), "--conditions=@mon/source", "--max-old-space-size=512", "--import", preload];
    this.#command = wrap([...node, main, ...args]);
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** Whether the process is running and not paused. */
  get isUp(): boolean {
    return this.isRunning && !this.#isPaused;
  }

  /** Starts the process, and waits until it serves or exits. Does nothing if it is already running. */
  async start(): Promise<void> {
    if (this.#child !== undefined) return;
    const [command, ...args] = this.#command;
    this.#isKilled = false;
    const env = { ...process.env, ...this.#env };
    const child = spawn(command!, args, { cwd: root, env, stdio: ["ignore", "pipe", "pipe", "ipc"] });
    this.#child = child;
    this.#exited = once(child, "exit").then(([code, signal]) => {
      this.#child = undefined;
      this.#isPaused = false;
      if (!this.#isKilled) this.#alarm(`exited by itself: ${code ?? signal}`);
    });
    createInterface({ input: child.stderr! }).on("line", (line) => this.#take(line));
    const ready = once(createInterface({ input: child.stdout! }), "line", {
      signal: AbortSignal.timeout(startTimeoutMs),
    });
    // An exit is not an error here: it has already raised an alarm, or was intended.
    await Promise.race([ready, this.#exited]);
    ready.catch(() => {});
  }

  /** Kills the process with SIGKILL. */
  async kill(): Promise<void> {
    this.#isKilled = true;
    this.#child?.kill("SIGKILL");
    await this.#exited;
  }

  pause(): void {
    if (this.#child?.kill("SIGSTOP") === true) this.#isPaused = true;
  }

  resume(): void {
    this.#child?.kill("SIGCONT");
    this.#isPaused = false;
  }

  /** @throws {Error} when it does not answer in time */
  async status(timeoutMs = 1_000): Promise<MemberStatus> {
    // The cast is safe, because Status returns the result of `Member.status`.
    return (await operate(this.authority, "Status", {}, timeoutMs)) as MemberStatus;
  }

  #take(line: string): void {
    this.lines.push(line);
    if (this.lines.length > linesKept) this.lines.shift();
    if (alarming.test(line)) this.#alarm(line);
  }

  #alarm(line: string): void {
    this.alarms.push(`${this.id}: ${line}`);
  }
}
