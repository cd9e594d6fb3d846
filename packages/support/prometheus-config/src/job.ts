import {
  hostIdFromAddress,
  InvalidInputError,
  isLocalAddress,
  parseDuration,
  withLocalHost,
} from "@mon/base/internal";
import { type LabelSet, relabel } from "./relabel.ts";
import { type JobSettings, type Target, targetOf } from "./target.ts";
import { baseUrlOf, discoveredLabels, type TargetOrigins } from "./target-origins.ts";

/** What a job contributes to each of its targets. */
export interface Job extends TargetOrigins {
  /** The host of the agent. Targets on its machine belong to it. */
  readonly ownHostId: string;
  /** Whether `instance` and the host are chosen as for `--scrape`, and not as Prometheus and remote write choose them. */
  readonly usesAgentNames: boolean;
  /** Whether the agent's host replaces a local address in `instance`. */
  readonly renamesLocalhost?: boolean;
  /** The values of `target_limit` and `keep_dropped_targets`; 0 means no limit. */
  readonly targetsMax: number;
  readonly droppedMax: number;
  readonly settings: JobSettings;
  /** The labels that a target has before relabeling, unless its group sets them: `job`, `__scheme__`, `__metrics_path__` and so on. */
  readonly defaultLabels: LabelSet;
  readonly params: ReadonlyMap<string, readonly string[]>;
}

/** The range of `scrape_interval`. The maximum is just below that of Node's timers. */
const intervalMsMin = 100;
const intervalMsMax = 24 * 86_400_000;

/**
 * Builds a target from its discovered labels, as Prometheus's `PopulateLabels` does. It changes `labels` in place.
 *
 * @returns undefined if relabeling drops the target
 * @throws {RangeError} if the labels after relabeling do not describe a valid target
 */
export function jobTarget(labels: LabelSet, job: Job): Target | undefined {
  if (!relabel(labels, job.targetRules)) return undefined;
  const intervalMs = durationOf(labels, "__scrape_interval__");
  const timeoutMs = durationOf(labels, "__scrape_timeout__");
  if (intervalMs < intervalMsMin || intervalMs > intervalMsMax)
    throw new InvalidInputError(
      `expected a scrape_interval from 100ms to 24d, got ${labels.get("__scrape_interval__")}`,
    );
  if (timeoutMs > intervalMs)
    throw new InvalidInputError("its scrape_timeout is greater than its scrape_interval");
  const url = urlOf(labels, job.params);
  if (!job.usesAgentNames && !labels.has("instance")) labels.set("instance", labels.get("__address__")!);
  const instance = labels.get("instance") ?? "";
  const isRenamed = job.renamesLocalhost === true && isLocalAddress(instance);
  if (isRenamed) labels.set("instance", withLocalHost(instance, job.ownHostId));
  const target = targetOf(url, {
    ...job.settings,
    ...(isRenamed && { renamedFrom: instance }),
    ownHostId: job.ownHostId,
    hostName: labels.get("__address__")!.replace(/:\d*$/, ""),
    labels: Object.fromEntries([...labels].filter(([name]) => !name.startsWith("__"))),
    intervalMs,
    timeoutMs,
  });
  return job.usesAgentNames ? target : { ...target, hostId: hostIdOf(labels, job.ownHostId) };
}

/** Returns the targets of a job's `static_configs`. @throws {RangeError} if one is invalid */
export function staticTargets(job: Job): Target[] {
  return job.staticGroups.flatMap((group) =>
    group.targets.flatMap(
      (target) => jobTarget(discoveredLabels(target, group, job.defaultLabels), job) ?? [],
    ),
  );
}

/** As in remote write and imports, the labels name the host. The address may be that of a proxy, such as Kubernetes's API server. */
function hostIdOf(labels: LabelSet, ownHostId: string): string {
  const name = labels.get("host_name") ?? labels.get("host_id") ?? labels.get("instance")!;
  const isLocal = /^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/i.test(name);
  return isLocal ? ownHostId : hostIdFromAddress(name) || ownHostId;
}

function durationOf(labels: LabelSet, name: string): number {
  const ms = parseDuration(labels.get(name) ?? "");
  if (ms) return ms;
  throw new InvalidInputError(
    `expected ${name} to be a duration such as 15s, got ${labels.get(name) ?? "nothing"}`,
  );
}

function urlOf(labels: LabelSet, params: Job["params"]): URL {
  const url = baseUrlOf(labels);
  const [path = "", ...query] = (labels.get("__metrics_path__") ?? "").split("?");
  url.pathname = path;
  url.search = query.join("?");
  const values = new Map(params);
  for (const [label, value] of labels) {
    if (!label.startsWith("__param_")) continue;
    const name = label.slice("__param_".length);
    values.set(name, [value, ...(params.get(name)?.slice(1) ?? [])]);
  }
  for (const name of [...values.keys()].sort())
    for (const value of values.get(name)!) url.searchParams.append(name, value);
  return url;
}
