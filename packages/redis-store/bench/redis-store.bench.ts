/**
 * Measures the store's writes, reads, newest values and memory on its own server, and compares them with a replay of the same
 * commands and with plain pipelines of ioredis: `npm run bench:goals -w packages/redis-store`.
 *
 *     -- --only writes   runs the parts whose name contains this: writes, reads, latest, flat, memory
 *     -- --rounds 5      sets the number of interleaved rounds
 *     -- --quick         runs a smoke test
 *     -- --write         writes the figures to docs/benchmarks, named by the server's major version
 *
 * The server is the `redis-server` that is found in PATH.
 */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import os from "node:os";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type { Findings } from "./findings.ts";
import { benchFlat } from "./flat.ts";
import type { Goal } from "./goal.ts";
import { table } from "./measure.ts";
import { benchMemory } from "./memory.ts";
import { benchLatest, benchReads } from "./reads.ts";
import type { Extent } from "./rounds.ts";
import { BenchServer } from "./server.ts";
import { benchWrites } from "./writes.ts";

const parts: Readonly<Record<string, (server: BenchServer, extent: Extent) => Promise<Findings>>> = {
  writes: benchWrites,
  reads: benchReads,
  latest: benchLatest,
  flat: benchFlat,
  memory: benchMemory,
};

const { values } = parseArgs({
  options: {
    only: { type: "string", default: "" },
    rounds: { type: "string", default: "7" },
    quick: { type: "boolean", default: false },
    write: { type: "boolean", default: false },
  },
});
const rounds = Number(values.rounds);
if (!Number.isSafeInteger(rounds) || rounds < 1)
  throw new RangeError(`expected --rounds to be an integer above 0, got ${values.rounds}`);
if (values.write && (values.quick || values.only !== ""))
  throw new RangeError("expected --write without --quick and --only: only all of it is written down");
const extent: Extent = values.quick ? { rounds: 1, isQuick: true } : { rounds, isQuick: false };

const begunMs = performance.now();
const goals: Goal[] = [];
await using server = await BenchServer.start();
const redis = /^redis_version:(\S+)/m.exec(await server.redis.info("server"))![1]!;
for (const [name, run] of Object.entries(parts)) {
  if (!name.includes(values.only)) continue;
  const found = await run(server, extent);
  goals.push(...found.goals);
  console.log(`${found.table}\n`);
}
const goalTable = table(
  ["goals", "aim", "found", "met"],
  goals.map(({ what, aim, found, isMet }) => [what, aim, found, isMet ? "yes" : "no"]),
);
if (goals.length > 0) console.log(`${goalTable}\n`);
const seconds = Math.round((performance.now() - begunMs) / 1_000);
const [cpu] = os.cpus();
const machine = `${cpu?.model ?? "?"}, ${os.availableParallelism()} cores, Node ${process.version}, Redis ${redis}`;
console.log(`${machine}; ${extent.rounds} rounds, ${seconds} s`);
if (values.write) {
  const commit = execFileSync("git", ["rev-parse", "--short=7", "HEAD"], { encoding: "utf8" }).trim();
  const date = new Date().toISOString().slice(0, 10);
  const text = `# Redis ${redis}

${date}, commit ${commit}, \`npm run bench:goals -w packages/redis-store -- --write\`: ${machine}, client and server on the same machine.
Medians of ${extent.rounds} rounds in which what is compared takes turns. The command prints all figures.

| figure | result |
| --- | --: |
${goals.map(({ what, found }) => `| ${what} | ${found} |`).join("\n")}

"Live" writes begin on an empty server, "full" ones beside three million reports. The floor sends the same bytes, encoded before. ioredis
writes a hash for each instant, with expiry and index, in pipelines of 100 reports.
`;
  const file = `redis-${redis.split(".", 1)[0]}.md`;
  writeFileSync(fileURLToPath(new URL(`../../../docs/benchmarks/${file}`, import.meta.url)), text);
}
