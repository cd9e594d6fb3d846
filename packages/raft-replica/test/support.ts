import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { onTestFinished } from "vitest";
import { createCluster, type Machine, openReplica, type Replica, type ReplicaOptions } from "../src/index.ts";

/** A list of commands. The result of a command is the new length. */
export class List implements Machine<unknown, number> {
  items: unknown[] = [];

  apply(command: unknown): number {
    if (command === "throw") throw new RangeError("refused by the machine");
    return this.items.push(command);
  }

  snapshot(): unknown[] {
    return this.items;
  }

  restore(items: unknown[]): void {
    this.items = items;
  }
}

export interface Opened extends Replica<unknown, number> {
  /** Reads the list linearizably. */
  list(): Promise<unknown[]>;
}

export type Open = (id: string, options?: Partial<ReplicaOptions<unknown, number>>) => Promise<Opened>;

/** Returns a function that opens replicas in a temporary directory, where "a" is the founder. They are closed when the test ends. */
export async function replicas(): Promise<{ open: Open; root: string }> {
  const root = await mkdtemp(`${tmpdir()}/mon-replica-`);
  await createCluster(`${root}/a`);
  const abort = new AbortController();
  const all: Promise<Opened>[] = [];
  onTestFinished(async () => {
    abort.abort();
    await Promise.allSettled(all.map(async (opening) => await (await opening).close()));
    await rm(root, { recursive: true, force: true });
  });
  const open: Open = (id, options = {}) => {
    const machine = new List();
    const opening = openReplica<unknown, number>({
      id,
      directory: `${root}/${id}`,
      listen: 0,
      join: [],
      machine,
      timeoutMs: 120_000,
      signal: abort.signal,
      onError: () => {},
      ...options,
      raft: { tickMs: 25, heartbeatMs: 25, electionTimeoutMs: 400, ...options.raft },
    }).then((replica) => Object.assign(replica, { list: () => replica.read(() => [...machine.items]) }));
    all.push(opening);
    return opening;
  };
  return { open, root };
}

export async function rolesOf(replica: Opened): Promise<string[]> {
  return (await replica.members()).map(({ id, role }) => (role === "learner" ? `${id} learns` : id));
}
