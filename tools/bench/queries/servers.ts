import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { LevelStore } from "@mon/level-store";
import { RedisStore } from "@mon/redis-store";
import { newestChunkVersion } from "@mon/store";
import { startChild } from "../../harness/children.mjs";
import { freePort } from "../../harness/free-port.ts";
import { type RedisDeployment, serversOf, startDeployment } from "../../harness/redis/deployment.ts";
import { redisSettings } from "../../harness/redis/settings.ts";
import { ensureProgram } from "../../setup.mjs";
import { type BrokerStart, startBroker } from "../server.ts";
import { findVictoriaMetrics } from "../victoria-metrics.ts";
import { fillStore, fillVictoriaMetrics, type QueryData, reportAgain, writeOpenMetrics } from "./data.ts";

/** A server that answers queries. */
export interface QueryServer extends AsyncDisposable {
  readonly pid: number;
  /** The other processes of a cluster. */
  readonly otherPids?: readonly number[];
  readonly port: number;
  /** Only brokers have it; see {@link MonServer.verified}. */
  verified?(): Promise<void>;
}

/** A kind of server, which is filled once and can then be started repeatedly on that data. */
export interface QueryTarget {
  readonly name: "mon" | "mon-redis" | "prometheus" | "victoria-metrics";
  /** @param folder - an empty folder for this target alone */
  fill(folder: string, data: QueryData): Promise<void>;
  start(folder: string): Promise<QueryServer>;
  /** Sends a report of each host after the start, for servers whose query speed depends on it. */
  report?(port: number, data: QueryData): Promise<void>;
  /** Ends what `fill` has left running. */
  end?(): Promise<void>;
}

/** Prometheus replays its write-ahead log before it is ready. */
const startTimeoutMs = 300_000;
/** What a broker logs at the end of a verification. */
const verifiedMessage = "verified the stored data";
const notVerifiedMessages = ["stored data is damaged", "could not verify what is stored"];
const storeDeps = { now: Date.now, chunkVersion: () => newestChunkVersion };

export const queryTargets: readonly QueryTarget[] = [
  {
    name: "mon",
    async fill(folder, data) {
      await using store = new LevelStore({ directory: path.join(folder, "store"), ...storeDeps });
      await fillStore(store, data);
    },
    report: reportAgain,
    start: (folder) => startMon(folder, []),
  },
  monOnRedis(),
  {
    name: "prometheus",
    async fill(folder, data) {
      const samples = path.join(folder, "samples.txt");
      await writeOpenMetrics(samples, data);
      const importing = ["tsdb", "create-blocks-from", "openmetrics", samples, path.join(folder, "storage")];
      execFileSync(await ensureProgram("promtool"), importing, { stdio: "ignore" });
      fs.rmSync(samples);
    },
    start: (folder) => startPrometheus(folder, []),
  },
  {
    name: "victoria-metrics",
    async fill(folder, data) {
      await using server = await this.start(folder);
      await fillVictoriaMetrics(server.port, data);
    },
    start: (folder) => startVictoriaMetrics(folder, []),
  },
];

function monOnRedis(): QueryTarget {
  let redis: RedisDeployment | undefined;
  return {
    name: "mon-redis",
    async fill(_folder, data) {
      redis = await startDeployment("standalone");
      await using store = new RedisStore({ servers: serversOf(redis), ...storeDeps });
      await fillStore(store, data);
    },
    start: (folder) => startMon(folder, redisSettings(redis!)),
    end: async () => await redis?.stop(),
  };
}

export async function startPrometheus(folder: string, flags: readonly string[]): Promise<QueryServer> {
  const program = await findPrometheus();
  const config = path.join(folder, "prometheus.yml");
  fs.mkdirSync(folder, { recursive: true });
  fs.writeFileSync(config, "{}\n");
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

async function findPrometheus(): Promise<string> {
  return path.join(path.dirname(await ensureProgram("promtool")), "prometheus");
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
  { args = [], logged, script }: Pick<BrokerStart, "args" | "logged" | "script"> = {},
): Promise<MonServer> {
  const { promise: port, resolve } = Promise.withResolvers<number>();
  const verification = Promise.withResolvers<string>();
  const broker = await startBroker({
    script,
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
