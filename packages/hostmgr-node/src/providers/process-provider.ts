import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, open, readdir, rm, stat } from "node:fs/promises";
import path from "node:path";
import { assertOptionNames, InvalidInputError } from "@mon/base/internal";
import {
  type BrokerProvider,
  type BrokerRequest,
  type InstanceState,
  type ProviderCallOptions,
  ProviderError,
} from "@mon/hostmgr/scaling";
import { becomeBroker, isRunning, type ProcessRecord, readRecord } from "./process-record.ts";

/** How brokers are started and stopped. */
export interface ProcessProviderOptions {
  /**
   * The program and its arguments, with `{nodeId}` as a placeholder for the broker's id. It runs without a shell. Its output is
   * discarded, so it has to write its own log file.
   */
  readonly command: readonly [string, ...string[]];
  /** The folder for the process records, which is created if missing. Anyone who can write to it can get processes killed. */
  readonly stateFolder: string;
  /** The brokers' environment. Default: the environment of this process. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** How long a broker may take to exit after SIGTERM. Default 60,000 ms. A further `delete` after that time sends SIGKILL. */
  readonly killAfterMs?: number | undefined;
}

/** A broker that this provider started. */
interface BrokerProcess {
  readonly nodeId: string;
  readonly file: string;
  readonly process: ProcessRecord;
  readonly runs: boolean;
  /** When SIGTERM was sent, in milliseconds since the Unix epoch. */
  readonly stoppedMs: number | undefined;
}

const nodeIdPattern = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;
/** Marks the record of a process that got SIGTERM. */
const stoppedSuffix = "@told";
/** How long the record of a stopped process is kept. Until then, a repeat of the request that created it starts nothing. */
const keepMs = 3_600_000;

/**
 * Runs brokers as local processes, which outlive the process that started them. The provider keeps its state in a folder, so
 * another process, such as the next leader, can continue. A process is identified by its pid and start time, so one that reuses
 * the pid is never signalled. The start time comes from /proc, so this works only on Linux.
 */
export class ProcessProvider implements BrokerProvider {
  readonly #options: ProcessProviderOptions;
  readonly #killAfterMs: number;
  /** The monotonic time at which this provider was first asked to delete each process, by the file of its record. */
  readonly #stoppedAt = new Map<string, number>();

  /** @throws {RangeError} on systems other than Linux */
  constructor(options: ProcessProviderOptions) {
    assertOptionNames("ProcessProvider", options, ["command", "stateFolder", "env", "killAfterMs"]);
    if (process.platform !== "linux")
      throw new InvalidInputError(`brokers as processes need Linux, and this is ${process.platform}`);
    this.#options = options;
    this.#killAfterMs = options.killAfterMs ?? 60_000;
  }

  async create({ nodeId, key }: BrokerRequest, { signal }: ProviderCallOptions): Promise<void> {
    signal.throwIfAborted();
    if (!nodeIdPattern.test(nodeId))
      throw new ProviderError("PROVIDER_REFUSED", `invalid node id: ${JSON.stringify(nodeId)}`);
    const known = await this.#processes(nodeId);
    signal.throwIfAborted();
    if (known.some((each) => stateOf(each) !== "absent")) return;
    try {
      await this.#start(nodeId, `${nodeId}@${encodeURIComponent(key)}`);
    } catch (error) {
      throw ProviderError.from(error);
    }
  }

  async delete({ nodeId }: BrokerRequest, { signal }: ProviderCallOptions): Promise<void> {
    signal.throwIfAborted();
    for (const {
      file,
      process: { pid },
      runs,
      stoppedMs,
    } of await this.#processes(nodeId)) {
      signal.throwIfAborted();
      const stoppedAt = this.#stoppedAt.get(file) ?? performance.now();
      this.#stoppedAt.set(file, stoppedAt);
      if (stoppedMs === undefined) {
        // Create the marker first, so that only one SIGTERM is sent. Many programs skip their graceful shutdown on a second one.
        if ((await createdMark(`${file}${stoppedSuffix}`)) && runs) send("SIGTERM", pid);
      } else if (runs && performance.now() - stoppedAt >= this.#killAfterMs) send("SIGKILL", -pid);
    }
  }

  async look(nodeId: string, { signal }: ProviderCallOptions): Promise<InstanceState> {
    signal.throwIfAborted();
    const states = (await this.#processes(nodeId)).map(stateOf);
    return (
      states.find((state) => state === "present") ?? states.find((state) => state === "failed") ?? "absent"
    );
  }

  async list({ signal }: ProviderCallOptions): Promise<readonly string[]> {
    signal.throwIfAborted();
    const current = (await this.#processes()).filter((each) => stateOf(each) !== "absent");
    return [...new Set(current.map(({ nodeId }) => nodeId))];
  }

  async #start(nodeId: string, record: string): Promise<void> {
    const { command, stateFolder, env = process.env } = this.#options;
    await mkdir(stateFolder, { recursive: true, mode: 0o700 });
    const program = command.map((part) => part.replaceAll("{nodeId}", nodeId));
    const child = spawn(
      "/bin/sh",
      ["-c", becomeBroker, "sh", path.resolve(stateFolder), record, ...program],
      { env, detached: true, stdio: "ignore" },
    );
    // The broker outlives this process, and does not keep it running.
    child.unref();
    await once(child, "spawn");
  }

  /** The processes of one broker or of all. Deletes old records of stopped ones. */
  async #processes(wanted?: string): Promise<BrokerProcess[]> {
    const { stateFolder } = this.#options;
    const found: BrokerProcess[] = [];
    for (const name of await namesIn(stateFolder)) {
      const [nodeId = "", ...rest] = name.split("@");
      if (name.startsWith(".") || rest.length !== 1 || (wanted !== undefined && nodeId !== wanted)) continue;
      const file = path.join(stateFolder, name);
      const record = await readRecord(file);
      if (record === undefined) continue;
      const stoppedMs = await changedMs(`${file}${stoppedSuffix}`);
      const runs = await isRunning(record);
      if (!runs && stoppedMs !== undefined && Date.now() - stoppedMs > keepMs) {
        await rm(file, { force: true });
        await rm(`${file}${stoppedSuffix}`, { force: true });
        this.#stoppedAt.delete(file);
      } else found.push({ nodeId, file, process: record, runs, stoppedMs });
    }
    return found;
  }
}

function stateOf({ runs, stoppedMs }: BrokerProcess): InstanceState {
  if (runs) return "present";
  return stoppedMs === undefined ? "failed" : "absent";
}

async function namesIn(folder: string): Promise<string[]> {
  try {
    return await readdir(folder);
  } catch (error) {
    // No broker has been started yet.
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw ProviderError.from(error);
  }
}

/** Creates an empty file. @returns false if it exists already */
async function createdMark(file: string): Promise<boolean> {
  try {
    await (await open(file, "wx", 0o600)).close();
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw ProviderError.from(error);
  }
}

async function changedMs(file: string): Promise<number | undefined> {
  try {
    return (await stat(file)).mtimeMs;
  } catch {
    return undefined;
  }
}

/** @param pid - negative for a process group */
function send(signal: NodeJS.Signals, pid: number): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    // The process has exited.
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw ProviderError.from(error);
  }
}
