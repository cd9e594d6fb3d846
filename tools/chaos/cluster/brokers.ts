import { readFileSync } from "node:fs";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Exit } from "../../harness/broker-child.ts";
import type { BrokerProcess } from "../../harness/broker-process.ts";
import { FaultyDisks } from "../../harness/faulty-disk.ts";
import { freePort } from "../../harness/free-port.ts";
import { Proxies } from "../../harness/proxies.ts";
import { extractRelease, lastRelease } from "../../harness/release-sources.ts";
import { until } from "../../harness/until.ts";
import { Disk } from "../faults/disk.ts";
import { startChaosBroker } from "./chaos-broker.ts";

/** The node ids that a cluster may use. */
const possibleNodeIds: readonly string[] = ["a", "b", "c", "d", "e", "f"];
/** How long a cluster may take to settle, in milliseconds. */
const settleMs = 180_000;

/** How the brokers of a cluster are started. */
export interface BrokersOptions {
  /** Arguments for every broker, such as the store's settings. */
  readonly args: readonly string[];
  /** The brokers that run the last release. */
  readonly released: readonly string[];
  /** Whether brokers connect to each other through proxies, which can simulate partitions. */
  readonly hasProxies: boolean;
  /** Whether disks are small enough to be filled; needs root. */
  readonly hasSmallDisks: boolean;
  /** Whether disks can be made to hang, be slow or fail. Default: false. */
  readonly hasFaultyDisks?: boolean;
  /** The directory for the brokers' logs. */
  readonly logs: string;
  /** Called when a broker exits unexpectedly. */
  readonly alarm: (text: string) => void;
}

/** A cluster of brokers on this machine. */
export class Brokers {
  /** The brokers that are running or paused. */
  readonly running = new Map<string, BrokerProcess>();
  readonly #directory: string;
  readonly #options: BrokersOptions;
  readonly #proxies: Proxies | undefined;
  #faultyDisks: FaultyDisks | undefined;
  readonly #released: Set<string>;
  readonly #disks = new Map<string, Disk>();
  /** The ports of each broker, which stay the same across restarts. */
  readonly #ports = new Map<string, { readonly peerPort: number; readonly grpcPort: number }>();

  private constructor(directory: string, options: BrokersOptions) {
    this.#directory = directory;
    this.#options = options;
    this.#released = new Set(options.released);
    this.#proxies = options.hasProxies ? new Proxies(possibleNodeIds) : undefined;
  }

