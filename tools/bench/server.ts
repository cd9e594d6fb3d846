import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { allocatorSettingsFor, brokerFlags } from "@mon/runtime/allocator";
import { type RedisDeployment, startDeployment } from "../harness/redis/deployment.ts";
import { redisSettings } from "../harness/redis/settings.ts";
import { root } from "../setup.mjs";
import type { BatchSize } from "./batch-sizes.ts";
import { Child } from "./child.ts";
import type { AckForm } from "./job.ts";
import { LoopDelayProbe } from "./loop-delay-probe.ts";

/** A server under load, in a process of its own. */
export interface RunningServer extends AsyncDisposable {
  readonly pid: number;
  readonly port: number;
}

/** A running broker. */
export interface RunningBroker extends RunningServer {
  /** Set if the broker was started with `hasLoopDelay`. */
  readonly loopDelay: LoopDelayProbe | undefined;
  /** Rejects when the broker ends; never resolves. */
  ended(): Promise<never>;
}

/** How a broker is started. */
export interface BrokerStart {
  /** The entry point of another build. By default the broker runs from this repository's sources. */
  readonly script?: string | undefined;
  readonly nodeFlags?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The data directory of a broker that will be restarted. By default, a temporary one is removed on disposal. */
  readonly dataDir?: string;
  /** Whether the delay of its event loop can be read. */
  readonly hasLoopDelay?: boolean;
  /** Called with every line of the broker's log. */
  readonly logged?: (line: LogLine) => void;
}

/** A parsed log line: its message and its other fields. */
export interface LogLine {
  readonly msg: string;
  readonly [fact: string]: unknown;
}

/** A server to measure: the broker or one of its baselines. */
export interface Target {
  readonly name: "broker" | "connect" | "grpc-js" | "raw-http2" | "redis-broker";
  readonly title: string;
  readonly ack: AckForm;
  /** The batch sizes with which it is measured. The default is all of them. */
  readonly batchSizes?: readonly BatchSize[];
  start(): Promise<RunningServer>;
}

/** The targets, in the order in which each round measures them. */
export const targets: readonly Target[] = [
  { name: "broker", title: "mon broker, LevelDB, fsync", ack: "outcome", start: () => startBroker() },
  {
    name: "connect",
    title: "Connect + protobuf-es, bare",
    ack: "sequence",
    start: () => startBare(new URL("./servers/connect.ts", import.meta.url)),
  },
  {
    name: "grpc-js",
    title: "@grpc/grpc-js + protobuf-es, bare",
    ack: "sequence",
    start: () => startBare(new URL("./servers/grpc-js.ts", import.meta.url)),
  },
  {
    name: "raw-http2",
    title: "node:http2, no decoding",
    ack: "empty",
    start: () => startBare(new URL("./servers/raw-http2.ts", import.meta.url)),
  },
  {
    name: "redis-broker",
    title: "mon broker, Redis",
    ack: "outcome-process",
    batchSizes: [100],
    start: () =>
      withRedis(async (deployment) => {
        const args = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
        return await startBroker({ args });
      }),
  },
];

/** Starts a server with its own Redis, which stops with the server. */
async function withRedis(
  start: (deployment: RedisDeployment) => Promise<RunningServer>,
): Promise<RunningServer> {
  await using stack = new AsyncDisposableStack();
  const deployment = stack.use(await startDeployment("standalone"));
  const server = stack.use(await start(deployment));
  const kept = stack.move();
  return { pid: server.pid, port: server.port, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

const loopDelayPreload = fileURLToPath(new URL("./loop-delay-preload.ts", import.meta.url));

async function startBare(script: URL): Promise<RunningServer> {
  const child = new Child(path.basename(script.pathname, ".ts"), fileURLToPath(script));
  const { port } = await child.message<{ port: number }>();
  return { pid: child.pid, port, [Symbol.asyncDispose]: () => child[Symbol.asyncDispose]() };
}

/** Starts the real broker on free ports. */
export async function startBroker(start: BrokerStart = {}): Promise<RunningBroker> {
  const { args = [], nodeFlags = [], hasLoopDelay = false, logged = () => {} } = start;
  const script = start.script ?? path.join(root, "apps", "broker", "src", "main.ts");
  return await withDataDirectory(
    (dataDir) =>
      new Child("the broker", script, {
        args: ["--data-dir", dataDir, "--grpc-port", "0", "--http-port", "0", ...args],
        // The installed command has the same flags and environment.
        nodeFlags: [...brokerFlags(), ...nodeFlags, ...(hasLoopDelay ? ["--import", loopDelayPreload] : [])],
        env: { ...allocatorSettingsFor(), ...start.env },
      }),
    async (child) => ({
      pid: child.pid,
      port: await Promise.race([grpcPortOf(child, logged), child.ended()]),
      loopDelay: hasLoopDelay ? new LoopDelayProbe(child) : undefined,
      ended: () => child.ended(),
    }),
    start.dataDir,
  );
}

/**
 * Starts a child with a data directory: by default a new one, under the system's folder for temporary files, which is removed
 * when the server is disposed of, or when it does not get ready.
 */
async function withDataDirectory<Server extends object>(
  start: (dataDir: string) => Child,
  ready: (child: Child) => Promise<Server>,
  kept?: string,
): Promise<Server & AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const dataDir = kept ?? (await mkdtemp(path.join(os.tmpdir(), "mon-bench-")));
  if (kept === undefined) stack.defer(() => rm(dataDir, { recursive: true, force: true }));
  const server = await ready(stack.use(start(dataDir)));
  const resources = stack.move();
  return { ...server, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

/** Returns the gRPC port from the broker's `serving` line. It keeps reading afterwards, so that the log never blocks. */
function grpcPortOf(child: Child, logged: (line: LogLine) => void): Promise<number> {
  const { promise, resolve } = Promise.withResolvers<number>();
  const output = child.process.stdout;
  if (output === null) throw new Error("the broker's output is not piped");
  createInterface({ input: output }).on("line", (line) => {
    if (!line.startsWith("{")) return;
    const parsed: LogLine & { grpcPort?: number } = JSON.parse(line);
    if (parsed.msg === "serving" && parsed.grpcPort !== undefined) resolve(parsed.grpcPort);
    logged(parsed);
  });
  return promise;
}
