/** `npm run bench -- backup`: what backups and a restore cost, against loading the same samples. */
import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { parseArgs, promisify } from "node:util";
import { appCommand } from "../../harness/app-command.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { until } from "../../harness/until.ts";
import { describeMachine, machineLine } from "../machine.ts";
import { UsageError } from "../options.ts";
import { packEveryMs } from "../packing-log.ts";
import { requestsOf } from "../queries/fleet/load.ts";
import { diskBytesOf } from "../queries/fleet/run.ts";
import { type Cost, measure, untilQuiet } from "../scale/cost.ts";
import { Deployment, storeKinds } from "../scale/deployment.ts";
import { sendAll } from "../scale/phases.ts";

const help = `Loads a fleet of node_exporters into a broker, backs it up in each way, and restores it into another. It fails if a write
fails meanwhile, or if the restored broker gives another result.

usage: npm run bench -- backup [options]

  --hosts <n>      hosts (default 200)
  --hours <n>      how long they have been scraped, every 60 s (default 24)
  --store <kind>   ${storeKinds.join(", ")} (default level)
  --help           shows this`;

const { values } = parseArgs({
  options: {
    hosts: { type: "string", default: "200" },
    hours: { type: "string", default: "24" },
    store: { type: "string", default: "level" },
    help: { type: "boolean", default: false },
  },
});
const hourMs = 3_600_000;
if (values.help) console.log(help);
else await run(Number(values.hosts), Number(values.hours));

async function run(hosts: number, hours: number): Promise<void> {
  const store = storeKinds.find((kind) => kind === values.store);
  if (!(hosts >= 1 && hours >= 1) || store === undefined)
    throw new UsageError(`backup: expected at least 1 host and 1 hour, and one of the stores ${storeKinds}`);
  await using temp = await TempDirectory.create();
  const [file, directory] = [path.join(temp.path, "whole.backup"), path.join(temp.path, "scheduled")];
  const settings = [
    "store.retentionMs=7d",
    `store.backup.directory=${directory}`,
    "store.backup.incremental=true",
  ];
  const options = { brokers: 1, store, script: undefined, settings };
  const endMs = Date.now() - hourMs;
  const { signal } = new AbortController();
  console.log(
    `${machineLine(describeMachine())}\n\n| step | CPU seconds | seconds | peak MiB | MiB written |\n| --- | --: | --: | --: | --: |`,
  );

  await using source = new Deployment(signal);
  await source.start(options);
  const load = async (scrapes: number, untilMs: number): Promise<void> => {
    await sendAll(
      source,
      requestsOf({ hosts, scrapes, intervalMs: 60_000, endMs: untilMs, isSteady: true, prefix: "" }, 30),
    );
    await settle(source);
  };
  const schedule = async (interval: string, count: number): Promise<void> => {
    await monctl(source, "config", "set", `store.backup.everyMs=${interval}`);
    const isMade = (): boolean => fs.globSync("*.backup", { cwd: directory }).length === count;
    await until("a scheduled backup", isMade, hourMs);
  };
  const sizeOf = (name: string) => (): number => {
    if (!fs.existsSync(name)) return 0;
    return (name === file ? fs.statSync(name).size : diskBytesOf(name)) / 2 ** 20;
  };
  const loaded = await step(
    "load",
    source,
    () => load(hours * 60, endMs),
    () => source.diskMB("store/segments"),
  );
  const whole = await step(
    "whole backup",
    source,
    () => whileWriting(source, monctl(source, "backup", "create", file)),
    sizeOf(file),
  );
  const first = await step(
    "first incremental",
    source,
    () => whileWriting(source, schedule("1d", 1)),
    sizeOf(directory),
  );
  await load(60, endMs + hourMs);
  const next = await step(
    "after one more hour",
    source,
    () => whileWriting(source, schedule("1m", 2)),
    sizeOf(directory),
  );
  await monctl(source, "config", "set", "store.backup.everyMs=0");

  await using target = new Deployment(signal);
  await target.start(options);
  const restore = async (): Promise<void> => {
    await whileWriting(target, monctl(target, "backup", "restore", file));
    await settle(target);
  };
  const restored = await step("restore", target, restore, () => target.diskMB("store/segments"));
  const query = encodeURIComponent(
    `sum(count_over_time(node_cpu_seconds_total[${hours + 1}h])) + sum(floor(sum_over_time(node_load1[${hours + 1}h]) * 100 + 0.5))`,
  );
  const [expected, actual] = await Promise.all(
    [source, target].map(async (broker) => {
      const reply = await broker.send(`/api/v1/query?query=${query}&time=${(endMs - 1) / 1_000}`);
      if ("failure" in reply) throw new Error(reply.failure);
      return JSON.parse(Buffer.concat(reply.chunks).toString()).data.result[0].value[1];
    }),
  );
  if (actual !== expected) throw new Error(`the restored broker gives ${actual} instead of ${expected}`);

  const ratios = {
    ...(store === "level" && { "size of the backup / segments": whole.writtenMB / loaded.writtenMB }),
    "CPU of the backup / load": whole.all / loaded.all,
    "CPU of the first incremental / load": first.all / loaded.all,
    "size of the next incremental / first": next.writtenMB / first.writtenMB,
    "CPU of the next incremental / first": next.all / first.all,
    "CPU of the restore / load": restored.all / loaded.all,
  };
  console.log();
  for (const [title, ratio] of Object.entries(ratios)) console.log(`- ${title}: ${ratio.toFixed(2)}`);
}

async function step(
  title: string,
  broker: Deployment,
  work: () => Promise<void>,
  sizeMB: () => number,
): Promise<Cost & { writtenMB: number }> {
  const beforeMB = sizeMB();
  const cost = await measure(broker, () => work().then(() => ({ writtenMB: sizeMB() - beforeMB })));
  console.log(
    `| ${title} | ${[cost.all, cost.wallS, cost.peakMB, cost.writtenMB].map((one) => one.toFixed(1)).join(" | ")} |`,
  );
  return cost;
}

/** Waits until the broker has merged or packed what it was sent. */
async function settle(broker: Deployment): Promise<void> {
  await broker.wait(packEveryMs);
  await untilQuiet(broker);
}

async function monctl(broker: Deployment, ...command: string[]): Promise<void> {
  const { args, env } = appCommand("monctl");
  await promisify(execFile)(process.execPath, [...args, ...command, "--broker", broker.grpcAddress], { env });
}

/** Writes a sample twice a second until some work ends. @throws if a write fails */
async function whileWriting(broker: Deployment, work: Promise<void>): Promise<void> {
  while (await Promise.race([work, broker.wait(500).then(() => true)])) {
    const [body] = requestsOf(
      {
        hosts: 1,
        scrapes: 1,
        intervalMs: 100,
        endMs: Date.now(),
        isSteady: true,
        only: "^node_load1$",
        prefix: "live_",
      },
      1,
    );
    const reply = await broker.write(body!);
    if ("failure" in reply) throw new Error(`a write failed: ${reply.failure}`);
  }
}
