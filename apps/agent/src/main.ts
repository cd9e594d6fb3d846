#!/usr/bin/env node
import "./footprint.ts";
import { constants } from "node:os";
import { createClient, type ReportInput } from "@mon/client";
import { destination, type Logger, pino } from "pino";
import manifest from "../package.json" with { type: "json" };
import { Agent, readMachine, takeFirstReading } from "./agent.ts";
import type { Beacon } from "./beacon.ts";
import { Collection } from "./collection.ts";
import { beaconSecretOf, type Credentials, credentialsOf } from "./credentials.ts";
import { exitCodes } from "./exit-code.ts";
import { expositionOf } from "./exposition.ts";
import { IdentityServer } from "./identity-server.ts";
import { collectorsOf } from "./platform.ts";
import { scraperOf, targetsOf } from "./scrape/setup.ts";
import type { Target } from "./scrape/target.ts";
import { type Settings, settingsFrom } from "./settings.ts";

/** One report must fit; the rest waits for brokers for this many reports: at 1 s about an hour and a half. */
const bufferReportsMax = 5_000;

const { version } = manifest;

async function main(): Promise<number> {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    // The reader of a pipe has had enough, as `head` does.
    if (error.code === "EPIPE") return;
    process.stderr.write(`error: could not write the output: ${error.message}\n`);
    process.exit(exitCodes.broken);
  });
  const settings = settingsFrom(process.argv.slice(2), version, {
    out: (text) => process.stdout.write(text),
    error: (text) => process.stderr.write(text),
  });
  if ("isUsageError" in settings) return settings.isUsageError ? exitCodes.usage : exitCodes.ok;
  // Written at once: a line that explains an exit must not be lost by it.
  const log = pino(
    { level: settings.logLevel, base: { hostId: settings.hostId } },
    destination({ fd: 2, sync: true }),
  );
  let credentials: Credentials;
  let beaconSecret: string | undefined;
  let targets: readonly Target[];
  try {
    credentials = credentialsOf(settings);
    beaconSecret = beaconSecretOf(settings);
    targets = await targetsOf(settings, log);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    process.stderr.write(`error: ${error.message}\n`);
    return exitCodes.usage;
  }
  process.on("uncaughtException", (error) => {
    log.fatal({ err: error }, "broken");
    process.exit(exitCodes.broken);
  });
  if (settings.changedHostName !== undefined) {
    log.warn({ hostName: settings.changedHostName }, "the host name is no host id; characters were replaced");
  }
  return run(settings, { ...credentials, beaconSecret }, targets, log);
}

interface Secrets extends Credentials {
  readonly beaconSecret: string | undefined;
}

async function run(
  settings: Settings,
  { beaconSecret, ...credentials }: Secrets,
  targets: readonly Target[],
  log: Logger,
): Promise<number> {
  const { hostId, brokers, intervalMs, durability, task, json } = settings;
  const collection = new Collection(await collectorsOf(process.platform, settings.collectors), {
    onFailed: (collector, error) =>
      log.error({ collector, err: error }, "a collector failed; the others go on"),
    onRecovered: (collector) => log.info({ collector }, "a collector works again"),
  });
  const { signal } = stopOnSignals(log);
  if (task === "print") {
    await takeFirstReading(collection, intervalMs, signal);
    const print = (report: ReportInput): void => {
      process.stdout.write(json ? `${JSON.stringify(report, null, 2)}\n` : expositionOf(report.samples));
    };
    print(await readMachine(collection, hostId));
    await (await scraperOf(targets, { report: print }, log))?.once(signal);
    return exitCodes.ok;
  }
  // With `--once` what is not settled at the end is lost, and waiting longer would not help.
  const stopTimeoutMs = task === "once" ? 500 : 5_000;
  const client = createClient({
    brokers,
    bufferReportsMax,
    stopTimeoutMs,
    durability,
    ...credentials,
  });
  const identityServer = settings.listen && new IdentityServer(settings.listen, { version, hostId });
  const scraper = await scraperOf(
    targets,
    { report: (report) => void client.report(report), describe: (metrics) => client.describe(metrics) },
    log,
  );
  const agent = new Agent({
    client,
    collection,
    log,
    hostId,
    version,
    brokers,
    durability,
    identityServer,
    scraper,
  });
  if (task === "report") {
    let port: number | undefined;
    try {
      port = await identityServer?.open();
      if (port !== undefined) log.info({ ...settings.listen, port }, "can be found");
    } catch (error) {
      log.fatal({ err: error }, "cannot listen on the address of --listen");
      return exitCodes.addressInUse;
    }
    const beacon =
      identityServer !== undefined && port !== undefined && beaconSecret !== undefined
        ? await startBeacon(
            settings,
            { secret: beaconSecret, port, clusterId: () => identityServer.clusterId },
            log,
          )
        : undefined;
    log.info({ brokers, intervalMs, collectors: [...settings.collectors], version }, "started");
    await agent.run(intervalMs, signal);
    await beacon?.stop();
    await identityServer?.close();
    return exitCodes.ok;
  }
  const { exitCode, summary } = await agent.once(signal);
  const text = json ? JSON.stringify({ exitCode, summary, ledger: client.ledger }) : summary;
  (exitCode === exitCodes.ok || json ? process.stdout : process.stderr).write(`${text}\n`);
  return exitCode;
}

/** Without beacons the agent reports all the same: why none go out is logged. */
async function startBeacon(
  { listen, hostId, beaconGroup: group }: Settings,
  { port, ...said }: { readonly secret: string; readonly port: number; readonly clusterId: () => string },
  log: Logger,
): Promise<Beacon | undefined> {
  // Most agents send none, and need not hold what sends them.
  const { Beacon } = await import("./beacon.ts");
  const beacon = new Beacon({
    ...said,
    group,
    listen: { host: listen!.host, port },
    identity: { version, hostId },
    onFault: (reason) => log.warn({ reason }, "no beacons go out at an interface"),
  });
  try {
    await beacon.start();
    log.info(group, "sends beacons");
    return beacon;
  } catch (error) {
    log.error({ ...group, err: error }, "no beacons go out");
    return undefined;
  }
}

/** The first SIGTERM or SIGINT asks for a stop in good order; the second ends the process at once. */
function stopOnSignals(log: Logger): AbortController {
  const abort = new AbortController();
  const onSignal = (name: "SIGTERM" | "SIGINT"): void => {
    if (abort.signal.aborted) process.exit(128 + constants.signals[name]);
    log.info({ signal: name }, "stopping");
    abort.abort();
  };
  process.on("SIGTERM", () => onSignal("SIGTERM"));
  process.on("SIGINT", () => onSignal("SIGINT"));
  return abort;
}

// Set rather than exited: what was written to a pipe still goes out. All sockets and timers are closed by now. A fault
// rejects, which ends up with the handler of uncaught exceptions.
process.exitCode = await main();
