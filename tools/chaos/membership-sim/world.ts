import { Code, ConnectError } from "@connectrpc/connect";
import { ClusterRefusal, type StoreScope } from "@mon/cluster";
import { MemoryNetwork } from "@mon/raft";
import { SeededRandom } from "@mon/raft/testing";
import { SimProcess, VirtualLoop } from "../../../packages/raft/src/testing/virtual-loop.ts";
import { formCommand, SimBroker } from "./broker.ts";
import { Disk } from "./disk.ts";

/** The machines of a simulated cluster, their network and their time. */
export class World {
  readonly loop = new VirtualLoop();
  readonly random: SeededRandom;
  readonly network: MemoryNetwork;
  readonly scope: StoreScope;
  readonly copies: number;
  /** As `cluster.replaceAfterMs`. */
  readonly replaceAfterMs: number;
  /** The data directories of the machines that exist. */
  readonly disks = new Map<string, Disk>();
  readonly running = new Map<string, SimBroker>();
  /** What has happened, for the report of a failure. */
  readonly events: string[] = [];
  /** The first broken invariant or unexpected error. */
  failure: unknown;
  #diskCount = 0;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    this.network = new MemoryNetwork(new SimProcess("network", 0, this.loop));
    this.scope = this.random.chance(0.75) ? "local" : "shared";
    this.copies = this.random.pick([1, 2, 2, 3, 3]);
    this.replaceAfterMs = this.random.pick([0, 60_000]);
  }

  readonly trace = (event: string): void => {
    this.events.push(`${(this.loop.now / 1_000).toFixed(1)} s: ${event}`);
  };

  readonly fail = (error: unknown): void => {
    this.failure ??= error;
  };

  /** The leader of the highest term. */
  get leader(): SimBroker | undefined {
    const leaders = [...this.running.values()].filter((broker) => broker.raftStatus()?.role === "leader");
    return leaders.sort((a, b) => b.raftStatus()!.term - a.raftStatus()!.term)[0];
  }

  /** Starts a broker, with an empty disk if it has none. A broker that the cluster refuses ends. */
  start(nodeId: string): void {
    const isFounder = this.#diskCount === 0;
    const disk = this.disks.get(nodeId) ?? new Disk(`disk-${++this.#diskCount}`);
    const broker = new SimBroker(this, nodeId, disk, isFounder);
    this.trace(`start ${nodeId} with ${disk.incarnation}`);
    this.disks.set(nodeId, disk);
    this.running.set(nodeId, broker);
    broker.start(isFounder ? formCommand(broker, this) : undefined).catch((error: unknown) => {
      if (this.running.get(nodeId) !== broker) return;
      if (!(error instanceof ClusterRefusal)) return this.fail(error);
      this.trace(`${nodeId} is refused: ${error.code}`);
      this.stop(nodeId, false);
    });
  }

  /** Ends the process of a broker, if it runs. @param isGraceful - SIGTERM, or else a crash */
  stop(nodeId: string, isGraceful: boolean): void {
    const broker = this.running.get(nodeId);
    if (broker === undefined) return;
    this.trace(`${isGraceful ? "stop" : "crash"} ${nodeId}`);
    this.running.delete(nodeId);
    broker.stop(isGraceful);
  }

  pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.loop.schedule(delayMs, resolve));
  }

  /** Waits for a call to a broker, which never answers if it dies meanwhile. */
  call<Result>(answer: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const timer = this.loop.schedule(10_000, () =>
        reject(new ConnectError("no answer", Code.DeadlineExceeded)),
      );
      answer.then(resolve, reject).finally(() => timer.cancel());
    });
  }
}
