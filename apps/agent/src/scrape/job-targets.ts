import type { TargetGroup } from "@mon/hostmgr/targets";
import {
  discoveredLabels,
  type Job,
  jobTarget,
  type LabelSet,
  labelsKey,
  type Target,
} from "@mon/prometheus-config";

/** Returns a target's labels before relabeling. They are computed on demand, because few are ever shown. */
export type Discovered = () => LabelSet;

/** A target that is scraped. Those of `--scrape` have no discovered labels. */
export type ActiveTarget = Target & { readonly discovered?: Discovered };

/** The targets of a job or of one of its groups, after relabeling. */
export interface Resolved {
  readonly active: ActiveTarget[];
  readonly dropped: Discovered[];
  readonly problems: string[];
}

/** Applies to a job without `target_limit`, so that a faulty source cannot exhaust the agent's memory and sockets. */
const defaultTargetsMax = 50_000;

/** Relabels the targets of one job. A group that has not changed is not relabeled again. */
export class JobTargets {
  readonly job: Job;
  readonly #byGroup = new WeakMap<TargetGroup, Resolved>();

  constructor(job: Job) {
    this.job = job;
  }

  /** Returns the job's static and discovered targets. One that is listed twice is scraped once. */
  resolve(discoveredGroups: readonly TargetGroup[]): Resolved {
    const { staticGroups, targetsMax } = this.job;
    const groups = [...staticGroups, ...discoveredGroups].map(
      (group) => this.#byGroup.get(group) ?? this.#relabel(group),
    );
    const invalid = groups.flatMap(({ problems }) => problems);
    const problems =
      invalid.length === 0 ? [] : [`invalid targets are skipped (${invalid.length}): ${invalid[0]}`];
    const dropped = groups.flatMap((group) => group.dropped);
    const unique = Map.groupBy(
      groups.flatMap((group) => group.active),
      (target) => `${target.url} ${labelsKey(target)}`,
    );
    const active = Array.from(unique.values(), ([first]) => first!).slice(
      0,
      Math.max(targetsMax, defaultTargetsMax),
    );
    if (active.length < unique.size)
      problems.push(`only ${active.length} of ${unique.size} targets are scraped; raise target_limit`);
    if (targetsMax === 0 || unique.size <= targetsMax) return { active, dropped, problems };
    const refusal = `the job has ${unique.size} targets, more than target_limit, ${targetsMax}`;
    return {
      active: active.map((target) => ({ ...target, refusal })),
      dropped,
      problems: [...problems, refusal],
    };
  }

  #relabel(group: TargetGroup): Resolved {
    const resolved: Resolved = { active: [], dropped: [], problems: [] };
    for (const labels of group.targets) {
      const discovered: Discovered = () => discoveredLabels(labels, group, this.job.defaultLabels);
      try {
        const target = jobTarget(discovered(), this.job);
        if (target === undefined) resolved.dropped.push(discovered);
        else resolved.active.push({ ...target, discovered });
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        resolved.problems.push(error.message);
      }
    }
    this.#byGroup.set(group, resolved);
    return resolved;
  }
}
