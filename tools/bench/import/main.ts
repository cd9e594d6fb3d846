/** `npm run bench -- import`: the same JSON lines into mon and into VictoriaMetrics. */
import fs from "node:fs";
import { request } from "node:http";
import path from "node:path";
import process from "node:process";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { cpuSeconds, memoryBytes } from "../cpu-time.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { UsageError } from "../options.ts";
import { percentile } from "../percentile.ts";
import { seriesPerHost } from "../queries/fleet/workload.ts";
import { type QueryServer, startMon, startVictoriaMetrics } from "../queries/servers.ts";
import { describeVictoriaMetrics } from "../victoria-metrics.ts";
import { jsonLinesOf, lineOrders } from "./json-lines.ts";

const help = `Sends the history of a fleet of node_exporters as JSON lines to /api/v1/import of mon and of VictoriaMetrics. It fails when mon
has less than half of the other's rate.

usage: npm run bench -- import [options]

  --hosts <n>     hosts (default 200)
  --hours <n>     how long they have been scraped, every 60 s (default 24, which makes a file of 3 GB)
  --order <key>   the lines are sorted by metric, as in VictoriaMetrics's export, or by host (default metric)
  --file <path>   keeps the lines in this file, and uses it if it exists; the other options must be the same then
  --write         also writes docs/benchmarks/import.md
  --help          shows this

Needs victoria-metrics on PATH. The temporary directory (TMPDIR) holds the data.`;

const options = {
  hosts: { type: "string", default: "200" },
  hours: { type: "string", default: "24" },
  order: { type: "string", default: "metric" },
  file: { type: "string" },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

const rateRatioMin = 0.5;
const liveIntervalMs = 100;

/** What an import cost a server, up to its response. */
interface ImportCost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly residentBytesMax: number;
}

const { values } = parseArgs({ options });
if (values.help) console.log(help);
else await run();

async function run(): Promise<void> {
  const [hosts, hours] = [Number(values.hosts), Number(values.hours)];
  const order = lineOrders.find((known) => known === values.order);
  if (!(hosts >= 1 && hours >= 1) || order === undefined)
    throw new UsageError("import: expected at least 1 host and 1 hour, and the order metric or host");
  const peer = describeVictoriaMetrics();
  const machine = describeMachine([peer]);
  const doubts = machineDoubts(machine).map((doubt) => ` Note that ${doubt}.`);

  await using temp = await TempDirectory.create();
  const fleet = { hosts, scrapes: Math.round(hours * 60), intervalMs: 60_000, endMs: Date.now(), prefix: "" };
  const samples = hosts * fleet.scrapes * seriesPerHost;
  const file = values.file ?? path.join(temp.path, "fleet.jsonl");
  if (!fs.existsSync(file)) await pipeline(jsonLinesOf(fleet, order), fs.createWriteStream(file));
  const retention = `${Math.ceil(hours / 24) + 7}d`;
  const other = await importIntoVictoriaMetrics(path.join(temp.path, "victoria-metrics"), retention, file);
  const { cost, liveMs } = await importIntoMon(path.join(temp.path, "mon"), retention, file, samples);

  const row = (title: string, read: (cost: ImportCost) => number): string =>
    `| ${title} | ${digits(read(cost))} | ${digits(read(other))} | ${(read(cost) / read(other)).toFixed(2)} |`;
  const [median, high, longest] = [0.5, 0.99, 1].map((share) => digits(percentile(liveMs, share)));
  const page = `${machineLine(machine).slice(0, -1)}, ${peer}.${doubts.join("")}

${hosts} hosts have the ${seriesPerHost} series of a node_exporter, scraped every 60 s for ${hours} h, as in the [fleet](fleet-prometheus.md): ${digits(samples)} samples.
They are ${digits(fs.statSync(file).size / 2 ** 20)} MiB of JSON lines, a line for each series, sorted by ${order}. One uncompressed request sends them to an empty server.
The figures are taken at its response. mon has then written every sample to disk, and VictoriaMetrics has not. Both merge later.

| | mon | VictoriaMetrics | ratio |
| --- | --: | --: | --: |
${row("samples a second", ({ seconds }) => samples / seconds)}
${row("CPU seconds", (one) => one.cpuSeconds)}
${row("peak resident MiB", ({ residentBytesMax }) => residentBytesMax / 2 ** 20)}

During the import, a live report went to mon every ${liveIntervalMs} ms. Its acknowledgement took ${median} ms at the median, ${high} ms at the 99th percentile,
and ${longest} ms at most.`;
  console.log(page);
  if (other.seconds / cost.seconds < rateRatioMin) process.exitCode = 1;
  const command = `npm run bench -- import --hosts ${hosts} --hours ${hours} --order ${order} --write`;
  if (values.write)
    fs.writeFileSync(
      path.join(root, "docs/benchmarks/import.md"),
      `# Import\n\nWritten by \`${command}\`.\n\n${page}\n`,
    );
}

