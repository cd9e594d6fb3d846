import { once } from "node:events";
import { arch, cpus, release, type } from "node:os";
import type { MonClient, ReportInput } from "@mon/client";
import type { AckDurability } from "@mon/client/internal";
import { reportBytes } from "@mon/client/internal";
import { Reason } from "@mon/proto";
import type { Logger } from "pino";
import type { BufferedSender } from "./buffer/buffered-sender.ts";
import type { Claimant } from "./claims/claimant.ts";
import type { Collection } from "./collection.ts";
import { exitCodes } from "./exit-code.ts";
import type { IdentityServer } from "./identity-server.ts";
import { LogLimiter } from "./log-limiter.ts";
import { everyInterval, wait } from "./rounds.ts";
import type { Scraper } from "./scrape/scraper.ts";

/** How often the client's ledger (its counts of sent, acknowledged and lost samples) is logged. */
const summaryMs = 60_000;

/** How long `--once` waits for its outcome. */
const onceTimeoutMs = 15_000;

/** CPU utilisation is computed from two readings. This is the time between them before the first report. */
const firstReadingMs = 500;

/** How long a stopping agent tries to tell a broker that it stops. This allows for a failover. */
const announceStopMs = 2_000;

/** The name under which the metrics of the disk buffer are claimed. */
export const bufferCollector = "buffer";

export interface AgentDeps {
  readonly client: MonClient;
  /** With a data directory, reports reach the client through this, and stopping it stops the client. */
  readonly buffer?: BufferedSender | undefined;
  readonly collection: Collection;
  /** Decides which collectors another agent has taken. Without it, all of them report. */
  readonly claimant?: Pick<Claimant, "run" | "decided" | "holderOf"> | undefined;
  readonly log: Logger;
  readonly hostId: string;
  readonly version: string;
  readonly brokers: readonly string[];
  /** The durability that the client requires of an acknowledgement. */
  readonly durability: AckDurability;
  /** The agent sets its `clusterId` after registering with a broker. */
  readonly identityServer?: Pick<IdentityServer, "clusterId"> | undefined;
  /** Scrapes exporters and passes their samples to the client. It is undefined if there are no targets. */
  readonly scraper?: Pick<Scraper, "run" | "once"> | undefined;
}

/** The outcome of the single report that `--once` sends. */
export interface OnceResult {
  readonly exitCode: number;
  /** A human-readable summary. */
  readonly summary: string;
}

/** Takes a baseline reading and waits briefly, so that the next reading can compute CPU utilisation. */
export async function takeFirstReading(
  collection: Collection,
  intervalMs: number,
  signal?: AbortSignal,
): Promise<void> {
  await collection.collect();
  await wait(Math.min(firstReadingMs, intervalMs), signal);
}

/** Runs the collectors and returns a report. Its timestamp is the time at which collection began. */
export async function readMachine(
  collection: Collection,
  hostId: string,
  isWanted?: (collector: string) => boolean,
): Promise<ReportInput> {
  const timestampMs = Date.now();
  return { hostId, timestampMs, samples: await collection.collect(isWanted) };
}

/** Collects the metrics of one machine and reports them to the brokers. */
export class Agent {
  readonly #deps: AgentDeps;
  readonly #limiter = new LogLimiter();
  #isRegistered = false;

  constructor(deps: AgentDeps) {
    this.#deps = deps;
  }

