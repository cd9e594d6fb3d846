/** The worker thread that evaluates queries; see `query-workers.ts`. */
import { getPriority, setPriority } from "node:os";
import { parentPort, workerData } from "node:worker_threads";
import { SnapshotReader } from "@mon/level-store/internal";
import { WorkerServer } from "@mon/query-node";

/** A thread with this much more niceness gets a third of the CPU time of one that it competes with. */
const addedNiceness = 5;
const nicenessMax = 19;

if (parentPort === null) throw new Error("this file runs only in a worker thread");
const snapshots = new SnapshotReader();
new WorkerServer(parentPort, (data, shard) => snapshots.open(data, shard));

// Linux has a priority for each thread, and other systems have one for the whole process.
if (workerData === "queries" && process.platform === "linux") {
  try {
    setPriority(Math.min(getPriority() + addedNiceness, nicenessMax));
  } catch {
    // A sandbox may forbid the call. Queries then compete with writes for the cores, but still not for the main thread.
  }
}
