// Commands that add to a counter, on three replicas of one process. Their logs are on disk, and they talk over loopback.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { runBenchmark } from "../../../tools/bench/library.ts";
import { createCluster, type Machine, openReplica, type Replica } from "../src/index.ts";

class Counter implements Machine<number, number> {
  total = 0;

  apply(amount: number): number {
    this.total += amount;
    return this.total;
  }

  snapshot(): number[] {
    return [this.total];
  }

  restore([total]: number[]): void {
    this.total = total!;
  }
}

await using stack = new AsyncDisposableStack();
const disks = stack.adopt(await mkdtemp(`${tmpdir()}/mon-replica-`), (path) => rm(path, { recursive: true }));
const replicas: Replica<number, number>[] = [];
await createCluster(`${disks}/a`);
for (const id of ["a", "b", "c"]) {
  const join = replicas.map(({ address }) => address);
  const options = { id, directory: `${disks}/${id}`, listen: 0, join, machine: new Counter() };
  replicas.push(stack.adopt(await openReplica(options), (replica) => replica.close()));
}

const execute = (count: number) => async (): Promise<number> =>
  (await Promise.all(Array.from({ length: count }, () => replicas[0]!.execute(1)))).length;

await runBenchmark(import.meta.url, [
  { name: "execute/1-at-once", unit: "commands", run: execute(1) },
  { name: "execute/256-at-once", unit: "commands", run: execute(256) },
]);
