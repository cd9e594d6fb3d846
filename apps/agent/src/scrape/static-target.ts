import { parseDuration } from "@mon/base";
import { type LabelSet, type RelabelRule, relabel } from "./relabel.ts";
import { type JobSettings, type Target, targetOf } from "./target.ts";

/** What a job contributes to each of its targets. */
export interface Job {
  readonly ownHostId: string;
  readonly settings: JobSettings;
  /** The labels that a target has before relabeling, unless its group sets them: `job`, `__scheme__`, `__metrics_path__` and so on. */
  readonly defaultLabels: LabelSet;
  readonly params: ReadonlyMap<string, readonly string[]>;
  /** The job's `relabel_configs`. */
  readonly targetRules: readonly RelabelRule[];
}

/** The range of `scrape_interval`. The maximum is just below that of Node's timers. */
const intervalMsMin = 100;
const intervalMsMax = 24 * 86_400_000;

/**
 * Builds a target from an address of `static_configs` and the labels of its group, as Prometheus's `PopulateLabels` does.
 *
 * @returns undefined if relabeling drops the target
 * @throws {RangeError} if the labels after relabeling do not describe a valid target
 */
export function staticTarget(address: string, groupLabels: LabelSet, job: Job): Target | undefined {
  const labels: LabelSet = new Map([...job.defaultLabels, ...groupLabels, ["__address__", address]]);
  if (!relabel(labels, job.targetRules)) return undefined;
  const intervalMs = durationOf(labels, "__scrape_interval__");
  const timeoutMs = durationOf(labels, "__scrape_timeout__");
  if (intervalMs < intervalMsMin || intervalMs > intervalMsMax)
    throw new RangeError(
      `expected a scrape_interval from 100ms to 24d, got ${labels.get("__scrape_interval__")}`,
    );
  if (timeoutMs > intervalMs) throw new RangeError("its scrape_timeout is greater than its scrape_interval");
  return targetOf(urlOf(labels, job.params), {
    ...job.settings,
    ownHostId: job.ownHostId,
    hostName: labels.get("__address__")!.replace(/:\d*$/, ""),
    labels: Object.fromEntries([...labels].filter(([name]) => !name.startsWith("__"))),
    intervalMs,
    timeoutMs,
  });
}

function durationOf(labels: LabelSet, name: string): number {
  const ms = parseDuration(labels.get(name) ?? "");
  if (ms) return ms;
  throw new RangeError(`expected ${name} to be a duration such as 15s, got ${labels.get(name) ?? "nothing"}`);
}

function urlOf(labels: LabelSet, params: Job["params"]): URL {
  const scheme = labels.get("__scheme__") ?? "nothing";
  if (!/^https?$/i.test(scheme)) throw new RangeError(`expected the scheme http or https, got ${scheme}`);
  const address = labels.get("__address__") ?? "";
  if (address.includes("@"))
    throw new RangeError("expected host:port without credentials; put those in basic_auth");
  if (address.includes("/"))
    throw new RangeError(
      `expected host:port, got ${address}; put the other parts of a URL in scheme and metrics_path`,
    );
  const url = /[\s?#\\]/.test(address) ? null : URL.parse(`${scheme}://${address}`);
  if (url === null) throw new RangeError(`expected host:port, got ${address || "nothing"}`);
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
