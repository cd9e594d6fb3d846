/** `npm run bench -- overload`: more data than fits, under a real memory limit. */
import process from "node:process";
import { parseArgs } from "node:util";
import { freePorts } from "../../harness/free-port.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { whole } from "../figures.ts";
import { startBrokers } from "../install/brokers.ts";
import { installedPackage } from "../installed.ts";
import { integerOption } from "../options.ts";
import { markdownTable } from "../table.ts";
import { ShapeRequests } from "./requests.ts";
import { audit } from "./run.ts";
import { Destination, grpcTo, remoteWriteTo, sendRounds } from "./sender.ts";
import { type CaseName, caseNameOf, shapeOf } from "./shapes.ts";

const help = `Sends each shape of data to brokers that have far too little memory for it. It fails unless they refuse what does not fit, return
what they have acknowledged, and do so again after they were killed.

usage: npm run bench -- overload --cgroups <list> [options]

  --cgroups <list>    a cgroup with a memory limit for each broker, with commas. To make one, as root:
                        mkdir /sys/fs/cgroup/mon && echo 512M > /sys/fs/cgroup/mon/memory.max
  --shapes <list>     those of "bench -- shapes" (default all)
  --scale <n>         multiplies the sizes, which are about ten times what one broker holds in 512 MiB (default 1)
  --rounds <n>        reports of each source (default 3)
  --set <key=value>   a setting of the brokers; may be repeated. Brokers that share few cores need a longer query.timeoutMs
  --installed <dir>   the folder of an installed package; by default this checkout is built
  --help              shows this`;

/** About ten times what one broker holds in 512 MiB. */
const counts: Readonly<Record<CaseName, number>> = {
  devices: 280_000,
  agents: 600_000,
  functions: 1_800_000,
  rules: 1_300_000,
  source: 1_200_000,
  ended: 1_200_000,
};
const intervalMs = 15_000;

const { values } = parseArgs({
  options: {
    cgroups: { type: "string" },
    shapes: { type: "string", default: Object.keys(counts).join() },
    scale: { type: "string", default: "1" },
    rounds: { type: "string", default: "3" },
    set: { type: "string", multiple: true },
    installed: { type: "string" },
    help: { type: "boolean", default: false },
  },
});

if (values.help || values.cgroups === undefined) console.log(help);
else await main(values.cgroups.split(","));

async function main(cgroups: readonly string[]): Promise<void> {
  const installed = installedPackage(values.installed);
  const rows: string[][] = [];
  for (const name of values.shapes.split(",").map(caseNameOf)) {
    console.error(name);
    rows.push(await overload(name, installed, cgroups));
    console.error(rows.at(-1)!.join(", "));
  }
  console.log(
    markdownTable(
      ["shape", "size", "samples sent", "acknowledged", "peak MiB", "audit, s", "restart, s", "result"],
      rows,
    ),
  );
}

async function overload(name: CaseName, installed: string, cgroups: readonly string[]): Promise<string[]> {
  const rounds = integerOption("rounds", values.rounds, 1);
  const count = Math.round(counts[name] * Number(values.scale));
  const shape = shapeOf(name, { count, rounds, intervalMs });
  const requests = new ShapeRequests(shape);
  await using temp = await TempDirectory.create();
  await using stack = new AsyncDisposableStack();
  const args = (values.set ?? []).flatMap((setting) => ["--set", setting]);
  const setup = { installed, folder: temp.path, peerPorts: await freePorts(cgroups.length), cgroups, args };
  const brokers = await startBrokers(stack, setup, true);
  const destination = new Destination(
    shape,
    brokers.map(({ grpc, http }) => (name === "agents" ? grpcTo(grpc, shape) : remoteWriteTo(http))),
  );
  const startMs = Date.now();
  const time = Math.ceil((startMs + rounds * intervalMs) / 1_000);
  await sendRounds(requests, [destination], { first: 0, end: rounds, startMs, intervalMs });
  console.error(`the last refusal: ${destination.failures.at(-1)}`);
  const sentMs = performance.now();
  const problems = await audit(shape, { url: brokers[0]!.http, destination }, time);
  const auditSeconds = (performance.now() - sentMs) / 1_000;
  const peakMiB = Math.max(...brokers.map(({ program }) => program.peakBytes())) / 2 ** 20;
  for (const { program } of brokers) process.kill(program.pid, "SIGKILL");
  for (const { program } of brokers) await program[Symbol.asyncDispose]();
  const killedMs = performance.now();
  const [restarted] = await startBrokers(stack, setup, false);
  const restartSeconds = (performance.now() - killedMs) / 1_000;
  for (const problem of await audit(shape, { url: restarted!.http, destination }, time))
    problems.push(`after the restart, ${problem}`);
  for (const problem of problems) console.error(problem);
  if (problems.length > 0) process.exitCode = 1;
  const figures = [
    count,
    destination.sent,
    destination.acknowledged,
    peakMiB,
    auditSeconds,
    restartSeconds,
  ].map(whole);
  return [name, ...figures, problems.length === 0 ? "right" : `${problems.length} problems: ${problems[0]}`];
}
