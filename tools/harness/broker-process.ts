import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Client, createClient, type Interceptor, type Transport } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import {
  AdminService,
  AlertService,
  HostService,
  MonitorService,
  QueryService,
  ScalingService,
} from "@mon/proto";
import { Health } from "@mon/proto/grpc";
import { BrokerChild, type BrokerChildOptions, type Exit, type ServingLine } from "./broker-child.ts";
import type { TestAuthority, TestCertificate } from "./certificate.ts";
import { freePort } from "./free-port.ts";
import { TempDirectory } from "./temp-directory.ts";
import { until } from "./until.ts";

/** How a broker process is started. */
export interface BrokerProcessOptions extends BrokerChildOptions {
  /** A data directory that outlives the broker. By default, a temporary one is removed on disposal. */
  readonly dataDir?: string;
  /** Arguments besides the data directory. The gRPC and HTTP ports default to 0, which selects a free port. */
  readonly args?: readonly string[];
  /** The CA that signs the broker's certificate. Without it, the ports do not use TLS. */
  readonly authority?: TestAuthority;
  /** The token that the clients of this object send. */
  readonly token?: string;
}

/** The real broker, in a process of its own, with clients of its services. */
export class BrokerProcess implements AsyncDisposable {
  readonly nodeId: string;
  readonly dataDir: string;
  readonly grpcPort: number;
  readonly httpPort: number;
  /** Set only for a broker in a cluster. */
  readonly peerPort: number | undefined;
  readonly transport: Transport;
  readonly monitor: Client<typeof MonitorService>;
  readonly query: Client<typeof QueryService>;
  readonly admin: Client<typeof AdminService>;
  readonly alerts: Client<typeof AlertService>;
  readonly hosts: Client<typeof HostService>;
  readonly scaling: Client<typeof ScalingService>;
  readonly health: Client<typeof Health>;
  readonly #child: BrokerChild;
  readonly #temp: TempDirectory;
  readonly #options: BrokerProcessOptions;

  private constructor(
    child: BrokerChild,
    line: ServingLine,
    temp: TempDirectory,
    options: BrokerProcessOptions,
  ) {
    const { authority, token } = options;
    this.#child = child;
    this.#temp = temp;
    this.#options = options;
    this.nodeId = line.name;
    this.dataDir = dataDirOf(temp, options);
    this.grpcPort = line.grpcPort;
    this.httpPort = line.httpPort;
    this.peerPort = line.peerPort;
    this.transport = createGrpcTransport({
      baseUrl: this.grpcUrl,
      // The broker closes a connection that is idle for 10 s, and Connect does not retry a call that begins at that moment.
      idleConnectionTimeoutMs: 5_000,
      interceptors: token === undefined ? [] : [bearer(token)],
      ...(authority !== undefined && { nodeOptions: { ca: authority.certificate } }),
    });
    this.monitor = createClient(MonitorService, this.transport);
    this.query = createClient(QueryService, this.transport);
    this.admin = createClient(AdminService, this.transport);
    this.alerts = createClient(AlertService, this.transport);
    this.hosts = createClient(HostService, this.transport);
    this.scaling = createClient(ScalingService, this.transport);
    this.health = createClient(Health, this.transport);
  }

  /**
   * Resolves when the broker serves.
   *
   * @throws with the broker's output if it exits first
   */
  static async start(options: BrokerProcessOptions = {}): Promise<BrokerProcess> {
    return await BrokerProcess.#startIn(await TempDirectory.create(), options);
  }

