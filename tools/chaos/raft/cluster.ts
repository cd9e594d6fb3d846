import { mkdir } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { Status } from "@mon/raft";
import type { ConfChangeStep } from "@mon/raft/internal";
import type { Network } from "../../harness/network.ts";
import { Proxies } from "../../harness/proxies.ts";
import { operate } from "../../harness/raft-service/client.ts";
import type { Plant } from "../../harness/raft-service/member-options.ts";
import { Disk } from "../faults/disk.ts";
import { Namespaces } from "../faults/namespaces.ts";
import { MemberProcess } from "./member-process.ts";

/** What a cluster is made of. */
export interface ClusterOptions {
  /** The number of initial voters. One spare process also runs, and can be added later. */
  readonly nodes: number;
  /** The directory for the members' data. The caller removes it. */
  readonly directory: string;
  readonly network: Network["kind"];
  /** The indexes of the members whose disk can be filled. */
  readonly smallDisks: ReadonlySet<number>;
  readonly plant: Plant | undefined;
  /** Environment variables for the members, in addition to the runner's own. */
  readonly env: NodeJS.ProcessEnv;
}

/** Snapshots are frequent and the log is short, so that members that fell behind need a snapshot. */
const snapshots = ["--snapshot-every", "80", "--trailing", "20", "--hash-every", "64"];
const operateTimeoutMs = 4_000;
const names = "abcdefgh";

/** Processes, their disks and the network between them. */
export class Cluster {
  readonly members: MemberProcess[] = [];
  readonly network: Network;
  readonly disks: Disk[] = [];
  /** All clusters that are running or starting, so that a signal handler can stop them. */
  static readonly open: Set<Cluster> = new Set();

  private constructor(network: Network) {
    this.network = network;
  }

  /** Starts all members; there may be no leader yet. */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const ids = [...names].slice(0, options.nodes + 1);
    const network = new (options.network === "proxies" ? Proxies : Namespaces)(ids);
    const cluster = new Cluster(network);
    Cluster.open.add(cluster);
    try {
      await cluster.#build(ids, options);
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  async #build(ids: readonly string[], options: ClusterOptions): Promise<void> {
    const { directory, env, nodes, plant, smallDisks } = options;
    const voters = ids.slice(0, nodes);
    await mkdir(directory, { recursive: true });
    await this.network.open();
    for (const [at, id] of ids.entries()) {
      const disk = await Disk.create(directory, id, smallDisks.has(at));
      this.disks.push(disk);
      const { host, port } = this.network.clientAddress(id);
      const peers = ids.map((to) => {
        const peer = this.network.peerAddress(id, to);
        return `${to}=${peer.host}:${peer.port}`;
      });
      const who = ["--id", id, "--peers", peers.join(","), "--listen", `${host}:${port}`];
      const joins = voters.includes(id) ? ["--voters", voters.join(",")] : ["--join"];
      const planted = plant === undefined ? [] : ["--plant", plant];
      const args = [...who, ...joins, "--data", disk.directory, ...snapshots, ...planted];
      const wrap = (command: readonly string[]) => this.network.commandOf(id, command);
      this.members.push(new MemberProcess(id, `http://${host}:${port}`, wrap, args, env));
    }
    await Promise.all(this.members.map((member) => member.start()));
  }

  get ids(): string[] {
    return this.members.map(({ id }) => id);
  }

  member(id: string): MemberProcess {
    return this.members.find((member) => member.id === id)!;
  }

  /** Returns the Raft status of each member that responds promptly. */
  async statuses(): Promise<Status[]> {
    const up = this.members.filter(({ isUp }) => isUp);
    const found = await Promise.all(up.map((member) => member.status(500).catch(() => undefined)));
    return found.flatMap((each) => each?.raft ?? []);
  }

  /** Returns the leader with the highest term among the members that respond. */
  async leader(): Promise<Status | undefined> {
    const leaders = (await this.statuses()).filter(({ role }) => role === "leader");
    return leaders.sort((a, b) => b.term - a.term)[0];
  }

  /** @throws {Error} if the member rejects the request */
  async transfer(from: string, to: string): Promise<void> {
    await operate(this.member(from).authority, "TransferLeadership", { to }, operateTimeoutMs);
  }

  /** @throws {Error} if the member rejects the request */
  async changeMembership(by: string, steps: readonly ConfChangeStep[]): Promise<void> {
    await operate(this.member(by).authority, "ChangeMembership", { steps }, operateTimeoutMs);
  }

  /** @throws {Error} if the member rejects the request */
  async snapshot(by: string): Promise<void> {
    await operate(this.member(by).authority, "Snapshot", {}, operateTimeoutMs);
  }

  /** Undoes all faults, and restarts the members that are down. */
  async heal(): Promise<void> {
    await this.network.heal();
    for (const disk of this.disks) await disk.free();
    for (const member of this.members) member.resume();
    await Promise.all(this.members.map((member) => member.start()));
  }

  /**
   * Waits until all current members have applied the leader's whole log and have the same state.
   *
   * @returns undefined on success, or the reason why they did not settle in time
   */
  async settle(timeoutMs: number): Promise<string | undefined> {
    const deadline = performance.now() + timeoutMs;
    let reason = "";
    while (performance.now() < deadline) {
      reason = await this.#unsettled();
      if (reason === "") return undefined;
      await sleep(100);
    }
    return reason;
  }

  async #unsettled(): Promise<string> {
    const leader = await this.leader();
    if (leader === undefined) return "there is no leader";
    const { conf, last } = leader;
    if (conf.votersOutgoing.length > 0) return "expected the change of membership to end";
    const ids = [...conf.voters, ...conf.learners];
    const found = await Promise.all(
      ids.map((id) =>
        this.member(id)
          .status(500)
          .catch(() => undefined),
      ),
    );
    for (const [at, status] of found.entries()) {
      const applied = status?.raft?.applied;
      if (applied !== last.index) return `${ids[at]} has applied ${applied} instead of ${last.index}`;
    }
    const hashes = new Set(found.map((status) => status!.hash));
    if (hashes.size > 1) return `states differ at ${last.index}: ${[...hashes].join("; ")}`;
    return "";
  }

  /** Ends all processes and takes the network down. */
  async close(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    for (const disk of this.disks) await disk.close();
    await this.network.close();
    Cluster.open.delete(this);
  }
}
