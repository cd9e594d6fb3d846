import { monotonicNow, type Timer } from "@mon/base/internal";
import {
  distinctTargets,
  type Job,
  labelsKey,
  SourceSet,
  type SourceSetDeps,
  type Target,
} from "@mon/prometheus-config";
import { sharedIdOf, withoutSite } from "./group/identity.ts";
import type { Reachability } from "./group/reachability.ts";
import type { Share } from "./group/share.ts";
import { SharedLoop } from "./group/shared-loop.ts";
import { type ActiveTarget, type Discovered, JobTargets } from "./job-targets.ts";
import { type Loop, ScrapeLoop, type ScrapeLoopDeps, type TargetStatus } from "./scrape-loop.ts";
import { TargetScraper } from "./target-scraper.ts";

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
  /** Set if the agent is in a scrape group. */
  readonly group?:
    | { readonly share: Share; readonly reachability: Reachability; readonly ownHostId: string }
    | undefined;
}

/** The current targets. */
export interface TargetSnapshot {
  readonly active: readonly (TargetStatus & { readonly target: ActiveTarget })[];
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
  #loops = new Map<string, Loop[]>();
  /** The loops of removed targets that have not ended their series yet. */
  readonly #ending = new Set<Loop>();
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

  /** Whether a change of the sources has not been applied yet. */
  get isSyncing(): boolean {
    return this.#syncTimer !== undefined;
  }

  /** Returns whether all sources of a job have reported their targets. */
  isComplete(jobName: string): boolean {
    return this.#sources.isComplete(jobName);
  }

  /** Returns the target with an id of the scrape group, unless it has been removed. */
  sharedTarget(sharedId: string): Target | undefined {
    return this.#loops.get(withoutSite(sharedId))?.[0]?.target;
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
      ...[...this.#ending, ...this.#allLoops()].map((loop) => loop.stop("shutdown")),
    ]);
  }

  #allLoops(): Loop[] {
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
    // Names that the agent has chosen may be equal, as for localhost and 127.0.0.1.
    const namedHere = (isWanted: boolean): Target[] =>
      jobs.flatMap(({ job, active }) =>
        active.filter(({ renamedFrom }) => (job.usesAgentNames || renamedFrom !== undefined) === isWanted),
      );
    this.#follow([...distinctTargets([...this.#named, ...namedHere(true)]), ...namedHere(false)]);
    this.#deps.onSync();
  }

  #follow(targets: readonly Target[]): void {
    const removed = new Set(this.#allLoops());
    const added: Loop[] = [];
    const loops = new Map<string, Loop[]>();
    const keyOf = (target: Target): string => {
      const sharedId = this.#sharedIdOf(target);
      return sharedId === undefined ? `${target.hostId} ${labelsKey(target)}` : withoutSite(sharedId);
    };
    for (const [key, same] of Map.groupBy(targets, keyOf)) {
      // Targets with the same labels can have different series, so each keeps the loop of its URL.
      const byUrl = Map.groupBy(this.#loops.get(key) ?? [], ({ target }) => target.url);
      const kept = same.map(({ url }) => byUrl.get(url)?.shift());
      const spare = [...byUrl.values()].flat();
      const loopOf = (target: Target, i: number): Loop => {
        const loop = kept[i] ?? spare.shift() ?? this.#createLoop(target);
        if (removed.delete(loop)) loop.update(target, this.#sharedIdOf(target));
        else added.push(loop);
        return loop;
      };
      loops.set(key, same.map(loopOf));
    }
    this.#loops = loops;
    for (const loop of removed) {
      this.#ending.add(loop);
      void loop.stop("removed").then(() => this.#ending.delete(loop));
    }
    this.#deps.group?.share.discover(this.#allLoops().flatMap(({ sharedId }) => sharedId ?? []));
    if (this.#isScheduling) this.#schedule(added);
  }

  #sharedIdOf(target: Target): string | undefined {
    return this.#deps.group && sharedIdOf(target, this.#deps.group.ownHostId);
  }

  #createLoop(target: Target): Loop {
    const { group, output } = this.#deps;
    const sharedId = this.#sharedIdOf(target);
    if (group === undefined || sharedId === undefined) return new ScrapeLoop(target, this.#deps);
    return new SharedLoop<TargetScraper>(sharedId, target, {
      ...this.#deps,
      share: group.share,
      reachability: group.reachability,
      createScraper: (current, previous) => new TargetScraper(current, output, previous),
    });
  }

  #schedule(loops: readonly Loop[]): void {
    const nowMs = monotonicNow(this.#deps.clock);
    for (const [i, loop] of loops.entries()) {
      const offsetMs = i * Math.min(spacingMsMax, loop.target.intervalMs / loops.length);
      loop.schedule(nowMs + offsetMs - (offsetMs % slotMs));
    }
  }
}