  /** Reports every `intervalMs` until the signal fires, then flushes the buffered reports and stops the client. */
  async run(intervalMs: number, signal: AbortSignal): Promise<void> {
    const { client, buffer, collection, claimant, log, hostId, scraper } = this.#deps;
    this.#logEvents();
    const written = new AbortController();
    const claiming = claimant?.run(written.signal);
    const isWanted = (collector: string): boolean => claimant?.holderOf(collector) === undefined;
    client.start();
    this.#register(signal);
    const summary = setInterval(() => log.info({ ledger: client.ledger }, "ledger"), summaryMs);
    await takeFirstReading(collection, intervalMs, signal);
    if (!signal.aborted) await Promise.race([claimant?.decided(), once(signal, "abort")]);
    const scraping = scraper?.run(client, signal);
    await everyInterval(intervalMs, signal, async () => {
      const machine = await readMachine(collection, hostId, isWanted);
      const ofBuffer = buffer !== undefined && isWanted(bufferCollector) ? buffer.samples : [];
      const report = { ...machine, samples: [...ofBuffer, ...machine.samples] };
      if (report.samples.length === 0) return;
      if (buffer === undefined) client.report(report);
      else buffer.send(reportBytes(report, Date.now()));
    });
    await scraping;
    written.abort();
    await claiming;
    clearInterval(summary);
    // The host is not stopping while another agent reports it.
    const isOnlyAgent = collection.names.every(isWanted);
    if (this.#isRegistered && isOnlyAgent) await client.announceStop(announceStopMs);
    await (buffer ?? client).stop();
    log.info({ ledger: client.ledger }, "stopped");
  }

  /** Sends one report and waits for its outcome, or until the connection to every broker has failed. */
  async once(signal: AbortSignal): Promise<OnceResult> {
    const { client, collection, hostId, brokers, durability, scraper } = this.#deps;
    const abort = new AbortController();
    const failures = new Map<string, string>();
    client.on("disconnected", ({ broker, error }) => {
      // An attempt that was cancelled because all others failed has no cause of its own.
      if (error !== undefined || !failures.has(broker))
        failures.set(broker, error?.message ?? "the broker closed the connection");
      if (failures.size === new Set(brokers).size) abort.abort();
    });
    const reasons: string[] = [];
    client.on("rejected", ({ rejections }) => {
      for (const { field, message } of rejections) reasons.push(`${field}: ${message}`);
    });
    await takeFirstReading(collection, firstReadingMs, signal);
    client.report(await readMachine(collection, hostId));
    await scraper?.once(signal);
    client.start();
    const deadline = AbortSignal.any([signal, abort.signal, AbortSignal.timeout(onceTimeoutMs)]);
    const isSettled = await client.flush({ signal: deadline }).then(
      () => true,
      () => false,
    );
    const { samples } = client.ledger;
    await client.stop();
    if (!isSettled) {
      const why = [...failures].map(([broker, error]) => `${broker}: ${error}`);
      return {
        exitCode: exitCodes.unreachable,
        summary: `no broker took the report of ${samples.sent} samples\n${why.join("\n")}`.trim(),
      };
    }
    const taken = durability === "queued" ? "queued or stored" : "stored";
    const summary = `${hostId}: ${samples.sent} samples sent, ${samples.acked} ${taken}, ${samples.rejected} rejected`;
    return {
      exitCode: samples.acked === samples.sent ? exitCodes.ok : exitCodes.incomplete,
      summary: [summary, ...reasons].join("\n"),
    };
  }

  #register(signal: AbortSignal): void {
    const { client, log, hostId, version, identityServer } = this.#deps;
    const metadata = {
      os: `${type()} ${release()}`,
      architecture: arch(),
      cpus: String(cpus().length),
      node: process.version,
    };
    client.register({ hostId, agentName: "mon-agent", agentVersion: version, metadata }, { signal }).then(
      ({ brokerId, brokerVersion, clusterId }) => {
        this.#isRegistered = true;
        if (identityServer !== undefined) identityServer.clusterId = clusterId;
        log.info({ brokerId, brokerVersion, clusterId }, "registered");
      },
      (error: Error) => {
        if (error.name !== "AbortError") log.warn({ err: error }, "the broker rejected the registration");
      },
    );
  }

  #logEvents(): void {
    const { client, log } = this.#deps;
    client.on("connected", ({ broker }) => log.info({ broker }, "connected"));
    client.on("disconnected", ({ broker, error, retryMs }) => {
      const fields = { broker, retryMs, code: error?.code, reason: error?.message };
      if (error === undefined) log.info(fields, "disconnected");
      else if (this.#limiter.allows(`disconnected ${broker} ${error.code}`, performance.now()))
        log.warn(fields, "disconnected");
      else log.debug(fields, "disconnected");
    });
    client.on("route", ({ broker, isDirect, error }) => {
      const fields = { broker, code: error?.code, reason: error?.message };
      if (isDirect) log.info(fields, "sending an owner's hosts directly");
      else if (
        error !== undefined &&
        this.#limiter.allows(`route ${broker} ${error.code}`, performance.now())
      )
        log.info(fields, "sending an owner's hosts through the connected broker");
    });
    client.on("rejected", ({ samples, reports, rejections }) => {
      for (const { name, reason, field, message } of rejections) {
        if (!this.#limiter.allows(`rejected ${reason} ${name}`, performance.now())) continue;
        log.warn({ name, reason: reasonName(reason), field, message }, "rejected");
      }
      log.debug({ samples, reports }, "rejection totals");
    });
    client.on("dropped", (drop) => {
      if (this.#limiter.allows(`dropped ${drop.reason}`, performance.now())) log.warn(drop, "dropped");
      else log.debug(drop, "dropped");
    });
  }
}

function reasonName(reason: Reason): string {
  return Object.entries(Reason).find(([, value]) => value === reason)?.[0] ?? String(reason);
}
