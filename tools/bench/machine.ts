import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import process from "node:process";

const root = path.resolve(import.meta.dirname, "../..");

/** The conditions of a measurement, which are published with its results. */
export interface Machine {
  readonly processor: string;
  readonly cores: number;
  readonly memoryBytes: number;
  readonly system: string;
  readonly node: string;
  /** The file system of the temporary directory, which holds the broker's data. */
  readonly fileSystem: string;
  /** Names and versions of what the broker is compared with. */
  readonly libraries: readonly string[];
  readonly date: string;
  /** The abbreviated commit, followed by `+` if there are uncommitted changes. */
  readonly commit: string;
  /** The one-minute load average. */
  readonly load: number;
}

/** File system names, by the magic number from statfs(2). */
const fileSystems: Readonly<Record<number, string>> = {
  61267: "ext4",
  16914836: "tmpfs",
  1481003842: "xfs",
  2035054128: "overlayfs",
  2435016766: "btrfs",
};

const libraries = ["@connectrpc/connect-node", "@bufbuild/protobuf", "@grpc/grpc-js"];

/** @param others - names and versions of programs that take part, besides the libraries */
export function describeMachine(others: readonly string[] = []): Machine {
  const cpus = os.cpus();
  const type = fs.statfsSync(os.tmpdir()).type;
  return {
    processor: cpus[0]?.model.trim() ?? "unknown processor",
    cores: os.availableParallelism(),
    memoryBytes: os.totalmem(),
    system: `${os.type()} ${os.release()}`,
    node: process.version,
    fileSystem: fileSystems[type] ?? `file system ${type.toString(16)}`,
    libraries: [...libraries.map((name) => `${name} ${versionOf(name)}`), ...others],
    date: new Date().toISOString().slice(0, 10),
    commit: commit(),
    load: os.loadavg()[0] ?? 0,
  };
}

/** Measures how many cores are busy for one second. The load average would still include a benchmark that has just ended. */
function busyCores(): number {
  const periodMs = 1_000;
  const busyMs = (): number =>
    os.cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);
  const before = busyMs();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, periodMs);
  return (busyMs() - before) / periodMs;
}

/** Describes a machine in one sentence, for the top of a page. */
export function machineLine(machine: Machine): string {
  const { processor, cores, memoryBytes, system, node, fileSystem, date, commit } = machine;
  const memory = `${Math.round(memoryBytes / 2 ** 30)} GiB`;
  return `${date}, commit ${commit}: ${processor}, ${cores} cores, ${memory}, ${system}, data on ${fileSystem}, Node ${node}.`;
}

/** Returns warnings about conditions that make measurements unreliable. Call it before the benchmark starts. */
export function machineDoubts({ fileSystem }: Machine): string[] {
  const doubts: string[] = [];
  const busy = busyCores();
  if (busy > 0.5) doubts.push(`other processes kept ${busy.toFixed(1)} cores busy: figures will suffer`);
  if (fileSystem === "tmpfs")
    doubts.push("the temporary directory is a tmpfs, where an fsync is free: set TMPDIR");
  return doubts;
}

function versionOf(name: string): string {
  const { version } = JSON.parse(
    fs.readFileSync(path.join(root, "node_modules", name, "package.json"), "utf8"),
  );
  return version;
}

function commit(): string {
  try {
    const git = (...args: string[]): string =>
      execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim();
    const isChanged = git("status", "--porcelain") !== "";
    return git("rev-parse", "--short", "HEAD") + (isChanged ? "+" : "");
  } catch {
    return "unknown"; // A tarball has no history.
  }
}
