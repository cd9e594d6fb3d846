/** Runs replicas in this process, on real sockets and disks. One restarts, and one joins after the log was compacted. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { createCluster, openReplica } from "@mon/raft-replica";
import { Ledger } from "./ledger.ts";

const disks = await mkdtemp(`${tmpdir()}/level-raft-`);

async function open(id: string, join: string[]) {
  const machine = new Ledger(`${disks}/${id}/state`);
  // The demo keeps no log before a snapshot, so that a new replica needs that snapshot.
  const raft = { trailingEntries: 0 };
  const replica = await openReplica({ id, directory: `${disks}/${id}/raft`, listen: 0, join, machine, raft });
  const show = async (event: string) => {
    console.log(`${id} ${event}, and reads ${await replica.read(() => machine.balance("ada"))}`);
  };
  return { replica, show, close: () => replica.close().then(() => machine.close()) };
}

await createCluster(`${disks}/a/raft`);
let a = await open("a", []);
await Promise.all(Array.from({ length: 100 }, () => a.replica.execute({ account: "ada", amount: 10 })));
await a.show("has applied 100 deposits of 10");

await a.replica.execute(JSON.parse("null"));
await a.show("has refused a bad command");

await a.close();
a = await open("a", []);
await a.show("has restarted");

await a.replica.node.snapshot();
const b = await open("b", [a.replica.address]);
await b.replica.execute({ account: "ada", amount: 1 });
await b.show("has joined by a snapshot, has deposited 1");

await b.close();
await a.close();
await rm(disks, { recursive: true });
