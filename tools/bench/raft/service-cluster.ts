import path from "node:path";
import type { Status } from "@mon/raft";
import { createCluster } from "@mon/raft-replica";
import { freePorts } from "../../harness/free-port.ts";
import { operate } from "../../harness/raft-service/client.ts";
import { type Cluster, eventually } from "./cluster.ts";
import { Program } from "./program.ts";

/** One member of a {@link ServiceCluster}. Its id and ports stay the same when its process restarts. */
interface Member {
  readonly id: string;
  readonly peerPort: number;
  readonly port: number;
  process: Program;
}

/** Three processes of `replica-member.ts`. */
export class ServiceCluster implements Cluster {
  readonly name = "mon";
  readonly #directory: string;
  readonly #members: readonly Member[];
  #leader: Member;

  private constructor(directory: string, members: readonly Member[]) {
    this.#directory = directory;
    this.#members = members;
    this.#leader = members[0]!;
  }

  /** Starts members, logs under `directory`, and waits for a leader. */
  static async start(directory: string, nodeFlags: readonly string[] = []): Promise<ServiceCluster> {
    const ids = ["a", "b", "c"];
    await createCluster(path.join(directory, ids[0]!));
    const ports = await freePorts(2 * ids.length);
    const join = ids.map((_, at) => ports[2 * at]!);
    const members = ids.map((id, at): Member => {
      const [peerPort, port] = [ports[2 * at]!, ports[2 * at + 1]!];
      return { id, peerPort, port, process: startMember(directory, { id, peerPort, port }, join, nodeFlags) };
    });
    const cluster = new ServiceCluster(directory, members);
    try {
      await Promise.all(members.map(({ process }) => process.line()));
      await cluster.findLeader();
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
    return cluster;
  }

  get pids(): readonly number[] {
    return this.#members.map(({ process }) => process.pid);
  }

  get leaderPid(): number {
    return this.#leader.process.pid;
  }

  get leaderPort(): number {
    return this.#leader.port;
  }

  /** Ports of the members that do not lead. */
  get followerPorts(): readonly number[] {
    return this.#members.filter((member) => member !== this.#leader).map(({ port }) => port);
  }

  /** Waits until all members follow the same leader and have applied what it has committed. */
  async findLeader(): Promise<void> {
    this.#leader = await eventually("the members to agree on a leader", async () => {
      const found = await Promise.all(this.#members.map((member) => statusOf(member)));
      const leaderId = found[0]!.leaderId;
      const leader = this.#members.findIndex(({ id }) => id === leaderId);
      const committed = found[leader]?.committed ?? 0;
      const agree = found.every(
        (status) => status.leaderId === leaderId && status.applied >= committed - 1_000,
      );
      return leader >= 0 && agree ? this.#members[leader] : undefined;
    });
  }

  /** Kills the leader's process with SIGKILL. */
  killLeader(): void {
    this.#leader.process.kill();
  }

  /** Restarts the killed leader on its data, and waits until it has caught up. */
  async restartKilled(): Promise<void> {
    const member = this.#leader;
    await member.process.ended();
    const join = this.#members.map(({ peerPort }) => peerPort);
    member.process = startMember(this.#directory, member, join);
    await member.process.line();
    await this.findLeader();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#members.map(({ process }) => process[Symbol.asyncDispose]()));
  }
}

function startMember(
  directory: string,
  { id, peerPort, port }: Omit<Member, "process">,
  join: readonly number[],
  nodeFlags: readonly string[] = [],
): Program {
  const data = path.join(directory, id);
  const args = [id, data, port, peerPort, ...join].map(String);
  return Program.startScript("tools/bench/raft/replica-member.ts", args, {
    logFile: `${data}.log`,
    nodeFlags,
  });
}

async function statusOf({ port }: Member): Promise<Status> {
  return (await operate(`http://127.0.0.1:${port}`, "Status", {}, 2_000)) as Status;
}