async function importIntoVictoriaMetrics(
  folder: string,
  retention: string,
  file: string,
): Promise<ImportCost> {
  await using server = await startVictoriaMetrics(folder, [`-retentionPeriod=${retention}`]);
  return await importFile(server, file);
}

/**
 * @returns the cost, and the sorted latencies of the live reports
 * @throws if mon has not stored exactly `samples` samples
 */
async function importIntoMon(
  folder: string,
  retention: string,
  file: string,
  samples: number,
): Promise<{ cost: ImportCost; liveMs: number[] }> {
  await using server = await startMon(folder, [`store.retentionMs=${retention}`]);
  const done = new AbortController();
  const [cost, liveMs] = await Promise.all([
    importFile(server, file).finally(() => done.abort()),
    reportLive(server, done.signal),
  ]);
  const metrics = await (await fetch(`http://127.0.0.1:${server.port}/metrics`)).text();
  const stored = /^mon_protocol_samples_total\{protocol="import"\} (\d+)/m.exec(metrics)?.[1];
  if (Number(stored) !== samples) throw new Error(`expected mon to store ${samples} samples, got ${stored}`);
  return { cost, liveMs: liveMs.sort((a, b) => a - b) };
}

async function importFile({ pid, port }: QueryServer, file: string): Promise<ImportCost> {
  const [startMs, cpuBefore] = [performance.now(), cpuSeconds(pid)];
  const sending = request(`http://127.0.0.1:${port}/api/v1/import`, { method: "POST" });
  const problem = new Promise<string>((resolve) =>
    sending.on("response", (response) => resolve(text(response))),
  );
  await pipeline(fs.createReadStream(file, { highWaterMark: 1_048_576 }), sending);
  if ((await problem) !== "") throw new Error(`the import failed: ${await problem}`);
  return {
    seconds: (performance.now() - startMs) / 1_000,
    cpuSeconds: cpuSeconds(pid) - cpuBefore,
    residentBytesMax: memoryBytes(pid, "VmHWM"),
  };
}

/** Sends reports at a fixed rate, without waiting for earlier ones. @returns how long each took. @throws if one is not stored */
async function reportLive({ port }: QueryServer, signal: AbortSignal): Promise<number[]> {
  const push = async (): Promise<number> => {
    const startMs = performance.now();
    const reports = [
      { hostId: "live", timestampMs: String(Date.now()), samples: [{ name: "load", value: 1 }] },
    ];
    const init = {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ reports }),
    };
    const answer = await (await fetch(`http://127.0.0.1:${port}/mon.v1.MonitorService/Push`, init)).text();
    if (!answer.includes('"reportsStored":1')) throw new Error(`a live report was not stored: ${answer}`);
    return performance.now() - startMs;
  };
  const pushes: Promise<number>[] = [];
  while (!signal.aborted) {
    pushes.push(push());
    // Its failure is thrown below.
    pushes.at(-1)!.catch(() => {});
    await delay(liveIntervalMs);
  }
  return await Promise.all(pushes);
}

function digits(number: number): string {
  return Math.round(number).toLocaleString("en-US");
}