  /** Starts the initial members, and waits until the cluster has settled. */
  static async start(nodeIds: readonly string[], options: BrokersOptions): Promise<Brokers> {
    const brokers = new Brokers(await mkdtemp(join(tmpdir(), "mon-chaos-cluster-")), options);
    try {
      await brokers.#proxies?.open();
      if (options.released.length > 0) {
        await mkdir(brokers.#releaseFolder);
        await extractRelease(lastRelease, brokers.#releaseFolder);
      }
      if (options.hasFaultyDisks) brokers.#faultyDisks = await FaultyDisks.create(brokers.#directory);
      for (const nodeId of nodeIds) await brokers.#choosePorts(nodeId);
      await Promise.all(nodeIds.map((nodeId) => brokers.restart(nodeId)));
      await brokers.settled(nodeIds);
      return brokers;
    } catch (error) {
      await brokers.stop();
      throw error;
    }
  }

  get ids(): string[] {
    return [...this.running.keys()];
  }

  /** The gRPC URLs of all brokers that were ever started. */
  get agentUrls(): string[] {
    return [...this.#ports.values()].map(({ grpcPort }) => `http://127.0.0.1:${grpcPort}`);
  }

  /**
   * The proxies between the brokers.
   *
   * @throws {Error} if the cluster has none
   */
  get network(): Proxies {
    if (this.#proxies === undefined) throw new Error("there are no proxies between the brokers");
    return this.#proxies;
  }

  /** @throws {Error} if the cluster was started without them */
  get faultyDisks(): FaultyDisks {
    if (this.#faultyDisks === undefined) throw new Error("the brokers have no faulty disks");
    return this.#faultyDisks;
  }

  /** Returns the disk that holds a broker's files. */
  diskOf(nodeId: string): Disk {
    return this.#disks.get(nodeId)!;
  }

  /** Returns all that a broker has logged. */
  logOf(nodeId: string): string {
    return readFileSync(this.#logFileOf(nodeId), "utf8");
  }

  /** Starts a broker that joins. */
  async add(nodeId: string): Promise<void> {
    await this.#choosePorts(nodeId);
    await this.restart(nodeId);
  }

  /**
   * Starts a broker on its existing data.
   *
   * @throws {Error} if it exits before it serves
   */
  async restart(nodeId: string): Promise<void> {
    const broker = await this.#start(nodeId);
    this.running.set(nodeId, broker);
    broker.exited.then(
      ({ code, signal }) =>
        this.running.get(nodeId) === broker &&
        this.#options.alarm(`${nodeId} ended by itself, with ${code ?? signal}`),
      () => {}, // It has started, so this cannot be.
    );
  }

  /**
   * Starts a broker that the cluster should refuse.
   *
   * @returns how it exited
   * @throws {Error} if it keeps running
   */
  async refused(nodeId: string): Promise<string> {
    let broker: BrokerProcess;
    try {
      broker = await this.#start(nodeId);
    } catch (error) {
      const { message, cause } = error as Error & { cause?: Exit };
      return cause?.code === undefined ? message : `${nodeId} ended with ${cause.code} before it served`;
    }
    let code: number | string | null | undefined;
    void broker.exited.then((ended) => {
      code = ended.code ?? ended.signal;
    });
    try {
      await until(`${nodeId} to be refused`, () => code !== undefined);
      return `${nodeId} ended with ${code}`;
    } finally {
      await broker[Symbol.asyncDispose]();
    }
  }

  /** Deletes the data of a stopped broker. One of the last release is also upgraded, because it could not join again. */
  async loseDisk(nodeId: string): Promise<void> {
    this.#released.delete(nodeId);
    await rm(this.diskOf(nodeId).directory, { recursive: true });
  }

  async end(nodeId: string, signal: "SIGKILL" | "SIGTERM" = "SIGKILL"): Promise<void> {
    const broker = this.running.get(nodeId)!;
    this.running.delete(nodeId);
    if (signal === "SIGTERM") await broker.stop();
    await broker[Symbol.asyncDispose]();
  }

  /**
   * Returns the leader's id.
   *
   * @throws {Error} if no leader is elected in time
   */
  async leader(): Promise<string> {
    let leaderId = "";
    await until("a leader", async () => {
      for (const { admin } of this.running.values()) {
        leaderId =
          (await admin.getRaftStatus({}, { timeoutMs: 2_000 }).catch(() => undefined))?.leaderId ?? "";
        if (this.running.has(leaderId)) return true;
      }
      return false;
    });
    return leaderId;
  }

  /**
   * Resolves when a broker reports a pending ring change.
   *
   * @throws {Error} on a timeout
   */
  async changing(): Promise<void> {
    await until("a ring that changes", async () => {
      const { admin } = [...this.running.values()][0]!;
      const answer = await admin.getRing({ stale: true }, { timeoutMs: 2_000 }).catch(() => undefined);
      return answer?.pending !== undefined;
    });
  }

  /**
   * Resolves when the ring has exactly these members, all are ready, and none holds data that it does not own.
   *
   * @throws {Error} on a timeout
   */
  async settled(nodeIds: readonly string[]): Promise<void> {
    const wanted = JSON.stringify([...nodeIds].sort());
    const isSettled = async (nodeId: string): Promise<boolean> => {
      const broker = this.running.get(nodeId)!;
      if (!(await broker.isReady())) return false;
      const answer = await broker.admin.getRing({}, { timeoutMs: 2_000 }).catch(() => undefined);
      const members = answer?.ring?.members.map((member) => member.nodeId);
      return (
        JSON.stringify(members) === wanted && answer?.pending === undefined && answer?.uncleared.length === 0
      );
    };
    await until(
      `a cluster of ${wanted}`,
      async () => (await Promise.all(nodeIds.map(isSettled))).every(Boolean),
      settleMs,
    );
  }

  /**
   * Resolves when all running brokers have the same applied index and state hash.
   *
   * @throws {Error} on a timeout
   */
  async agreed(): Promise<void> {
    await until("the same state of the cluster everywhere", async () => {
      const all = await Promise.all([...this.running.values()].map(({ admin }) => admin.getRaftStatus({})));
      return new Set(all.map(({ applied, stateHash }) => `${applied} ${stateHash}`)).size === 1;
    });
  }

  /** Kills all brokers and removes their data. */
  async stop(): Promise<void> {
    const running = [...this.running.values()];
    this.running.clear();
    await Promise.all(running.map((broker) => broker[Symbol.asyncDispose]()));
    await this.#proxies?.close();
    await Promise.all([...this.#disks.values()].map((disk) => disk.close()));
    await rm(this.#directory, { recursive: true, force: true });
  }

  get #releaseFolder(): string {
    return join(this.#directory, "release");
  }

  #logFileOf(nodeId: string): string {
    return join(this.#options.logs, `${nodeId}.log`);
  }

  async #choosePorts(nodeId: string): Promise<void> {
    const peerPort = this.#proxies?.peerAddress(nodeId, nodeId).port ?? (await freePort());
    this.#ports.set(nodeId, { peerPort, grpcPort: await freePort() });
  }

  /** Starts a broker. Every broker gets the same bootstrap arguments at every start. */
  async #start(nodeId: string): Promise<BrokerProcess> {
    const { args, hasSmallDisks } = this.#options;
    const disk = this.#disks.get(nodeId) ?? (await Disk.create(this.#directory, nodeId, hasSmallDisks));
    this.#disks.set(nodeId, disk);
    const { peerPort, grpcPort } = this.#ports.get(nodeId)!;
    const list = [...this.#ports.values()].map((ports) => `127.0.0.1:${ports.peerPort}`).join();
    return await startChaosBroker({
      nodeId,
      dataDir: disk.directory,
      logFile: this.#logFileOf(nodeId),
      args: [
        ...["--bootstrap", "--join", list],
        ...["--peer-port", `${peerPort}`, "--grpc-port", `${grpcPort}`],
        ...args,
      ],
      sources: this.#released.has(nodeId) ? this.#releaseFolder : undefined,
      proxies: this.#proxiesOf(nodeId),
      env: this.#faultyDisks?.envOf(nodeId),
    });
  }

  /** Maps the peer port of each other broker to the proxy port through which `from` reaches it. */
  #proxiesOf(from: string): ReadonlyMap<number, number> {
    const proxies = this.#proxies;
    if (proxies === undefined) return new Map();
    const others = possibleNodeIds.filter((id) => id !== from);
    return new Map(
      others.map((to) => [proxies.peerAddress(to, to).port, proxies.peerAddress(from, to).port]),
    );
  }
}
