import { hash } from "node:crypto";
import { join, resolve } from "node:path";
import { systemClock } from "@mon/base/node";
import type { MonClient } from "@mon/client";
import { reportBytes } from "@mon/client/internal";
import { createTargetSource } from "@mon/hostmgr-node/targets";
import { redactedText, redactedUrl } from "@mon/http-client/internal";
import type { Target } from "@mon/prometheus-config";
import type { Logger } from "pino";
import type { ClaimAnswer, Claimant } from "../claims/claimant.ts";
import { LogLimiter } from "../log-limiter.ts";
import { wait } from "../rounds.ts";
import type { Settings } from "../settings.ts";
import { configDigestOf } from "./group/identity.ts";
import { Membership } from "./group/membership.ts";
import { Reachability } from "./group/reachability.ts";
import { Share } from "./group/share.ts";
import { labelChangeMs } from "./group/shared-loop.ts";
import { tryTarget } from "./group/trial.ts";
import { KnownHosts } from "./known-hosts.ts";
import { Naming } from "./naming.ts";
import { type LoadedPlan, loadPlan } from "./plan.ts";
import { Readiness } from "./readiness.ts";
import { ScrapeReport } from "./scrape-reports.ts";
import { storedLabels } from "./series-labels.ts";
import { TargetClaims } from "./target-claims.ts";
import { TargetManager, type TargetSnapshot } from "./target-manager.ts";
import { TargetReporter } from "./target-reporter.ts";
import type { ScrapeOutput, ScrapeResult } from "./target-scraper.ts";

/** Creates the scraper once its output exists. */
export type ScraperFactory = (output: ScrapeOutput, claimant?: Claimant) => Scraper;

/** The dependencies of a {@link Scraper}. */
interface ScraperDeps {
  readonly settings: Settings;
  readonly output: ScrapeOutput;
  /** Undefined with `--once` and `--print`. */
  readonly claimant: Claimant | undefined;
  readonly log: Logger;
}

/** The state of {@link Scraper.run}. */
interface Running {
  readonly client: MonClient;
  readonly signal: AbortSignal;
  /** Undefined without a data directory. */
  readonly knownHosts: KnownHosts | undefined;
}

/** How long `--once` and `--print` wait for the first results of discovery. */
const discoveryTimeoutMs = 10_000;
/** How long the first scrapes wait for the decision about the external labels. */
const labelsTimeoutMs = 3_000;
/** Each failing target has its own key. With more of them than this, every failed scrape is logged. */
const logKeysMax = 20_000;

/** Reads the configuration, so that an invalid one stops the agent before it starts. @throws {RangeError} that names the field */
export function prepareScraper(settings: Settings, log: Logger): ScraperFactory {
  const plan = loadPlan(settings, log);
  return (output, claimant) => new Scraper(plan, { settings, output, claimant, log });
}

