import { writeFileSync } from "node:fs";
import { cpus, tmpdir } from "node:os";
import { parseArgs } from "node:util";
import { Corpus } from "./corpus.ts";
import { growth } from "./growth.ts";
import { dayReads, latestReads } from "./reads.ts";
import { rawPuts, rawValues, storeWrites, type WriteCase } from "./writes.ts";

// Compares synced writes to the store with synced writes of the same bytes to raw LevelDB, and then measures reads, growth and
// start-up. The rounds of the write cases alternate, so that load on the machine affects them equally, and each case reports
// its median round. CPU time includes LevelDB's threads and the workers.

const { values, positionals } = parseArgs({
  options: {
    // Only a few writes, to see that the benchmark runs.
    quick: { type: "boolean" },
    reports: { type: "string" },
    rounds: { type: "string" },
    hosts: { type: "string", default: "1000" },
    stored: { type: "string", default: "1000000" },
    directory: { type: "string", default: tmpdir() },
  },
  allowPositionals: true,
});
const reports = Number(values.reports ?? (values.quick ? 2_000 : 200_000));
const rounds = Number(values.rounds ?? (values.quick ? 1 : 5));
const filter = new RegExp(positionals[0] ?? (values.quick ? "write-100/" : ""));
const corpus = new Corpus(Number(values.hosts));
const results: Record<string, { readonly opsPerSecond: number; readonly unit: string }> = {};

/** @param facts - what else was measured, by unit */
function say(name: string, opsPerSecond: number, unit: string, facts: Record<string, number> = {}): void {
  results[name] = { opsPerSecond, unit, ...facts };
  const columns = Object.entries({ [unit]: opsPerSecond, ...facts }).map(
    ([unit, value]) => `${format(value).padStart(12)} ${unit}`,
  );
  console.log(`${name.padEnd(34)}${columns.join("")}`);
}

function format(value: number): string {
  return value.toLocaleString("en", { maximumFractionDigits: value < 100 ? 2 : 0 });
}

function median(numbers: readonly number[]): number {
  return [...numbers].sort((a, b) => a - b)[Math.floor(numbers.length / 2)]!;
}

console.log(
  `node ${process.version}, ${cpus().length} × ${cpus()[0]!.model}, ${corpus.hosts.length} hosts, ` +
    `reports of ${corpus.reportBytes} bytes, median of ${rounds} rounds`,
);

const singles = Math.max(100, Math.floor(reports / 100));
const writes: readonly WriteCase[] = [
  ...[1_000, 100].flatMap((batch) => [
    rawPuts(corpus, batch, reports),
    rawValues(corpus, batch, reports),
    storeWrites(corpus, batch, reports),
  ]),
  rawPuts(corpus, 1, singles),
  storeWrites(corpus, 1, singles),
].filter(({ name }) => filter.test(name));

const costs = new Map(
  writes.map(({ name }) => [name, { perSecond: [] as number[], cpu: [] as number[], total: [] as number[] }]),
);
for (let round = 0; round < rounds; round++) {
  for (const { name, reports: count, run } of writes) {
    const { accepted, total } = await run(values.directory);
    const cost = costs.get(name)!;
    cost.perSecond.push((1_000 * count) / accepted.ms);
    cost.cpu.push(accepted.cpuUs / count);
    cost.total.push(total.cpuUs / count);
  }
}
for (const [name, { perSecond, cpu, total }] of costs) {
  const facts = { "CPU-µs": median(cpu), "CPU-µs with chunks": median(total) };
  say(name, median(perSecond), "reports/s", facts);
}
if (filter.test("read-day")) {
  for (const { name, perSecond, unit } of await dayReads(corpus, values.directory, rounds)) {
    say(name, perSecond, unit);
  }
}
if (filter.test("latest")) {
  const { name, perSecond, unit } = await latestReads(new Corpus(10_000), values.directory, rounds);
  say(name, perSecond, unit);
}
if (filter.test("growth")) {
  for (const stage of await growth(corpus, values.directory, Number(values.stored))) {
    const { stored, cpuUs, perSecond, openMs, bytesPerReport } = stage;
    const facts = { "CPU-µs with chunks": cpuUs, "ms to open": openMs, "bytes/report": bytesPerReport };
    say(`growth/${stored}-stored`, perSecond, "reports/s", facts);
  }
}
writeFileSync(new URL("results.json", import.meta.url), `${JSON.stringify(results, undefined, 2)}\n`);
