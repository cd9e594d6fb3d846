/** `npm run bench -- console`: the console in Chromium, with a large fleet that keeps reporting. */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { HostState } from "@mon/proto";
import type { Page } from "playwright-core";
import { describeMachine, machineDoubts, machineLine } from "../../../tools/bench/machine.ts";
import { percentile } from "../../../tools/bench/percentile.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { buildPage } from "../test/support/page-build.ts";
import { Visitor } from "../test/support/visitor.ts";
import { requestRate, scrollFrames, timesUntil } from "./page-timing.ts";
import { reportIntervalMs, SimulatedFleet } from "./simulated-fleet.ts";

const help = `Opens the console of a broker with many reporting hosts in Chromium. It fails when a view takes more than 1 s to appear, when
scrolling is not smooth, or when an open page makes more than 5 requests in a second.

usage: npm run bench -- console [options]

  --hosts <n>   hosts (default 10000)
  --write       also writes docs/benchmarks/console.md
  --help        shows this

Needs Chromium in /usr/bin, or at MON_CHROMIUM.`;

const options = {
  hosts: { type: "string", default: "10000" },
  write: { type: "boolean", default: false },
  help: { type: "boolean", default: false },
} as const;

/** Smooth means that 95 % of the frames come at least 30 times a second. */
const goals = { firstViewMs: 1_000, frameMsP95: 34, requestsPerSecond: 5 } as const;
const loads = 5;
const scroll = { frames: 600, stepPx: 100 } as const;
const openSeconds = 20;

/** Each view, with an element of its hosts or facts, and one of its resource values. */
const views = [
  { name: "Overview", hash: "#/", selectors: [".overview-cells path", ".overview-top data"] },
  { name: "Hosts", hash: "#/hosts", selectors: [".hosts-list tbody a", ".hosts-cpu data[value]"] },
  { name: "A host", hash: "#/hosts/web-eu-west-00000", selectors: [".hosts-label", ".hosts-charts canvas"] },
] as const;

const { values } = parseArgs({ options });
if (values.help) console.log(help);
else await run(Number(values.hosts));

async function run(hosts: number): Promise<void> {
  if (!Number.isInteger(hosts) || hosts < 1)
    throw new RangeError(`--hosts: expected a positive integer, got ${values.hosts}`);
  const machine = describeMachine();
  const doubts = machineDoubts(machine).map((doubt) => ` Note that ${doubt}.`);
  await buildPage();
  await using broker = await BrokerProcess.start();
  await using visitor = await Visitor.start();
  const fleet = new SimulatedFleet(broker.httpUrl, hosts);
  await fleet.report(Date.now() - reportIntervalMs);
  const done = new AbortController();
  const [results] = await Promise.all([
    untilHealthy(broker, hosts)
      .then(() => measure(visitor, broker.httpUrl))
      .finally(() => done.abort()),
    fleet.run(done.signal),
  ]);
  if (!results.isMet) {
    console.error(`a figure is above its limit: ${JSON.stringify(goals)}`);
    process.exitCode = 1;
  }
  const page = `${machineLine(machine)}${doubts.join("")}

${hosts.toLocaleString("en")} hosts report every ${reportIntervalMs / 1_000} s, a third each under the metric names of mon-agent, node_exporter and the OpenTelemetry Collector.
The broker, the senders and a headless Chromium without a GPU share the machine. The window is 1440 by 900 pixels.

${results.text}`;
  console.log(page);
  if (values.write)
    fs.writeFileSync(
      path.resolve(import.meta.dirname, "../../../docs/benchmarks/console.md"),
      `# The console\n\nWritten by \`npm run bench -- console --hosts ${hosts} --write\`. The code is in \`apps/dashboard/bench\`.\n\n${page}\n`,
    );
}

/** A host is healthy once the broker knows its usual interval, which takes a few reports. */
async function untilHealthy(broker: BrokerProcess, hosts: number): Promise<void> {
  const signal = AbortSignal.timeout(12 * reportIntervalMs);
  while ((await broker.hosts.findHosts({ states: [HostState.HEALTHY], pageSize: 1 })).total < hosts)
    await delay(2_000, undefined, { signal });
}

async function measure(visitor: Visitor, url: string): Promise<{ text: string; isMet: boolean }> {
  const rows: string[] = [];
  let isMet = true;
  for (const { name, hash, selectors } of views) {
    const timesMs: number[][] = [];
    let page: Page;
    do {
      await leave(visitor);
      page = await visitor.open(url, hash);
      timesMs.push(await timesUntil(page, selectors));
    } while (timesMs.length < loads);
    const { mean, peak } = await requestRate(page, openSeconds);
    const [viewMs, valuesMs] = [timesMs.map((row) => row[0]!), timesMs.map((row) => row[1]!)];
    rows.push(`| ${name} | ${spread(viewMs)} | ${spread(valuesMs)} | ${mean.toFixed(1)} | ${peak} |`);
    isMet &&= Math.max(...viewMs) <= goals.firstViewMs && peak <= goals.requestsPerSecond;
  }
  await leave(visitor);
  const list = await visitor.open(url, "#/hosts");
  await timesUntil(list, views[1].selectors);
  const framesMs = await scrollFrames(list, ".hosts-list .ui-table", scroll.frames, scroll.stepPx);
  framesMs.sort((a, b) => a - b);
  const [median, p95, longest] = [0.5, 0.95, 1].map((share) => Math.round(percentile(framesMs, share)));
  isMet &&= p95! <= goals.frameMsP95;
  const text = `| view | first view, ms | with resource values, ms | requests a second | most in one second |
| --- | --: | --: | --: | --: |
${rows.join("\n")}

Times count from the start of the navigation, in a new window with an empty cache. Each is the median of ${loads} loads, with the slowest
in brackets. The first view has the host map, the rows of the list, or the host's facts. CPU, memory, disk and load follow with another
request. The first load of the Overview waits while the broker computes them, and later loads share that result. Requests are counted
for ${openSeconds} s after a view has loaded.

The list of hosts was scrolled by ${scroll.stepPx} pixels in each of ${scroll.frames} frames. A frame took ${median} ms at the median, ${p95} ms at the 95th percentile,
and ${longest} ms at most.`;
  return { text, isMet };
}

/** Closes all windows. @throws if a page has logged an error */
async function leave(visitor: Visitor): Promise<void> {
  const [complaint] = await visitor.leave();
  if (complaint !== undefined) throw new Error(`the page logged an error: ${complaint}`);
}

function spread(timesMs: readonly number[]): string {
  const sorted = timesMs.toSorted((a, b) => a - b);
  return `${Math.round(percentile(sorted, 0.5))} (${Math.round(sorted.at(-1)!)})`;
}