  static async #startIn(temp: TempDirectory, options: BrokerProcessOptions): Promise<BrokerProcess> {
    const { authority, args = [] } = options;
    const child = new BrokerChild(
      await withReservedPorts([
        ...["--data-dir", dataDirOf(temp, options), "--grpc-port", "0", "--http-port", "0"],
        ...(authority === undefined ? [] : await certificateArgs(temp.path, authority.issue())),
        ...args,
      ]),
      options,
    );
    try {
      const broker = new BrokerProcess(child, await child.serving, temp, options);
      if (authority === undefined && args.includes("store.kind=redis")) await broker.#waitForStore();
      return broker;
    } catch (error) {
      child.process.kill("SIGKILL");
      await temp[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** On a busy machine, a broker serves before its first attempt to open Redis has succeeded or failed. */
  async #waitForStore(): Promise<void> {
    await until("the first attempt to open the store to end", async () => {
      const readiness = await fetch(`${this.httpUrl}/readyz`);
      return !(await readiness.text()).includes("not open yet");
    });
  }

  /** The gRPC port with its host, as `monctl --broker` takes it. */
  get address(): string {
    return `127.0.0.1:${this.grpcPort}`;
  }

  /** The peer port with its host, as `--join` takes it. */
  get peerAddress(): string {
    return `127.0.0.1:${this.peerPort}`;
  }

  get grpcUrl(): string {
    return `${this.#scheme}://${this.address}`;
  }

  get httpUrl(): string {
    return `${this.#scheme}://127.0.0.1:${this.httpPort}`;
  }

  /** A directory for a test's own files, which is removed with the broker. */
  get directory(): string {
    return this.#temp.path;
  }

  get stdout(): string {
    return this.#child.stdout;
  }

  get stderr(): string {
    return this.#child.stderr;
  }

  get pid(): number {
    return this.#child.process.pid!;
  }

  /** Resolves when the process has ended. */
  get exited(): Promise<Exit> {
    return this.#child.exited;
  }

  /** The peak resident memory of the process, in bytes. */
  get residentBytesMax(): number {
    const status = readFileSync(`/proc/${this.pid}/status`, "utf8");
    return Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)![1]) * 1_024;
  }

  /** Resolves when the broker has logged this message. */
  logged(message: string): Promise<void> {
    return this.#child.logged(message);
  }

  /** Returns whether `/readyz` succeeds. It is false for a broker that has exited or is paused. */
  async isReady(): Promise<boolean> {
    return await fetch(`${this.httpUrl}/readyz`, { signal: AbortSignal.timeout(2_000) }).then(
      ({ ok }) => ok,
      () => false,
    );
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.process.kill(signal);
  }

  /** Sends a message to a module that was preloaded into a supervised broker. */
  send(message: object): void {
    this.#child.process.send(message);
  }

  /** Asks the broker to stop. */
  async stop(): Promise<Exit> {
    this.signal("SIGTERM");
    return this.exited;
  }

  /** Kills the process, so that it writes nothing more. */
  async kill(): Promise<void> {
    this.signal("SIGKILL");
    await this.exited;
  }

  /** Kills the broker and starts another with the same data, gRPC port and HTTP port. Dispose of that one instead of this. */
  async restart(): Promise<BrokerProcess> {
    await this.kill();
    const ports = ["--grpc-port", `${this.grpcPort}`, "--http-port", `${this.httpPort}`];
    const args = [...(this.#options.args ?? []), ...ports];
    return await BrokerProcess.#startIn(this.#temp, { ...this.#options, args });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.#temp[Symbol.asyncDispose]();
  }

  get #scheme(): string {
    return this.#options.authority === undefined ? "http" : "https";
  }
}

/** Replaces each port 0. The system would pick an ephemeral port, which any other socket may take while the broker restarts. */
function withReservedPorts(args: readonly string[]): Promise<string[]> {
  const isAnyPort = (i: number): boolean => args[i] === "0" && /^--\w+-port$/.test(args[i - 1] ?? "");
  return Promise.all(args.map(async (arg, i) => (isAnyPort(i) ? `${await freePort()}` : arg)));
}

function dataDirOf(temp: TempDirectory, { dataDir }: BrokerProcessOptions): string {
  return dataDir ?? join(temp.path, "data");
}

function bearer(token: string): Interceptor {
  return (next) => (request) => {
    request.header.set("authorization", `Bearer ${token}`);
    return next(request);
  };
}

/** Writes a certificate and its key into a directory. @returns the flags that name them */
export async function certificateArgs(
  directory: string,
  { certificate, key }: TestCertificate,
): Promise<string[]> {
  const files = { certFile: join(directory, "cert.pem"), keyFile: join(directory, "key.pem") };
  await Promise.all([writeFile(files.certFile, certificate), writeFile(files.keyFile, key)]);
  return ["--set", `tls.certFile=${files.certFile}`, "--set", `tls.keyFile=${files.keyFile}`];
}

/** Runs the broker with arguments until it ends by itself. */
export async function runBroker(args: readonly string[]): Promise<Exit & { stdout: string; stderr: string }> {
  const child = new BrokerChild(args);
  const exit = await child.exited;
  return { ...exit, stdout: child.stdout, stderr: child.stderr };
}

/**
 * Runs a broker until its log contains `text`, whether or not it serves, and then kills it.
 *
 * @returns the log
 */
export async function logUntil(text: string, args: readonly string[]): Promise<string> {
  const child = new BrokerChild(args);
  try {
    await until(`the log to have ${text}`, () => child.stdout.includes(text));
    return child.stdout;
  } finally {
    child.process.kill("SIGKILL");
    await child.exited;
  }
}
