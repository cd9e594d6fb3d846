/** `npm run bench:messages`: what large messages do to a broker and to its other callers. `--help` shows the options. */
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { onStopSignal } from "../../harness/children.mjs";
import { root } from "../../setup.mjs";
import { stopChildren } from "../child.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { percentile } from "../percentile.ts";
import { startBroker } from "../server.ts";
import { markdownTable } from "../table.ts";
import { HealthProbe } from "./health-probe.ts";
import { type LargeMessage, largeMessages } from "./messages.ts";

const help = `npm run bench:messages -- [--quick] [--write]

Sends large messages one after another, and asks for large answers, while another client asks /healthz. Shows how long
that took, the longest turn of the broker's main loop, and its memory before and after. Takes three minutes.

  --quick     sends only a few messages of each kind; only the longest turn is reliable then, because it is CPU time
  --write     writes docs/benchmarks/messages.md, too`;

const resultFile = path.join(root, "docs", "benchmarks", "messages.md");
/** How slow /healthz may be on an idle machine, in milliseconds. */
const healthMsMax = 100;
/** How long a turn may be, in milliseconds of processor time. */
const turnMsMax = 50;
/** How much memory may remain in use afterwards, in MiB. A warmed-up process always keeps some. */
const keptMiB = 64;

onStopSignal(stopChildren);
await main();

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: { help: { type: "boolean" }, quick: { type: "boolean" }, write: { type: "boolean" } },
  });
  if (values.help) {
    console.log(help);
    return;
  }
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) process.stderr.write(`bench: ${doubt}\n`);
  const httpPort = Promise.withResolvers<number>();
  await using broker = await startBroker({
    hasLoopDelay: true,
    logged: ({ msg, httpPort: port }) => {
      if (msg === "serving") httpPort.resolve(Number(port));
    },
  });
  const httpUrl = `http://127.0.0.1:${await httpPort.promise}`;
  const messages = largeMessages();
  // Warms up the broker, so that the baseline includes the memory of compiled code.
  for (const message of messages) await sendAll(httpUrl, message, 5);
  const settleSeconds = values.quick ? 10 : 45;
  const baseMiB = await settledMiB(broker.pid, 0, settleSeconds);
  await using probe = new HealthProbe(httpUrl);
  await probe.take();
  const longestTurnMs = async (): Promise<number> =>
    (await broker.loopDelay!.next({ isWithoutCauses: true })).cpuMaxMs;
  await longestTurnMs();

  const rows: string[][] = [];
  for (const message of messages) {
    const statuses = await sendAll(httpUrl, message, values.quick ? 5 : 50);
    const healthMs = (await probe.take()).toSorted((a, b) => a - b);
    rows.push([
      message.title,
      [...new Set(statuses)].join(", "),
      percentile(healthMs, 0.5).toFixed(1),
      percentile(healthMs, 0.99).toFixed(1),
      healthMs.at(-1)!.toFixed(1),
      (await longestTurnMs()).toFixed(1),
      String(residentMiB(broker.pid) - baseMiB),
    ]);
  }
  await probe[Symbol.asyncDispose]();
  const keptAfterMiB = (await settledMiB(broker.pid, baseMiB + keptMiB, settleSeconds)) - baseMiB;
  const slowestMs = Math.max(...rows.map((row) => Number(row[4])));
  const longestMs = Math.max(...rows.map((row) => Number(row[5])));
  const text = [
    `# Large messages\n\nWritten by \`npm run bench:messages -- --write\`. The code is in \`tools/bench/messages\`.\n`,
    `${machineLine(machine)}\nThe broker, the sender and the health checks share these cores.\n`,
    markdownTable(
      [
        "message",
        "HTTP status",
        "/healthz p50 ms",
        "p99 ms",
        "max ms",
        "longest turn, ms",
        "memory over base, MiB",
      ],
      rows,
    ),
    `\nGoal: /healthz within ${healthMsMax} ms; slowest: ${slowestMs.toFixed(1)} ms. Turns of the main loop up to ${turnMsMax} ms of processor time; longest: ${longestMs.toFixed(1)} ms. Memory afterwards: ${keptAfterMiB} MiB over its base of ${baseMiB}; up to ${keptMiB} may stay.`,
  ].join("\n");
  console.log(text);
  if (values.write) writeFileSync(resultFile, `${text}\n`);
  if (slowestMs > healthMsMax || longestMs > turnMsMax || keptAfterMiB > keptMiB) process.exitCode = 1;
}

/**
 * Sends a message repeatedly, one request at a time.
 *
 * @returns the status of each response
 */
async function sendAll(
  httpUrl: string,
  { path: callPath, type, body }: LargeMessage,
  times: number,
): Promise<number[]> {
  const statuses: number[] = [];
  for (let i = 0; i < times; i++) {
    const response = await fetch(`${httpUrl}${callPath}`, {
      method: "POST",
      headers: { "content-type": type },
      body,
    });
    await response.arrayBuffer();
    statuses.push(response.status);
  }
  return statuses;
}

/** Returns the lowest resident memory of a process. It polls until that drops to `enoughMiB` or the time is up. */
async function settledMiB(pid: number, enoughMiB: number, settleSeconds: number): Promise<number> {
  let leastMiB = residentMiB(pid);
  for (let second = 0; second < settleSeconds && leastMiB > enoughMiB; second++) {
    await delay(1_000);
    leastMiB = Math.min(leastMiB, residentMiB(pid));
  }
  return leastMiB;
}

function residentMiB(pid: number): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return Math.round(Number(/^VmRSS:\s+(\d+) kB$/m.exec(status)![1]) / 1_024);
}
