import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { startChild } from "../../harness/children.mjs";
import { freePort } from "../../harness/free-port.ts";
import { ensureProgram } from "../../setup.mjs";
import { type BrokerStart, startBroker } from "../server.ts";
import { findVictoriaMetrics } from "../victoria-metrics.ts";

/** A server that answers queries. */
export interface QueryServer extends AsyncDisposable {
  readonly pid: number;
  /** The other processes of a cluster. */
  readonly otherPids?: readonly number[];
  readonly port: number;
  /** Only brokers have it; see {@link MonServer.verified}. */
  verified?(): Promise<void>;
}

/** Prometheus replays its write-ahead log before it is ready. */
const startTimeoutMs = 300_000;
/** What a broker logs at the end of a verification. */
const verifiedMessage = "verified the stored data";
const notVerifiedMessages = ["stored data is damaged", "could not verify what is stored"];

/** @param configFile - by default it scrapes nothing */
export async function startPrometheus(
  folder: string,
  flags: readonly string[],
  configFile?: string,
): Promise<QueryServer> {
  const program = await findPrometheus();
  const config = configFile ?? path.join(folder, "prometheus.yml");
  fs.mkdirSync(folder, { recursive: true });
  if (configFile === undefined) fs.writeFileSync(config, "{}\n");
  return await startServer("/-/ready", (port) => [
    program,
    `--config.file=${config}`,
    `--storage.tsdb.path=${path.join(folder, "storage")}`,
    `--web.listen-address=127.0.0.1:${port}`,
    "--web.enable-remote-write-receiver",
    "--log.level=error",
    ...flags,
  ]);
}

/** Returns Prometheus's name and version. */
export async function describePrometheus(): Promise<string> {
  const shown = execFileSync(await findPrometheus(), ["--version"], { encoding: "utf8" });
  return `prometheus ${/version ([\d.]+)/.exec(shown)?.[1] ?? "of unknown version"}`;
}

/** Finds the Prometheus of the tests, unless `PROMETHEUS_BIN` names another. */
async function findPrometheus(): Promise<string> {
  return process.env.PROMETHEUS_BIN ?? path.join(path.dirname(await ensureProgram("promtool")), "prometheus");
}

export function startVictoriaMetrics(folder: string, flags: readonly string[]): Promise<QueryServer> {
  return startServer("/health", (port) => [
    findVictoriaMetrics(),
    `-storageDataPath=${folder}`,
    `-httpListenAddr=127.0.0.1:${port}`,
    "-loggerLevel=ERROR",
    ...flags,
  ]);
}

/** A broker that answers queries. */
export interface MonServer extends QueryServer {
  readonly grpcPort: number;
  /** Resolves when the verification of the embedded store, which follows each start, has ended. Rejects if it has failed. */
  verified(): Promise<void>;
}

export async function startMon(
  folder: string,
  settings: readonly string[],
  { args = [], logged, ...start }: Omit<BrokerStart, "dataDir" | "hasLoopDelay"> = {},
): Promise<MonServer> {
  const { promise: port, resolve } = Promise.withResolvers<number>();
  const verification = Promise.withResolvers<string>();
  const broker = await startBroker({
    ...start,
    dataDir: folder,
    args: [...args, ...settings.flatMap((setting) => ["--set", setting])],
    logged: (line) => {
      logged?.(line);
      const { msg, httpPort } = line;
      if (msg === "serving") resolve(Number(httpPort));
      if (msg === verifiedMessage || notVerifiedMessages.includes(msg)) verification.resolve(msg);
    },
  });
  return {
    pid: broker.pid,
    port: await port,
    grpcPort: broker.port,
    async verified() {
      const message = await Promise.race([verification.promise, broker.ended()]);
      if (message !== verifiedMessage) throw new Error(`${folder}: ${message}`);
    },
    [Symbol.asyncDispose]: () => broker[Symbol.asyncDispose](),
  };
}

/** Starts a program on a free port, and waits until it is ready. */
async function startServer(
  readyPath: string,
  commandOf: (port: number) => readonly [string, ...string[]],
): Promise<QueryServer> {
  const port = await freePort();
  const [command, ...args] = commandOf(port);
  const { child, exited } = startChild(command, args, { stdio: "ignore" });
  const end = (): boolean => child.kill("SIGTERM");
  process.once("exit", end);
  const stop = async (): Promise<void> => {
    end();
    await exited.catch(() => {});
    process.off("exit", end);
  };
  const untilMs = performance.now() + startTimeoutMs;
  while (performance.now() < untilMs) {
    // The connection is refused until the server listens.
    const response = await fetch(`http://127.0.0.1:${port}${readyPath}`).catch(() => undefined);
    await response?.body?.cancel();
    if (response?.ok && child.pid !== undefined) return { pid: child.pid, port, [Symbol.asyncDispose]: stop };
    await sleep(50);
  }
  await stop();
  throw new Error(`expected ${command} to be ready within ${startTimeoutMs} ms`);
}
