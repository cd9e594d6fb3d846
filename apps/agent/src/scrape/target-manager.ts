import { monotonicNow, type Timer } from "@mon/base";
import {
  distinctTargets,
  type Job,
  labelsKey,
  SourceSet,
  type SourceSetDeps,
  type Target,
} from "@mon/prometheus-config";
import { type ActiveTarget, type Discovered, JobTargets } from "./job-targets.ts";
import { ScrapeLoop, type ScrapeLoopDeps } from "./scrape-loop.ts";
import type { ScrapeResult } from "./target-scraper.ts";

/** What an agent scrapes. */
export interface ScrapePlan {
  /** The targets of `--scrape`. */
  readonly named: readonly Target[];
  readonly jobs: readonly Job[];
}

/** The dependencies of a {@link TargetManager}. */
export interface TargetManagerDeps extends ScrapeLoopDeps, Pick<SourceSetDeps, "createSource"> {
  /** Called when the targets or the problems may have changed. */
  readonly onSync: () => void;
}

/** The current targets. */
export interface TargetSnapshot {
  readonly active: readonly { readonly target: ActiveTarget; readonly last: ScrapeResult | undefined }[];
  readonly jobs: readonly { readonly job: Job; readonly dropped: readonly Discovered[] }[];
  readonly problems: readonly string[];
}

/** Changes of sources within this time are applied together. */
const syncDelayMs = 500;
/** New targets are spread over their interval, but at most this far apart, so that a few targets have data at once. */
const spacingMsMax = 50;
/** Scrapes start together in slots of this length. The agent then wakes up less often, and their reports share a batch. */
const slotMs = 250;

/** Keeps one scrape loop running for each target, while discovery and reloads change the targets. */
export class TargetManager {
  readonly #deps: TargetManagerDeps;
  readonly #sources: SourceSet;
  #named: readonly Target[] = [];
  #jobs: readonly JobTargets[] = [];
  /** The loops by the labels of their targets, so that a loop continues when only the URL or the settings change. */
  #loops = new Map<string, ScrapeLoop[]>();
  readonly #ending = new Set<Promise<void>>();
  #resolved: Omit<TargetSnapshot, "active"> = { jobs: [], problems: [] };
  #syncTimer: Timer | undefined;
  #isScheduling = false;

  constructor(deps: TargetManagerDeps) {
    this.#deps = deps;
    this.#sources = new SourceSet({
      ...deps,
      onChange: () => {
        this.#syncTimer ??= deps.clock.setTimeout(() => this.#sync(), syncDelayMs);
      },
    });
  }

  get snapshot(): TargetSnapshot {
    return { ...this.#resolved, active: this.#allLoops() };
  }

  /** Whether the first result of some source is still missing. */
  get isPending(): boolean {
    return this.#sources.isPending;
  }

  /** Returns whether all sources of a job have reported their targets. */
  isComplete(jobName: string): boolean {
    return this.#sources.isComplete(jobName);
  }

  /** Applies a plan, and starts its sources. */
  configure({ named, jobs }: ScrapePlan): void {
    this.#named = named;
    this.#jobs = jobs.map((job) => new JobTargets(job));
    this.#sources.configure(new Map(jobs.map((job) => [job.settings.jobName, job])));
    this.#sync();
  }

  /** Begins to scrape each target at its interval. */
  start(): void {
    this.#isScheduling = true;
    this.#schedule(this.#allLoops());
  }

  /** Scrapes each current target once. Use it instead of {@link start}. */
  async scrapeOnce(): Promise<void> {
    this.#sync();
    await Promise.all(this.#allLoops().map((loop) => loop.scrape()));
  }

  /** Stops all sources and scrapes. The series stay open, so that they continue after a restart. */
  async stop(): Promise<void> {
    this.#syncTimer?.cancel();
    await Promise.all([
      this.#sources.stop(),
      ...this.#ending,
      ...this.#allLoops().map((loop) => loop.stop("shutdown")),
    ]);
  }

  #allLoops(): ScrapeLoop[] {
    return [...this.#loops.values()].flat();
  }

  #sync(): void {
    this.#syncTimer?.cancel();
    this.#syncTimer = undefined;
    const jobs = this.#jobs.map((targets) => ({
      job: targets.job,
      ...targets.resolve(this.#sources.groupsOf(targets.job.settings.jobName)),
    }));
    const problems = jobs.flatMap(({ job: { settings }, problems: own }) =>
      [...this.#sources.problemsOf(settings.jobName), ...own].map(
        (problem) => `job ${settings.jobName}: ${problem}`,
      ),
    );
    this.#resolved = { jobs, problems };
    this.#follow([
      ...distinctTargets([
        ...this.#named,
        ...jobs.flatMap(({ job, active }) => (job.usesAgentNames ? active : [])),
      ]),
      ...jobs.flatMap(({ job, active }) => (job.usesAgentNames ? [] : active)),
    ]);
    this.#deps.onSync();
  }

  #follow(targets: readonly Target[]): void {
    const removed = new Set(this.#allLoops());
    const added: ScrapeLoop[] = [];
    const loops = new Map<string, ScrapeLoop[]>();
    for (const [key, same] of Map.groupBy(targets, (target) => `${target.hostId} ${labelsKey(target)}`)) {
      // Targets with the same labels can have different series, so each keeps the loop of its URL.
      const byUrl = Map.groupBy(this.#loops.get(key) ?? [], ({ target }) => target.url);
      const kept = same.map(({ url }) => byUrl.get(url)?.shift());
      const spare = [...byUrl.values()].flat();
      const loopOf = (target: Target, i: number): ScrapeLoop => {
        const loop = kept[i] ?? spare.shift() ?? new ScrapeLoop(target, this.#deps);
        if (removed.delete(loop)) loop.update(target);
        else added.push(loop);
        return loop;
      };
      loops.set(key, same.map(loopOf));
    }
    this.#loops = loops;
    for (const loop of removed) {
      const ending = loop.stop("removed").finally(() => this.#ending.delete(ending));
      this.#ending.add(ending);
    }
    if (this.#isScheduling) this.#schedule(added);
  }

  #schedule(loops: readonly ScrapeLoop[]): void {
    const nowMs = monotonicNow(this.#deps.clock);
    for (const [i, loop] of loops.entries()) {
      const offsetMs = i * Math.min(spacingMsMax, loop.target.intervalMs / loops.length);
      loop.schedule(nowMs + offsetMs - (offsetMs % slotMs));
    }
  }
}
