#!/usr/bin/env node
import { isInvalidDocument } from "@mon/base/internal";
import "./footprint.ts";
import "./jitless.ts";
import { constants } from "node:os";
import { systemClock } from "@mon/base/node";
import { createClient, type ReportInput } from "@mon/client";
import { destination, type Logger, pino } from "pino";
import manifest from "../package.json" with { type: "json" };
import { Agent, bufferCollector, readMachine, takeFirstReading } from "./agent.ts";
import type { Beacon } from "./beacon.ts";
import { BufferedSender } from "./buffer/buffered-sender.ts";
import { DirectoryInUseError } from "./buffer/socket-lock.ts";
import { Claimant } from "./claims/claimant.ts";
import { Collection } from "./collection.ts";
import { beaconSecretOf, type Credentials, credentialsOf } from "./credentials.ts";
import { exitCodes } from "./exit-code.ts";
import { expositionOf } from "./exposition.ts";
import { IdentityServer } from "./identity-server.ts";
import { isJitless } from "./jitless.ts";
import { collectorsOf } from "./platform.ts";
import type { ScraperFactory } from "./scrape/scraper.ts";
import { type Settings, settingsFrom } from "./settings.ts";

/** The number of reports to buffer in memory while no broker is reachable: about 80 minutes at an interval of 1 s. */
const bufferReportsMax = 5_000;

const { version } = manifest;

async function main(): Promise<number> {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    // EPIPE means that the reader closed the pipe early, as `head` does.
    if (error.code === "EPIPE") return;
    process.stderr.write(`error: could not write the output: ${error.message}\n`);
    process.exit(exitCodes.broken);
  });
  const settings = settingsFrom(process.argv.slice(2), version, {
    out: (text) => process.stdout.write(text),
    error: (text) => process.stderr.write(text),
  });
  if ("isUsageError" in settings) return settings.isUsageError ? exitCodes.usage : exitCodes.ok;
  // The log is synchronous, so that a line that explains an exit is written before the process ends.
  const log = pino(
    { level: settings.logLevel, base: { hostId: settings.hostId } },
    destination({ fd: 2, sync: true }),
  );
  let credentials: Credentials;
  let beaconSecret: string | undefined;
  let createScraper: ScraperFactory | undefined;
  try {
    credentials = credentialsOf(settings);
    beaconSecret = beaconSecretOf(settings);
    createScraper = await loadScraping(settings, log);
  } catch (error) {
    if (!isInvalidDocument(error)) throw error;
    process.stderr.write(`error: ${error.message}\n`);
    return exitCodes.usage;
  }
  process.on("uncaughtException", (error) => {
    log.fatal({ err: error }, "internal error");
    process.exit(exitCodes.broken);
  });
  if (settings.changedHostName !== undefined) {
    log.warn(
      { hostName: settings.changedHostName },
      "the host name is not a valid host id; characters were replaced",
    );
  }
  return run(settings, { ...credentials, beaconSecret }, createScraper, log);
}

interface Secrets extends Credentials {
  readonly beaconSecret: string | undefined;
}

