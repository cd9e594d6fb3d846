import type { ChildProcess } from "node:child_process";
import { createWriteStream } from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { type Client, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { AdminService, MonitorService, QueryService } from "@mon/proto";
import { startApp } from "../../harness/children.mjs";
import type { Harm } from "./harmed-broker.ts";

/** Where a broker listens. */
interface Ports {
  readonly grpcPort: number;
  readonly httpPort: number;
}

/** How a broker is started. */
export interface BrokerProcessOptions {
  readonly nodeId: string;
  readonly dataDir: string;
  /** Where its log goes, after what is there. */
  readonly logFile: string;
  readonly args: readonly string[];
  /** Proxies before the peer ports of other brokers: the port to use in place of each. */
  readonly proxies: ReadonlyMap<number, number>;
}

/** The token of all callers, agents too: a broker that has tokens refuses callers without one. */
export const adminToken = `mon_${"0".repeat(16)}_${"0".repeat(43)}`;

/** A real broker, in a process of its own. */
export class BrokerProcess {
  readonly nodeId: string;
  readonly monitor: Client<typeof MonitorService>;
  readonly query: Client<typeof QueryService>;
  readonly admin: Client<typeof AdminService>;
  readonly #child: ChildProcess;
  readonly #exited: Promise<number>;
  readonly #httpPort: number;

  private constructor(nodeId: string, child: ChildProcess, exited: Promise<number>, ports: Ports) {
    this.nodeId = nodeId;
    this.#httpPort = ports.httpPort;
    this.#child = child;
    this.#exited = exited;
    const transport = createGrpcTransport({
      baseUrl: `http://127.0.0.1:${ports.grpcPort}`,
      interceptors: [
        (next) => (request) => {
          request.header.set("authorization", `Bearer ${adminToken}`);
          return next(request);
        },
      ],
    });
    this.monitor = createClient(MonitorService, transport);
    this.query = createClient(QueryService, transport);
    this.admin = createClient(AdminService, transport);
  }

  /** Resolves when the broker serves. @throws {Error} when it ends before, with what it wrote */
  static async start({
    nodeId,
    dataDir,
    logFile,
    args,
    proxies,
  }: BrokerProcessOptions): Promise<BrokerProcess> {
    const { child, exited } = startApp(
      "broker",
      ["--node-id", nodeId, "--data-dir", dataDir, "--http-port", "0", ...args],
      {
        stdio: ["ignore", "pipe", "pipe"],
        preloads: [path.join(import.meta.dirname, "harmed-broker.ts")],
        env: {
          MON_TOOLS_PROXIES: [...proxies].map((pair) => pair.join("=")).join(","),
          MON_ACCESS_ADMIN_TOKEN: adminToken,
        },
      },
    ) as { child: ChildProcess; exited: Promise<number> };
    let written = "";
    child.stderr!.setEncoding("utf8").on("data", (text: string) => {
      written += text;
    });
    child.stdout!.pipe(createWriteStream(logFile, { flags: "a" }));
    const ports = await new Promise<Ports>((resolve, reject) => {
      createInterface(child.stdout!).on("line", (line) => {
        if (line.includes('"msg":"serving"')) resolve(JSON.parse(line) as Ports);
        if (line.includes('"level":60')) console.error(line);
      });
      exited.then((code) => reject(new Error(`${nodeId} ended with ${code}: ${written}`)), reject);
    });
    return new BrokerProcess(nodeId, child, exited, ports);
  }

  /** Whether it takes reports now. */
  async isReady(): Promise<boolean> {
    const url = `http://127.0.0.1:${this.#httpPort}/readyz`;
    return await fetch(url, { signal: AbortSignal.timeout(2_000) }).then(
      ({ ok }) => ok,
      () => false, // It is not there, or stands still.
    );
  }

  /** Has it stand still, or go on. */
  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    this.#child.kill(signal);
  }

  /** Sets its wall clock. */
  shiftClock(clockShiftMs: number): void {
    const harm: Harm = { clockShiftMs };
    this.#child.send(harm);
  }

  /** The code that it ends with, some time. */
  get exited(): Promise<number> {
    return this.#exited;
  }

  /** Ends it, by SIGKILL unless told otherwise. */
  async end(signal: "SIGKILL" | "SIGTERM" = "SIGKILL"): Promise<void> {
    this.#child.kill(signal);
    await this.#exited;
  }
}
