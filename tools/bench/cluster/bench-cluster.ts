import { setTimeout as sleep } from "node:timers/promises";
import { type Client, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { createRing, type HashRing } from "@mon/hashring";
import { AdminService, type GetRingResponse } from "@mon/proto";
import { type RunningBroker, startBroker } from "../server.ts";

/** A broker of a cluster. */
export interface Member extends RunningBroker {
  readonly nodeId: string;
  /** Resolves the next time that the broker logs that it has packed closed blocks. */
  packed(): Promise<void>;
  readonly admin: Client<typeof AdminService>;
}

const names = ["a", "b", "c", "d"] as const;
const settleMs = 120_000;

/** A local cluster of broker processes, each with event loop delay monitoring. */
export class BenchCluster implements AsyncDisposable {
  readonly members: Member[] = [];
  readonly #args: readonly string[];
  readonly #stack = new AsyncDisposableStack();
  #seed = 0;

  private constructor(args: readonly string[]) {
    this.#args = args;
  }

  /** @param args - additional arguments for every broker */
  static async start(size: number, args: readonly string[]): Promise<BenchCluster> {
    const cluster = new BenchCluster(args);
    try {
      for (let i = 0; i < size; i++) await cluster.add();
      await cluster.settled();
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Starts another broker, which joins the cluster. */
  async add(): Promise<Member> {
    const nodeId = names[this.members.length]!;
    const begin = this.#seed === 0 ? ["--bootstrap"] : ["--join", `127.0.0.1:${this.#seed}`];
    let peerPort = 0;
    let packed = Promise.withResolvers<void>();
    const broker = await startBroker({
      args: ["--node-id", nodeId, "--peer-port", "0", ...begin, ...this.#args],
      hasLoopDelay: true,
      logged: (line) => {
        if (line.msg === "serving") peerPort = Number(line.peerPort);
        if (line.msg === "packed closed blocks") packed.resolve();
      },
    });
    this.#stack.use(broker);
    this.#seed ||= peerPort;
    const transport = createGrpcTransport({ baseUrl: `http://127.0.0.1:${broker.port}` });
    const member = {
      ...broker,
      nodeId,
      admin: createClient(AdminService, transport),
      packed: (): Promise<void> => {
        packed = Promise.withResolvers();
        return packed.promise;
      },
    };
    this.members.push(member);
    return member;
  }

  /** Returns the state of the ring from the first broker. */
  async ring(): Promise<GetRingResponse> {
    return await this.members[0]!.admin.getRing({}, { timeoutMs: 10_000 });
  }

  /**
   * Resolves when all brokers are on the ring and no data is moving.
   *
   * @throws {Error} on a timeout
   */
  async settled(): Promise<void> {
    for (const untilMs = performance.now() + settleMs; performance.now() < untilMs; await sleep(100)) {
      const { ring, pending, uncleared } = await this.ring();
      if (ring?.members.length === this.members.length && pending === undefined && uncleared.length === 0)
        return;
    }
    throw new Error(`expected ${this.members.length} brokers with a share each, waited ${settleMs} ms`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
  }
}

/** Builds a local hash ring from a `GetRing` response. */
export function ringOf(ring: GetRingResponse["ring"]): HashRing {
  const { vnodes, hash, seed, shardBucketMs, replicationFactor, shardByHost } = ring!.parameters!;
  return createRing({
    members: ring!.members.map(({ nodeId: id, weight }) => ({ id, weight })),
    parameters: { vnodes, hash, seed, shardBucketMs: Number(shardBucketMs), replicationFactor, shardByHost },
  });
}
