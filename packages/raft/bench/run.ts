// Three members in this process, with their logs and their network in memory.
import { runBenchmark } from "../../../tools/bench/library.ts";
import { MemoryCluster } from "./memory-cluster.ts";
import { dataBytes } from "./throughput.ts";

await using cluster = await MemoryCluster.start();
const { leader } = cluster;

const atOnce = (count: number, call: () => Promise<unknown>) => async (): Promise<number> =>
  (await Promise.all(Array.from({ length: count }, call))).length;
const propose = () => leader.propose(new Uint8Array(dataBytes));

await runBenchmark(import.meta.url, [
  { name: "propose/1-at-once", unit: "entries", run: atOnce(1, propose) },
  { name: "propose/256-at-once", unit: "entries", run: atOnce(256, propose) },
  { name: "read/256-at-once", unit: "reads", run: atOnce(256, () => leader.read(() => 0)) },
]);