/** The scraping part of an agent: it runs the targets, reloads their configuration, and logs and reports their state. */
export class Scraper {
  readonly #deps: ScraperDeps;
  readonly #manager: TargetManager;
  readonly #reporter: TargetReporter;
  readonly #limiter = new LogLimiter(logKeysMax);
  readonly #share = new Share(() => performance.now());
  readonly #reachability: Reachability = new Reachability({
    share: this.#share,
    monotonicNow: () => performance.now(),
    intervalMsOf: (id) => this.#manager.sharedTarget(id)?.intervalMs,
    // Trials begin after a heartbeat, and only for targets that have an interval.
    tryTarget: (id) => tryTarget(this.#manager.sharedTarget(id)!, this.#running!.signal),
  });
  /** Set while the agent runs in a scrape group. */
  #membership: Membership | undefined;
  readonly #readiness = new Readiness(() => performance.now());
  readonly #naming: Naming;
  readonly #claims: TargetClaims | undefined;
  /** The brokers' last answer from before the agent began to scrape. */
  #earlyAnswer: ClaimAnswer | undefined;
  #configDigest = "";
  #plan: LoadedPlan;
  #reloadProblems: readonly string[] = [];
  #running: Running | undefined;

  constructor(plan: LoadedPlan, deps: ScraperDeps) {
    const { settings, output, claimant, log } = deps;
    this.#plan = plan;
    this.#deps = deps;
    this.#naming = new Naming({
      renamesLocalhost: settings.renamesLocalhost,
      file: settings.dataDir && join(settings.dataDir, "labels.json"),
      onError: (err) => log.warn({ err }, "cannot use the file with the brokers' decision about the labels"),
    });
    if (claimant !== undefined) {
      claimant.scraping = {
        externalLabels: () => this.#plan.externalLabels,
        onAnswer: (answer) => this.#noteAnswer(answer),
      };
      this.#claims = new TargetClaims({
        claimant,
        naming: this.#naming,
        hostId: settings.hostId,
        scrapeGroup: settings.scrapeGroup ?? "",
        // Targets are scraped only while the agent runs.
        callClaims: (call, timeoutMs) => this.#running!.client.callClaims(call, timeoutMs),
      });
    }
    this.#manager = new TargetManager({
      output,
      claims: this.#claims,
      clock: systemClock,
      createSource: createTargetSource,
      onResult: (target, result, previous) => this.#noteResult(target, result, previous),
      onSync: () => this.#noteSync(),
      group:
        settings.scrapeGroup === undefined
          ? undefined
          : { share: this.#share, reachability: this.#reachability, ownHostId: settings.hostId },
    });
    this.#reporter = new TargetReporter({
      header: () => ({
        hostId: settings.hostId,
        // Clones have the same id, and the report of the refused one must not replace that of the other.
        agentId: this.#hasTwin() ? `${agentIdOf(settings)}-${claimant?.runId}` : agentIdOf(settings),
        scrapeGroup: settings.scrapeGroup ?? "",
        scrapesAll: this.#membership?.refusal !== undefined,
      }),
      snapshot: () => this.#snapshot(),
      log,
    });
  }

  /** Scrapes each target at its interval until the signal fires. */
  async run(client: MonClient, signal: AbortSignal): Promise<void> {
    const { settings, log } = this.#deps;
    const onError = (err: unknown): void => log.warn({ err }, "cannot use the file of scraped hosts");
    const knownHosts =
      settings.dataDir === undefined
        ? undefined
        : new KnownHosts(join(settings.dataDir, "scraped-hosts.json"), onError);
    await knownHosts?.load();
    await this.#learnLabels(signal);
    this.#running = { client, signal, knownHosts };
    this.#applyPlan();
    this.#manager.start();
    await this.#reporter.run(client, this.#joinGroup(client, signal) ?? signal);
    await this.#manager.stop();
    await Promise.all([knownHosts?.flushed(), this.#naming.flushed()]);
  }

  /** Returns why the agent cannot replace another one of its group yet, or undefined if it can. */
  readinessProblem(): string | undefined {
    if (this.#running === undefined) return "the agent is starting";
    const manager = this.#manager;
    const isComplete = this.#plan.jobs.every(({ settings }) => manager.isComplete(settings.jobName));
    const membership = this.#membership;
    return this.#readiness.problem({
      discovery: manager.isPending || manager.isSyncing ? "pending" : isComplete ? "complete" : "failing",
      hasShare: membership === undefined || membership.decidedList?.listId === this.#share.list.listId,
    });
  }

  /** Discovers the targets, and scrapes each once. */
  async once(signal: AbortSignal): Promise<void> {
    const manager = this.#manager;
    manager.configure(this.#naming.applyTo(this.#plan));
    const deadlineMs = performance.now() + discoveryTimeoutMs;
    while (manager.isPending && performance.now() < deadlineMs && !signal.aborted) await wait(20, signal);
    if (manager.isPending)
      this.#deps.log.warn("service discovery has not finished, so targets may be missing");
    signal.addEventListener("abort", () => void manager.stop(), { once: true });
    if (!signal.aborted) await manager.scrapeOnce();
    await manager.stop();
  }

  /** Reads the configuration again. If it is invalid, the previous one stays, and the brokers' status says so. */
  reload(): void {
    const { settings, log } = this.#deps;
    this.#reporter.noteChange();
    try {
      this.#plan = loadPlan(settings, log);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      const message = "cannot reload the configuration; the previous one stays in force";
      this.#reloadProblems = [`${message}: ${error.message}`];
      log.error({ reason: error.message }, message);
      return;
    }
    this.#reloadProblems = [];
    if (this.#running?.signal.aborted === false) this.#applyPlan();
    void this.#deps.claimant?.askSoon();
    log.info({ jobs: this.#plan.jobs.length }, "configuration reloaded");
  }

  #applyPlan(): void {
    this.#configDigest = configDigestOf(this.#plan.jobs);
    this.#manager.configure(this.#naming.applyTo(this.#plan));
  }

  /** Reads the last decision about the labels. If there is none, it waits briefly for a broker that is about to make one. */
  async #learnLabels(signal: AbortSignal): Promise<void> {
    await this.#naming.load();
    const wasAdding = this.#naming.addsLabels;
    const hasLabels = Object.keys(this.#plan.externalLabels ?? {}).length > 0;
    for (const deadlineMs = performance.now() + labelsTimeoutMs; ; await wait(50, signal)) {
      if (this.#earlyAnswer !== undefined) this.#naming.follow(this.#earlyAnswer);
      if (!hasLabels || !this.#naming.isUndecided || signal.aborted || performance.now() > deadlineMs) break;
    }
    // This may be the group's last agent to be upgraded. The others then change their labels now, and scrape all targets meanwhile.
    if (this.#deps.settings.scrapeGroup !== undefined && this.#naming.addsLabels && !wasAdding)
      await wait(labelChangeMs / 2, signal);
  }

  #noteAnswer(answer: ClaimAnswer): void {
    if (this.#running === undefined) this.#earlyAnswer = answer;
    else if (!this.#running.signal.aborted && this.#naming.follow(answer)) {
      this.#deps.log.info(
        { addedLabels: answer.addedLabels },
        "the labels of the targets change, and their former series end",
      );
      this.#claims?.noteRenaming();
      this.#applyPlan();
    }
  }

  /** Whether another agent with this host id writes some of the targets. */
  #hasTwin(): boolean {
    return this.#manager.snapshot.active.some(({ target }) => this.#claims?.isHeldByTwin(target));
  }

  /** Takes part in the scrape group, if any, until the signal fires. The returned signal fires when the share is handed over. */
  #joinGroup(client: MonClient, signal: AbortSignal): AbortSignal | undefined {
    const { settings, log } = this.#deps;
    const { scrapeGroup: group, hostId } = settings;
    if (group === undefined) return undefined;
    const agentId = agentIdOf(settings);
    this.#membership = new Membership({
      share: this.#share,
      reachability: this.#reachability,
      clock: systemClock,
      identity: () => ({ group, hostId, agentId, configDigest: this.#configDigest }),
      send: (heartbeat, timeoutMs) => client.shareTargets(heartbeat, timeoutMs),
      onChange: () => {
        this.#reporter.noteChange();
        const { ids } = this.#share.list;
        const scraped = ids.filter((id) => this.#share.has(id)).length;
        log.info({ group, scraped, discovered: ids.length }, "the share of targets has changed");
        for (const problem of this.#groupProblems()) log.warn(problem);
      },
    });
    const left = new AbortController();
    void this.#membership.run(signal).then(() => left.abort());
    return left.signal;
  }

  #groupProblems(): string[] {
    const refusal = this.#membership?.refusal;
    return refusal === undefined
      ? []
      : [`all targets of the group are scraped here, because the broker does not divide them: ${refusal}`];
  }

  #snapshot(): TargetSnapshot {
    const { active, jobs, problems } = this.#manager.snapshot;
    return {
      active: active.filter(({ sharedId }) => sharedId === undefined || this.#share.has(sharedId)),
      jobs,
      problems: [...this.#reloadProblems, ...this.#groupProblems(), ...problems, ...this.#plan.unsupported],
    };
  }

  #noteSync(): void {
    this.#reporter.noteChange();
    this.#claims?.follow(this.#manager.snapshot.active);
    for (const problem of this.#manager.snapshot.problems)
      if (this.#limiter.allows(problem, performance.now())) this.#deps.log.warn(redactedText(problem));
    if (this.#running !== undefined) this.#endFormerHosts(this.#running);
  }

  /** Brokers learn from a stale `up` that a host is no longer a target. */
  #endFormerHosts({ knownHosts }: Running): void {
    const targets = this.#manager.snapshot.active.map(({ target }) => ({
      hostId: target.hostId,
      jobName: target.jobName,
      labels: storedLabels(target),
    }));
    for (const { hostId, labels } of knownHosts?.update(targets, (job) => this.#manager.isComplete(job)) ??
      []) {
      const samples = [{ name: "up", kind: "gauge", labels, value: Number.NaN, stale: true } as const];
      const nowMs = Date.now();
      this.#deps.output.report(
        new ScrapeReport(hostId, nowMs, reportBytes({ hostId, samples, scraped: true }, nowMs)),
      );
    }
  }

  #noteResult(
    target: Target,
    { failure, discarded }: ScrapeResult,
    previous: ScrapeResult | undefined,
  ): void {
    if (previous === undefined || previous.failure !== failure) this.#reporter.noteChange();
    if (failure !== undefined) this.#warn(target, { reason: redactedText(failure) }, "cannot scrape");
    if (discarded > 0)
      this.#warn(
        target,
        { samples: discarded },
        "discarded samples that are duplicates, out of order, or have an implausible timestamp",
      );
  }

  #warn({ url, jobName: job }: Target, fields: object, message: string): void {
    if (this.#limiter.allows(`${message} ${job} ${url}`, performance.now()))
      this.#deps.log.warn({ job, url: redactedUrl(url), ...fields }, message);
  }
}

/** Derives an id from the flags, so that a restarted agent replaces its earlier report, and two agents of one host do not. */
function agentIdOf({ prometheusConfigFile, scrapeConfigFile, scrape }: Settings): string {
  const file = prometheusConfigFile ?? scrapeConfigFile;
  return hash("sha256", JSON.stringify([file && resolve(file), scrape.map(redactedUrl)])).slice(0, 12);
}
