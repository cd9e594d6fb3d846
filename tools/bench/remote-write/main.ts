/** `npm run bench -- remote-write`: the same requests of remote write, to mon and to VictoriaMetrics. */
import fs from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { root } from "../../setup.mjs";
import { cpuSeconds, memoryBytes } from "../cpu-time.ts";
import { twoDigits, whole } from "../figures.ts";
import { cpuSecondsUntilIdle } from "../idle.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { UsageError } from "../options.ts";
import { type QueryServer, startMon, startVictoriaMetrics } from "../queries/servers.ts";
import { describeVictoriaMetrics, findVictoriaMetrics } from "../victoria-metrics.ts";
import { createRequests, intervalMs, type Sender, senders, type WriteRequest } from "./requests.ts";

interface Target {
  readonly name: string;
  start(folder: string): Promise<QueryServer>;
}

const allTargets: readonly Target[] = [
  { name: "mon", start: (folder) => startMon(folder, []) },
  { name: "victoria-metrics", start: (folder) => startVictoriaMetrics(folder, []) },
];

const help = `Sends mon and VictoriaMetrics the same scrapes by remote write, 1,000 series a host, as fast as each accepts them.

usage: npm run bench -- remote-write [options]

  --hosts <n>       hosts (default 300)
  --scrapes <n>     scrapes after the first, which creates the series (default 60); they end after 90 s
  --rounds <n>      measurements of each server, which take turns (default 1)
  --sender <names>  whose requests, with commas: vmagent,prometheus
  --only <names>    servers, with commas: mon,victoria-metrics
  --write           writes docs/benchmarks/remote-write.md, too
  --help            shows this

Needs Debian's victoria-metrics. The temporary directory (TMPDIR) holds the data.`;

const resultFile = path.join(root, "docs", "benchmarks", "remote-write.md");
/** The number of concurrent requests, which matches vmagent on two cores. */
const concurrency = 4;
const sendingMsMax = 90_000;
/** Both servers index new series after they have answered. That time is not counted as that of the following scrapes. */
const settlingMs = 3_000;

interface Result {
  readonly newSeriesPerSecond: number;
  readonly samplesPerSecond: number;
  readonly cpuSecondsPerSample: number;
  /** The peak resident memory minus that after the start, per series. */
  readonly bytesPerSeries: number;
}

export async function runRemoteWrite(argv: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      hosts: { type: "string", default: "300" },
      scrapes: { type: "string", default: "60" },
      rounds: { type: "string", default: "1" },
      sender: { type: "string", default: "vmagent,prometheus" },
      only: { type: "string", default: "mon,victoria-metrics" },
      write: { type: "boolean", default: false },
      help: { type: "boolean", default: false },
    },
  });
  if (values.help) {
    console.log(help);
    return;
  }
  const countOf = (name: "hosts" | "scrapes" | "rounds"): number => {
    const count = Number(values[name]);
    if (Number.isInteger(count) && count >= 1) return count;
    throw new UsageError(`--${name}: expected an integer from 1, got ${values[name]}`);
  };
  const [hosts, scrapes, rounds] = [countOf("hosts"), countOf("scrapes"), countOf("rounds")];
  const chosen = values.sender.split(",");
  if (!chosen.every((name): name is Sender => name in senders))
    throw new UsageError(`--sender: expected vmagent or prometheus, got ${values.sender}`);
  const names = values.only.split(",");
  const targets = allTargets.filter(({ name }) => names.includes(name));
  if (targets.length !== names.length)
    throw new UsageError(`--only: expected names of servers, got ${values.only}`);
  const hasVictoria = names.includes("victoria-metrics");
  if (hasVictoria) findVictoriaMetrics();
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) console.error(`bench: ${doubt}`);

  const results = new Map<string, Result>();
  for (const sender of chosen) {
    const requests = createRequests(sender, hosts, scrapes + 1, Date.now() - (scrapes + 1) * intervalMs);
    for (let round = 1; round <= rounds; round++) {
      for (const target of targets) {
        console.error(`bench: sending as ${sender} to ${target.name}`);
        const name = target.name === "mon" ? target.name : describeVictoriaMetrics();
        const suffix = rounds === 1 ? "" : `, round ${round}`;
        results.set(`${sender} to ${name}${suffix}`, await measure(target, requests));
      }
    }
  }
  const page = pageOf(argv, machineLine(machine), hosts, results);
  console.log(page);
  if (values.write) fs.writeFileSync(resultFile, page);
}

async function measure(target: Target, [first, ...others]: readonly WriteRequest[][]): Promise<Result> {
  const folder = await mkdtemp(path.join(os.tmpdir(), "mon-remote-write-"));
  try {
    await using server = await target.start(folder);
    const startBytes = memoryBytes(server.pid, "VmRSS");
    const created = await send(server.port, first!, Number.POSITIVE_INFINITY);
    await sleep(settlingMs);
    const cpu = cpuSeconds(server.pid);
    const sent = await send(server.port, others.flat(), sendingMsMax);
    const cpuUntilIdle = await cpuSecondsUntilIdle([server.pid]);
    return {
      newSeriesPerSecond: created.samples / created.seconds,
      samplesPerSecond: sent.samples / sent.seconds,
      cpuSecondsPerSample: (cpuUntilIdle - cpu) / sent.samples,
      bytesPerSeries: (memoryBytes(server.pid, "VmHWM") - startBytes) / created.samples,
    };
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** Sends requests until all are accepted, or the time is over. @throws when one is rejected */
async function send(
  port: number,
  requests: readonly WriteRequest[],
  forMs: number,
): Promise<{ readonly samples: number; readonly seconds: number }> {
  const headers = { "content-type": "application/x-protobuf", "content-encoding": "snappy" };
  const startMs = performance.now();
  let next = 0;
  const post = async (body: Uint8Array): Promise<void> => {
    const response = await fetch(`http://127.0.0.1:${port}/api/v1/write`, { method: "POST", headers, body });
    const text = await response.text();
    if (response.ok) return;
    if (response.status !== 503 || performance.now() - startMs > 2 * sendingMsMax)
      throw new Error(`the server answered a write with ${response.status}: ${text}`);
    await sleep(100);
    await post(body);
  };
  const work = async (): Promise<void> => {
    while (next < requests.length && performance.now() - startMs < forMs) await post(requests[next++]!.body);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  const samples = requests.slice(0, next).reduce((sum, request) => sum + request.samples, 0);
  return { samples, seconds: (performance.now() - startMs) / 1_000 };
}

function pageOf(
  argv: readonly string[],
  machine: string,
  hosts: number,
  results: ReadonlyMap<string, Result>,
): string {
  const rows = [...results].map(([name, result]) => [
    name,
    whole(result.samplesPerSecond),
    whole(result.newSeriesPerSecond),
    twoDigits((result.cpuSecondsPerSample * 1e6) / (intervalMs / 1_000)),
    whole((result.bytesPerSeries * 1e6) / 2 ** 20),
  ]);
  const head = ["requests", "samples/s", "new series/s", "cores", "MiB"];
  const table = [head, ["---", "---:", "---:", "---:", "---:"], ...rows].map(
    (row) => `| ${row.join(" | ")} |`,
  );
  return `# Remote write

\`npm run bench -- remote-write ${argv.join(" ")}\`, ${machine}

One sender, ${whole(hosts)} hosts of 1,000 series. Cores and peak memory count until merging has ended, and are scaled to a
million series scraped every 15 s. Memory is the growth since the start. Only mon waits for the disk before it responds.

${table.join("\n")}
`;
}
