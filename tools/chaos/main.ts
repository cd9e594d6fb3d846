/**
 * `npm run chaos` kills, pauses and partitions real processes.
 *
 *     npm run chaos                         all of it
 *     npm run chaos -- raft --rounds 50     clusters on @mon/raft; --help lists the options
 *     npm run chaos -- cluster --only kill  clusters of brokers; --help lists the options
 *     npm run chaos -- redis --only kill    the Redis store; --help lists the options
 *     npm run chaos -- level                a broker on its own disk, killed under load
 */

import { onStopSignal, startChild } from "../harness/children.mjs";
import { main, root, SetupError, toolEnvironment } from "../setup.mjs";
import { runClusterChaos } from "./cluster/main.ts";
import { runRaftChaos } from "./raft/main.ts";
import { runRedisChaos } from "./redis/main.ts";

const targets: Readonly<Record<string, readonly string[]>> = { level: ["@mon/broker:chaos"] };
/** The runs that accept arguments. Each returns its exit code. */
const runs: Readonly<Record<string, (args: readonly string[]) => Promise<number>>> = {
  cluster: runClusterChaos,
  raft: runRaftChaos,
  redis: runRedisChaos,
};

await main(async () => {
  const [name, ...args] = process.argv.slice(2);
  const chosen = name === undefined ? [...Object.keys(targets), ...Object.keys(runs)] : [name];
  for (const each of chosen) {
    const code = await (runs[each]?.(args) ?? runTargets(each));
    if (code !== 0) return code;
  }
  return 0;
});

async function runTargets(name: string): Promise<number> {
  const names = targets[name];
  if (names === undefined) {
    throw new SetupError(
      `expected ${[...Object.keys(runs), ...Object.keys(targets)].join(", ")}, got ${name}`,
    );
  }
  for (const target of names) {
    const { child, exited } = startChild("nx", ["run", target], { cwd: root, env: toolEnvironment() });
    onStopSignal((signal: NodeJS.Signals) => child.kill(signal));
    const code = await exited;
    if (code !== 0) return code;
  }
  return 0;
}
