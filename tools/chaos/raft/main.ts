/** `npm run chaos -- raft` injects faults into clusters of processes on @mon/raft, and checks the clients' histories. */
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { parseArgs } from "node:util";
import { type Plant, plants } from "../../harness/raft-service/member-options.ts";
import { SetupError } from "../../setup.mjs";
import { commonOptions, countRounds, exitCodeOf, planOf, runRounds, sumFaults } from "../driver.ts";
import { Disk } from "../faults/disk.ts";
import { Namespaces } from "../faults/namespaces.ts";
import { integerOption } from "../integer-option.ts";
import { Cluster } from "./cluster.ts";
import { faultKinds } from "./fault.ts";
import { failureOf, isValid, type RoundResult, runRound } from "./round.ts";
import { type ChaosTotal, recordRaftRun } from "./run-record.ts";

const help = `Kills, pauses and cuts off real processes of a key-value service on @mon/raft.

  npm run chaos -- raft --rounds 10 --nodes 3

  --rounds N     clusters, one after another (default 5)
  --seed S       of the first round; the next has S + 1 (default: from the clock)
  --nodes 3|5    voters at the start; without it 3 and 5 in turn. One more process runs, to be added
  --seconds N    of faults in a round (default 12)
  --network K    namespaces (root on Linux) or proxies; by default what is possible
  --directory D  for the members' disks (default: the system's for temporary files)
  --plant P      ${plants.join(" or ")}: injects a bug; the run fails unless a round detects it
  --json         results as JSON on standard output, progress on standard error
  --quiet        no line for each fault
  --ledger       record the run in docs/benchmarks/chaos-raft.json
  --help

Faults: SIGKILL and restart, SIGSTOP and SIGCONT, partitions in both and in one direction, full disks (root), transfers of
leadership, changes of membership, snapshots. A seed gives the same schedule again, not the same run: processes and clocks
are real. A round passes if the history of every key is proven linearizable, the members agree after all faults are healed, and no
member exits or logs an unexpected error. A round with too little load is invalid. The exit code is 1 if a round fails or
more than one in ten is invalid.

Data that a process has written survives SIGKILL, so power loss is tested only by the simulator: npm run sim.
`;

const judge = { failureOf, isValid };

/**
 * Runs the requested rounds.
 *
 * @returns the exit code
 */
export async function runRaftChaos(args: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...commonOptions,
      nodes: { type: "string" },
      seconds: { type: "string", default: "12" },
      network: { type: "string" },
      directory: { type: "string", default: os.tmpdir() },
      plant: { type: "string" },
      quiet: { type: "boolean", default: false },
    },
  });
  if (values.help) {
    process.stdout.write(help);
    return 0;
  }
  const plan = planOf(values, 5);
  const { firstSeed, rounds, log: say } = plan;
  const nodes = values.nodes === undefined ? undefined : integerOption("--nodes", values.nodes, 3, 5);
  const durationMs = integerOption("--seconds", values.seconds, 1, 3_600) * 1_000;
  const plant = plants.find((each): each is Plant => each === values.plant);
  if (values.plant !== undefined && plant === undefined) {
    throw new SetupError(`expected --plant ${plants.join(" or ")}, got ${values.plant}`);
  }
  const { network = (await Namespaces.isPossible()) ? "namespaces" : "proxies" } = values;
  if (network !== "namespaces" && network !== "proxies") {
    throw new SetupError(`expected --network namespaces or proxies, got ${network}`);
  }
  const canFillDisks = await Disk.canBeSmall();
  const kinds = faultKinds.filter((kind) => kind !== "full-disk" || canFillDisks);
  const without = canFillDisks ? "" : ", without full disks (needs root)";
  say(`${rounds} rounds from seed ${firstSeed}, network: ${network}${without}`);

  const directory = await mkdtemp(path.join(values.directory, "mon-chaos-"));
  const log = values.quiet ? () => {} : (line: string): void => say(`  ${line}`);
  const options = { durationMs, directory, network, kinds, plant, log } as const;
  const results = await runRounds(plan, {
    ...judge,
    cases: [(seed) => runRound({ ...options, seed, nodes: nodes ?? [3, 5][seed % 2]! })],
    describe,
    async stop(isInterrupted) {
      await Promise.all([...Cluster.open].map((cluster) => cluster.close()));
      if (isInterrupted) await rm(directory, { recursive: true });
    },
  });
  const caught = results.filter(({ illegal }) => illegal.length > 0).length;
  const total = totalOf(results);
  say(`${JSON.stringify(total)}${plant === undefined ? "" : `; ${plant} caught in ${caught} rounds`}`);
  if (values.json) console.log(JSON.stringify({ firstSeed, network, plant, total, rounds: results }));
  if (values.ledger && plant === undefined) recordRaftRun({ firstSeed, network, durationMs, ...total });
  if (total.failures === 0 || plant !== undefined) await rm(directory, { recursive: true });
  else say(`what the members had on disk: ${directory}`);
  if (plant !== undefined) return caught > 0 ? 0 : 1;
  return exitCodeOf(total);
}

function totalOf(results: readonly RoundResult[]): ChaosTotal {
  const sum = (of: (result: RoundResult) => number): number =>
    results.reduce((all, result) => all + of(result), 0);
  return {
    ...countRounds(results, judge),
    operations: sum(({ done, unknown }) => done + unknown),
    keys: sum(({ keys }) => keys),
    illegal: sum(({ illegal }) => illegal.length),
    unknown: sum(({ unknownKeys }) => unknownKeys.length),
    snapshotInstalls: sum(({ installs }) => installs),
    diskRetries: sum(({ retries }) => retries),
    faults: sumFaults(results),
  };
}

function describe(result: RoundResult, verdict: string): string {
  const {
    done,
    faults,
    installs,
    keys,
    nodes,
    rate,
    refused,
    retries,
    seed,
    settledMs,
    stallMsMax,
    term,
    unknown,
  } = result;
  const what = Object.entries(faults).map(([kind, count]) => `${count} ${kind}`);
  return (
    `seed ${seed}, ${nodes} nodes: ${verdict}; ${done} operations (${rate}/s), ${unknown} unknown, ` +
    `${refused} refused, ${keys} keys, longest stall ${stallMsMax} ms, term ${term}, ${installs} snapshots installed, ${retries} nodes replaced, at rest after ${settledMs} ms; ${what.join(", ")}`
  );
}
