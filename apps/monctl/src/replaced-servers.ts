import type { Rule } from "@mon/alerts";
import { type Job, staticTargets } from "@mon/prometheus-config";
import { type Expression, type LabelMatcher, parse } from "@mon/promql";
import { operandsOf } from "@mon/promql/internal";

/** A server that is stopped after the move to mon. Its metrics, and usually its job, have this name. */
export type Server = "prometheus" | "alertmanager";

/** The servers that mon replaces, each with the jobs that scrape it. */
export type ReplacedServers = ReadonlyMap<Server, readonly string[]>;

/** A metric of a replaced server on which a rule depends. */
interface LostInput {
  readonly server: Server;
  readonly metric: string;
  /** The recording rule through which it is read, if any. */
  readonly recording?: string;
}

const titles = { prometheus: "Prometheus", alertmanager: "Alertmanager" } as const;
const ports = { prometheus: "9090", alertmanager: "9093" } as const;

/** What reports the same problem in mon, by metric name. The first match applies. */
const equivalents: readonly (readonly [RegExp, string])[] = [
  [/^alertmanager_config_/, "the finding alert_routing of monctl status"],
  [/_config_last_reload_/, "the findings config_unusable, rule_file and hosts_scraping of monctl status"],
  [/_notification/, "the finding alert_delivery of monctl status, and the starter rule MonWatchdog"],
  [/^alertmanager_cluster_/, "the starter rules MonBrokerDown and MonClusterSplit"],
  [/_rule_group_|_rule_evaluation_duration/, "the starter rule MonRuleGroupLate"],
  [/_rule_/, "the starter rule MonRuleFailing"],
  [/_sd_|_target_(sync|scrape_pool)/, "the finding hosts_scraping of monctl status"],
  [/_target_scrapes_exceeded_/, "the starter rule TargetDown"],
  [/_target_scrapes_sample_/, "the starter rule MonSamplesRejected"],
  [/_tsdb_head_samples_appended/, "the starter rule MonThroughputFallen"],
  [/_tsdb_head_series/, "the finding hosts_series_limit of monctl status"],
  [/_tsdb_/, "the starter rules MonStoreUnavailable, MonStoreDamaged and MonDiskFull"],
  [/_engine_/, "the starter rule MonQueriesFailing"],
  [/^(process|go)_.*mem/, "the starter rule MonMemoryFull"],
  [/^process_cpu_/, "the starter rule MonCpuBusy"],
  [
    /^up$|^process_start_|_build_info$|_ready$/,
    "the starter rules MonBrokerDown, MonNotReady and MonWatchdog",
  ],
];

/** Finds the jobs that scrape the servers by their names, or by the default port on the local machine. */
export function replacedServers(servers: readonly Server[], jobs: readonly Job[]): ReplacedServers {
  const jobsOf = (server: Server): string[] =>
    jobs.flatMap((job) => {
      const name = job.defaultLabels.get("job") ?? "";
      const urls = staticTargets(job).map(({ url }) => url);
      const local = [`localhost:${ports[server]}`, `127.0.0.1:${ports[server]}`];
      const isLocal = urls.length > 0 && urls.every(({ host }) => local.includes(host));
      return isLocal || isNamedAfter(server, name) ? [name] : [];
    });
  return new Map(servers.map((server) => [server, jobsOf(server)]));
}

/** Returns a warning for each job whose targets will be down. */
export function jobWarnings(replaced: ReplacedServers): string[] {
  return [...replaced].flatMap(([server, jobs]) =>
    jobs.map(
      (job) =>
        `the job ${job} appears to scrape ${titles[server]}; remove it when you stop that server, or its targets stay down`,
    ),
  );
}

/** Returns a warning for each rule that reads the series of a replaced server, directly or through recording rules. */
export function ruleWarnings(rules: readonly Rule[], replaced: ReplacedServers): Map<Rule, string> {
  const selectors = new Map(rules.map((rule) => [rule, selectorsOf(parse(rule.query))]));
  const inputs = new Map<Rule, LostInput>();
  for (const [rule, own] of selectors) {
    const input = lostInputOf(own, replaced);
    if (input !== undefined) inputs.set(rule, input);
  }
  // The loop also visits the entries that it adds, so it follows chains of any length.
  for (const [{ name }, input] of inputs) {
    const writers = rules.filter((rule) => rule.kind === "recording" && rule.name === name);
    if (writers.length === 0 || !writers.every((rule) => inputs.has(rule))) continue;
    for (const [rule, own] of selectors)
      if (!inputs.has(rule) && own.some((matchers) => metricOf(matchers) === name))
        inputs.set(rule, { ...input, recording: name });
  }
  return new Map(Array.from(inputs, ([rule, input]) => [rule, ruleWarning(rule, input)]));
}

function lostInputOf(
  selectors: readonly (readonly LabelMatcher[])[],
  replaced: ReplacedServers,
): LostInput | undefined {
  for (const matchers of selectors) {
    const metric = metricOf(matchers) ?? "the series";
    for (const [server, jobs] of replaced) {
      // A name with a colon belongs to a recording rule.
      const isOwnMetric = metric.startsWith(`${server}_`) && !metric.includes(":");
      if (isOwnMetric || matchers.some((matcher) => selectsJob(matcher, server, jobs)))
        return { server, metric };
    }
  }
  return undefined;
}

function ruleWarning({ kind, name }: Rule, { server, metric, recording }: LostInput): string {
  const path = recording === undefined ? "" : ` through ${recording}`;
  const effect = kind === "recording" ? "records no useful value" : "fires never or forever";
  const equivalent = equivalents.find(([pattern]) => pattern.test(metric))?.[1];
  const advice = equivalent === undefined ? "mon has no equivalent" : `mon has ${equivalent}`;
  return `${name} reads ${metric} of ${titles[server]}${path}, so it ${effect} once that server is stopped; ${advice}`;
}

function metricOf(matchers: readonly LabelMatcher[]): string | undefined {
  return matchers.find((matcher) => selects(matcher, "__name__"))?.value;
}

function selectsJob(matcher: LabelMatcher, server: Server, jobs: readonly string[]): boolean {
  if (!selects(matcher, "job")) return false;
  // A pattern such as `.+` also matches these jobs, but counts only if it names one.
  const names = matcher.value.replace(/\.[*+]|[()^$]/g, "").split("|");
  return names.some((name) => jobs.includes(name) || isNamedAfter(server, name));
}

function selects({ label, type }: LabelMatcher, wanted: string): boolean {
  return label === wanted && type.startsWith("=");
}

/** Matches `prometheus-k8s` and `stack-alertmanager`, but not `prometheus-node-exporter`. */
function isNamedAfter(server: Server, job: string): boolean {
  return new RegExp(`(^|[-_/])${server}([-_](k8s|main|self|server))?$`, "i").test(job);
}

function selectorsOf(expression: Expression): (readonly LabelMatcher[])[] {
  if (expression.kind === "vectorSelector") return [expression.matchers];
  if (expression.kind === "matrixSelector") return [expression.selector.matchers];
  return operandsOf(expression).flatMap(selectorsOf);
}
