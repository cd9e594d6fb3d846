import { join } from "node:path";
import type { ClusterMember } from "@mon/proto";
import { expect, vi } from "vitest";
import { BrokerProcess, type BrokerProcessOptions } from "../../../../tools/harness/broker-process.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import type { reportOf } from "./reports.ts";

/** How the processes of a cluster are started. */
export type ClusterProcessOptions = Pick<BrokerProcessOptions, "env" | "preload">;

/** A cluster of broker processes, each with its own embedded store. */
export class BrokerCluster implements AsyncDisposable {
  readonly brokers = new Map<string, BrokerProcess>();
  /** By node id, the sources that a broker runs from its next start on; see {@link BrokerProcessOptions.sources}. */
  readonly sources = new Map<string, string>();
  /** By node id, further environment variables of a broker from its next start on. */
  readonly env = new Map<string, Readonly<Record<string, string>>>();
  readonly #temp: TempDirectory;
  readonly #args: readonly string[];
  readonly #options: ClusterProcessOptions;

  private constructor(temp: TempDirectory, args: readonly string[], options: ClusterProcessOptions) {
    this.#temp = temp;
    this.#args = args;
    this.#options = options;
  }

  /**
   * @param ids - brokers to begin with; the first forms the cluster, the others join it at once
   * @param args - arguments for every broker
   */
  static async start(
    ids: readonly string[],
    args: readonly string[] = [],
    options: ClusterProcessOptions = {},
  ): Promise<BrokerCluster> {
    const cluster = new BrokerCluster(await TempDirectory.create(), args, options);
    try {
      const [first, ...others] = ids;
      if (first !== undefined) await cluster.add(first);
      await Promise.all(others.map((nodeId) => cluster.add(nodeId)));
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  broker(nodeId: string): BrokerProcess {
    return this.brokers.get(nodeId)!;
  }

  /** Starts a broker that joins the cluster, or forms it. @param args - added to the arguments of every broker */
  async add(nodeId: string, args: readonly string[] = []): Promise<BrokerProcess> {
    const [seed] = this.brokers.values();
    const begin = seed === undefined ? ["--bootstrap"] : ["--join", `127.0.0.1:${seed.peerPort}`];
    return await this.startWith(nodeId, [...begin, "--peer-port", "0", ...args]);
  }

  /** Restarts a broker on its data directory, with the same peer port. */
  async restart(nodeId: string): Promise<BrokerProcess> {
    return await this.startWith(nodeId, ["--peer-port", `${this.broker(nodeId).peerPort}`]);
  }

  /** Starts a broker on its existing data directory, if any, without adding `--join` or `--bootstrap`. */
  async startWith(nodeId: string, args: readonly string[]): Promise<BrokerProcess> {
    const dataDir = join(this.#temp.path, nodeId);
    const started = await BrokerProcess.start({
      ...this.#options,
      dataDir,
      env: { ...this.#options.env, ...this.env.get(nodeId) },
      sources: this.sources.get(nodeId),
      args: ["--node-id", nodeId, ...this.#args, ...args],
    });
    this.brokers.set(nodeId, started);
    return started;
  }

  /** Resolves when each of these brokers sees exactly these members in the ring, with no change pending. */
  async settled(ids: readonly string[]): Promise<void> {
    await vi.waitFor(async () => {
      for (const nodeId of ids) {
        const { ring, pending } = await this.broker(nodeId).admin.getRing({ stale: true });
        const members = ring?.members.map((member) => member.nodeId);
        expect([members, pending], this.#logTails(ids)).toEqual([[...ids].sort(), undefined]);
        expect((await fetch(`${this.broker(nodeId).httpUrl}/readyz`)).status).toBe(200);
      }
    }, waiting);
  }

  /**
   * Resolves when, according to broker `asked`, no broker still has data that it owned only under an earlier ring. Until then such
   * a broker may have the only copy, so responses without it are partial.
   */
  async cleared(asked: string): Promise<void> {
    await vi.waitFor(async () => {
      const { pending, uncleared } = await this.broker(asked).admin.getRing({});
      expect([pending, uncleared], this.#logTails(uncleared)).toEqual([undefined, []]);
    }, waiting);
  }

  #logTails(ids: readonly string[]): string {
    return ids.map((nodeId) => this.brokers.get(nodeId)?.stdout.slice(-3_000)).join("\n");
  }

  /** Stores reports. Like an agent, it repeats them if they are refused, which happens when a broker stalls on a busy machine. */
  async store(nodeId: string, reports: ReturnType<typeof reportOf>[]): Promise<void> {
    await vi.waitFor(async () => {
      const { outcome } = await this.broker(nodeId).monitor.push({ reports });
      expect(outcome).toMatchObject({ refusals: [], rejections: [] });
    }, waiting);
  }

  /** Returns the owner of the starter group `cluster`. It is final once the brokers have told each other that they all evaluate rules. */
  async clusterRulesOwner(asked: string): Promise<string> {
    const evaluated = async (group: string, afterMs: number): Promise<string[]> =>
      (await this.broker(asked).alerts.listRuleGroups({})).groups
        .filter(({ name, rules }) => name === group && rules[0]!.evaluatedAtMs > afterMs)
        .map(({ brokerId }) => brokerId);
    await expect.poll(() => evaluated("broker", 0), waiting).toEqual([...this.brokers.keys()].sort());
    const exchangedMs = Date.now() + 3_000;
    return await vi.waitUntil(async () => (await evaluated("cluster", exchangedMs))[0], waiting);
  }

  /** Returns a member as broker `asked` sees it. */
  async memberOf(nodeId: string, asked: string): Promise<ClusterMember | undefined> {
    const { members } = await this.broker(asked).admin.listMembers({ stale: true });
    return members.find(({ facts }) => facts?.nodeId === nodeId);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.brokers.values()].map((broker) => broker[Symbol.asyncDispose]()));
    await this.#temp[Symbol.asyncDispose]();
  }
}
