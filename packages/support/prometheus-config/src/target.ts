import { unescape as decodePercent } from "node:querystring";
import { hostIdFromAddress, InvalidInputError } from "@mon/base/internal";
import type { HttpClientConfig } from "@mon/config-file/internal";
import { redactedUrl } from "@mon/http-client/internal";
import { acceptHeader, type ScrapeProtocol } from "./protocols.ts";
import { type RelabelRule, sortedLabels } from "./relabel.ts";

/** The limits beyond which a scrape fails, by their names in the configuration. 0 means that a limit is not set. */
export type ScrapeLimits = Readonly<
  Record<
    | "sample_limit"
    | "body_size_limit"
    | "label_limit"
    | "label_name_length_limit"
    | "label_value_length_limit",
    number
  >
>;

/** The settings that all targets of a job share. */
export interface JobSettings {
  readonly jobName: string;
  readonly http: HttpClientConfig;
  readonly acceptsGzip: boolean;
  /** Whether an exporter's label wins over a target label of the same name. Otherwise it is renamed to `exported_…`. */
  readonly honorsLabels: boolean;
  /** Whether a sample keeps the timestamp that the exporter gives it. */
  readonly honorsTimestamps: boolean;
  /** Whether series with their own timestamps get stale markers, too. */
  readonly tracksTimestampsStaleness: boolean;
  /** The `Accept` header. */
  readonly accept: string;
  readonly fallbackProtocol: ScrapeProtocol;
  readonly limits: ScrapeLimits;
  /** The job's `metric_relabel_configs`. */
  readonly rules: readonly RelabelRule[];
  /** Labels that each series gets last, unless it has its own of that name, as in Prometheus's remote write. */
  readonly externalLabels?: Readonly<Record<string, string>>;
}

/** An exporter to scrape. */
export interface Target extends JobSettings {
  /** Has no user name or password; those are in `http`. */
  readonly url: URL;
  readonly hostId: string;
  /** The labels that all of its series get: `job`, `instance`, and more. */
  readonly labels: Readonly<Record<string, string>>;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  /** If set, each scrape fails with this message, and no request is sent. */
  readonly refusal?: string;
  /** The local address in `instance` that the agent's host has replaced, if any. The target is then a different one on each machine. */
  readonly renamedFrom?: string;
}

/** The options of {@link targetOf}. Omitted settings get the defaults of a `--scrape` target. */
export interface TargetOptions extends Partial<Omit<Target, "url" | "hostId">> {
  readonly ownHostId: string;
  readonly intervalMs: number;
  /** The host name as the operator spelled it; a URL has it in lower case. */
  readonly hostName?: string;
}

/** Prometheus's default `scrape_timeout`. */
export const defaultTimeoutMs = 10_000;

const defaultJob: JobSettings = {
  jobName: "mon-agent",
  honorsLabels: false,
  honorsTimestamps: true,
  tracksTimestampsStaleness: false,
  accept: acceptHeader(),
  fallbackProtocol: "PrometheusText0.0.4",
  limits: {
    sample_limit: 0,
    body_size_limit: 0,
    label_limit: 0,
    label_name_length_limit: 0,
    label_value_length_limit: 0,
  },
  rules: [],
  http: {},
  acceptsGzip: true,
};

const loopback = /^(localhost|127\.[\d.]+|\[::1\])$/;

/**
 * Creates the target for a URL. A target on this machine belongs to the agent's host, and its `instance` names that host, because
 * the agents of all machines scrape 127.0.0.1.
 */
export function targetOf(
  url: URL,
  { ownHostId, hostName = url.hostname, labels = { job: defaultJob.jobName }, ...settings }: TargetOptions,
): Target {
  const port = url.port || (url.protocol === "https:" ? "443" : "80");
  const isLocal = loopback.test(url.hostname);
  const username = { text: decodePercent(url.username) };
  const password = { text: decodePercent(url.password) };
  return {
    ...defaultJob,
    ...((url.username !== "" || url.password !== "") && { http: { authorization: { username, password } } }),
    timeoutMs: Math.min(defaultTimeoutMs, settings.intervalMs),
    ...settings,
    url: new URL(`${url.origin}${url.pathname}${url.search}`),
    hostId: isLocal ? ownHostId : hostIdFromAddress(url.hostname) || "host",
    labels: { instance: `${isLocal ? ownHostId : hostName}:${port}`, ...labels },
  };
}

/**
 * Makes sure that each target has its own series. A target that a job lists twice is scraped once. Targets that would have the same
 * labels, such as two paths on one port, get the label `scrape_url`.
 */
export function distinctTargets(targets: readonly Target[]): Target[] {
  const unique = new Map(
    targets.map((target) => [`${target.jobName} ${target.url} ${labelsKey(target)}`, target]),
  );
  const groups = Map.groupBy(unique.values(), labelsKey);
  return [...unique.values()].map((target) =>
    groups.get(labelsKey(target))!.length === 1
      ? target
      : { ...target, labels: { ...target.labels, scrape_url: redactedUrl(target.url) } },
  );
}

/** @throws {RangeError} if {@link distinctTargets} cannot tell two targets apart */
export function assertDistinct(targets: readonly Target[]): void {
  for (const [first, second] of Map.groupBy(distinctTargets(targets), labelsKey).values()) {
    if (second === undefined) continue;
    throw new InvalidInputError(
      `two targets at ${redactedUrl(first!.url)} have the same labels and would write the same series: give each its own job or labels in --scrape-config`,
    );
  }
}

/** Returns a string that is equal for targets that write the same series. */
export function labelsKey({ labels }: Pick<Target, "labels">): string {
  return JSON.stringify(sortedLabels(Object.entries(labels)));
}