async function run(
  settings: Settings,
  { beaconSecret, ...credentials }: Secrets,
  createScraper: ScraperFactory | undefined,
  log: Logger,
): Promise<number> {
  const { hostId, brokers, intervalMs, durability, task, json } = settings;
  const collection = new Collection(await collectorsOf(process.platform, settings.collectors), {
    onFailed: (collector, error) =>
      log.error({ collector, err: error }, "a collector failed; the others continue"),
    onRecovered: (collector) => log.info({ collector }, "a collector recovered"),
  });
  const { signal } = stopOnSignals(log);
  if (task === "print") {
    await takeFirstReading(collection, intervalMs, signal);
    const print = (report: ReportInput): void => {
      process.stdout.write(json ? `${JSON.stringify(report, null, 2)}\n` : expositionOf(report.samples));
    };
    print(await readMachine(collection, hostId));
    await createScraper?.({ report: print }).once(signal);
    return exitCodes.ok;
  }
  // With `--once`, the agent has already waited for its report when it stops, so a longer timeout would not help.
  const stopTimeoutMs = task === "once" ? 500 : 5_000;
  const client = createClient({
    brokers,
    bufferReportsMax,
    stopTimeoutMs,
    durability,
    ...credentials,
  });
  const { dataDir: directory, bufferBytesMax: bytesMax } = settings;
  const buffer =
    directory === undefined
      ? undefined
      : new BufferedSender({ directory, bytesMax }, { client, clock: systemClock, log });
  try {
    await buffer?.start();
  } catch (error) {
    if (!(error instanceof DirectoryInUseError)) throw error;
    process.stderr.write(`error: ${error.message}\n`);
    return exitCodes.dataDirInUse;
  }
  let connections = 0;
  client.on("connected", () => connections++);
  const collectors = [...collection.names, ...(buffer === undefined ? [] : [bufferCollector])];
  const scrapeGroup = settings.scrapeGroup ?? "";
  const claimant =
    task === "report" ? new Claimant({ client, hostId, scrapeGroup, collectors, log }) : undefined;
  const scraper = createScraper?.(
    {
      report: ({ encoded }) =>
        buffer === undefined ? void client.reportEncoded(encoded) : buffer.send(encoded),
      describe: (metrics) => client.describe(metrics),
      connections: () => connections,
    },
    claimant,
  );
  const readinessProblem = (): string | undefined => {
    if (signal.aborted) return "the agent is stopping";
    return connections === 0 ? "the agent has not reached a broker" : scraper?.readinessProblem();
  };
  const identityServer =
    settings.listen && new IdentityServer(settings.listen, { version, hostId }, readinessProblem);
  if (scraper !== undefined && isJitless)
    log.warn(
      "scraping is several times slower with Node's --jitless: remove it from NODE_OPTIONS, or install the systemd unit again",
    );
  const agent = new Agent({
    client,
    buffer,
    collection,
    claimant,
    log,
    hostId,
    version,
    brokers,
    durability,
    identityServer,
    scraper,
  });
  if (task === "report") {
    if (scraper !== undefined) reloadOnSignal(settings, () => scraper.reload());
    let port: number | undefined;
    try {
      port = await identityServer?.open();
      if (port !== undefined) log.info({ ...settings.listen, port }, "identity server listening");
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

/** Most agents scrape nothing, so the code that does is imported only when it is needed. */
async function loadScraping(settings: Settings, log: Logger): Promise<ScraperFactory | undefined> {
  if ((settings.scrape[0] ?? settings.scrapeConfigFile ?? settings.prometheusConfigFile) === undefined)
    return undefined;
  const { loadScraper } = await import("./loaded-later.ts");
  const { prepareScraper } = await loadScraper();
  return prepareScraper(settings, log);
}

/** Without a file, SIGHUP keeps its default action and ends the process when its terminal closes. */
function reloadOnSignal({ prometheusConfigFile, scrapeConfigFile }: Settings, reload: () => void): void {
  if ((prometheusConfigFile ?? scrapeConfigFile) !== undefined) process.on("SIGHUP", reload);
  // `mon start` passes reloads on only after this message.
  if (prometheusConfigFile !== undefined && process.connected) process.send?.("reloadable");
}

/** Starts sending beacons. A failure is only logged, because the agent can report without them. */
async function startBeacon(
  { listen, hostId, beaconGroup: group }: Settings,
  { port, ...options }: { readonly secret: string; readonly port: number; readonly clusterId: () => string },
  log: Logger,
): Promise<Beacon | undefined> {
  // The module is loaded on demand to save memory, because most agents send no beacons.
  const { Beacon } = await import("./beacon.ts");
  const beacon = new Beacon({
    ...options,
    group,
    listen: { host: listen!.host, port },
    identity: { version, hostId },
    onFault: (reason) => log.warn({ reason }, "cannot send beacons on an interface"),
  });
  try {
    await beacon.start();
    log.info(group, "sending beacons");
    return beacon;
  } catch (error) {
    log.error({ ...group, err: error }, "cannot send beacons");
    return undefined;
  }
}

/** The first SIGTERM or SIGINT starts a graceful shutdown; the second ends the process at once. */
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

// Setting `exitCode` instead of calling `exit` lets output to a pipe drain. All sockets and timers are closed by now.
// If `main` rejects, the `uncaughtException` handler gets the error.
process.exitCode = await main();
