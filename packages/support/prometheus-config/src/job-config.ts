import { formatDuration } from "@mon/base/internal";
import { type ConfigSection, readHttpClientConfig } from "@mon/config-file/internal";
import { type Job, jobTarget } from "./job.ts";
import { acceptHeader, escapingSchemes, type ScrapeProtocol, scrapeProtocols } from "./protocols.ts";
import { type LabelSet, setLabel } from "./relabel.ts";
import { readRelabelRule } from "./relabel-config.ts";
import { defaultTimeoutMs, type ScrapeLimits } from "./target.ts";
import { checkStaticTargets, describeOrigins, readTargetOrigins } from "./target-origins.ts";

/** How jobs are read. */
export interface JobOptions {
  /** The host of the agent that scrapes. Default: localhost. */
  readonly ownHostId?: string;
  /**
   * Reads the file as `--scrape-config` does: only its jobs apply, `intervalMs` is their default interval, and their targets are named
   * as those of `--scrape`.
   */
  readonly scrapeOnly?: { readonly intervalMs: number } | undefined;
}

/** The settings that a job inherits from `global`. */
interface Inherited {
  readonly intervalMs: number | undefined;
  readonly timeoutMs: number | undefined;
  readonly protocols: readonly ScrapeProtocol[] | undefined;
  readonly escaping: (typeof escapingSchemes)[number] | undefined;
  readonly limits: ScrapeLimits;
  readonly targetsMax: number;
  readonly droppedMax: number;
}

/** Prometheus's default `scrape_interval`. */
const defaultIntervalMs = 60_000;

/**
 * Reads the scrape settings of `global`, and returns a function that reads the `scrape_configs` of a file. Both throw a RangeError that
 * names the invalid field.
 *
 * @see https://prometheus.io/docs/prometheus/latest/configuration/configuration/#scrape_config
 */
export function createJobReader(global: ConfigSection, options: JobOptions): (file: ConfigSection) => Job[] {
  const inherited = options.scrapeOnly
    ? readScrapeOnlyGlobal(global)
    : readInherited(global, { intervalMs: defaultIntervalMs });
  const jobNames = new Set<string>();
  return (file) =>
    file.sections("scrape_configs").map((section) => {
      const job = readJob(section, inherited, options);
      section.refuseUnread();
      const { jobName } = job.settings;
      if (jobName === "") throw section.error("job_name", "each job needs a name");
      if (jobNames.has(jobName)) throw section.error("job_name", `another job is already named ${jobName}`);
      jobNames.add(jobName);
      section.note("works", "", `job ${jobName}: ${describeOrigins(job)}`);
      checkTargets(section, job);
      return job;
    });
}

/** `--scrape-config` ignores two global fields, because applying them would change the series of existing installations. */
function readScrapeOnlyGlobal(global: ConfigSection): Inherited {
  for (const name of ["target_limit", "metric_name_escaping_scheme"])
    global.skip("differs", name, "with --scrape-config, it applies only if a job sets it");
  return { ...readInherited(global, {}), targetsMax: 0, escaping: undefined };
}

/** Reads the fields that both `global` and a job have. */
function readInherited(section: ConfigSection, parent: Partial<Inherited>): Inherited {
  noteUnappliedFields(section);
  const intervalMs = section.durationMs("scrape_interval") ?? parent.intervalMs;
  const timeoutMs = section.durationMs("scrape_timeout");
  if (timeoutMs !== undefined && intervalMs !== undefined && timeoutMs > intervalMs)
    throw section.error(
      "scrape_timeout",
      `it must not be greater than scrape_interval, ${formatDuration(intervalMs)}`,
    );
  const limit = (name: keyof ScrapeLimits): number =>
    (name === "body_size_limit" ? section.bytes(name) : section.count(name)) || (parent.limits?.[name] ?? 0);
  return {
    intervalMs,
    timeoutMs,
    protocols: readProtocols(section) ?? parent.protocols,
    escaping: section.choice("metric_name_escaping_scheme", escapingSchemes) ?? parent.escaping,
    targetsMax: section.count("target_limit") || (parent.targetsMax ?? 0),
    droppedMax: section.count("keep_dropped_targets") || (parent.droppedMax ?? 0),
    limits: {
      sample_limit: limit("sample_limit"),
      body_size_limit: limit("body_size_limit"),
      label_limit: limit("label_limit"),
      label_name_length_limit: limit("label_name_length_limit"),
      label_value_length_limit: limit("label_value_length_limit"),
    },
  };
}

/** Records the fields of `global` or of a job that the agent does not apply. */
function noteUnappliedFields(section: ConfigSection): void {
  const unsupported = {
    scrape_native_histograms: "mon-agent scrapes only classic histograms",
    convert_classic_histograms_to_nhcb: "mon-agent does not convert classic histograms",
    extra_scrape_metrics: "mon-agent does not store the additional scrape_* series",
  };
  for (const [name, message] of Object.entries(unsupported))
    if (section.boolean(name, false)) section.note("unsupported", name, message);
  // The second name is that of Prometheus 2.
  for (const name of ["always_scrape_classic_histograms", "scrape_classic_histograms"])
    if (section.boolean(name, false)) section.note("works", name, "classic histograms are always scraped");
  for (const name of ["native_histogram_bucket_limit", "native_histogram_min_bucket_factor"])
    section.skip("differs", name, `it has no effect, because ${unsupported.scrape_native_histograms}`);
  if (section.choice("metric_name_validation_scheme", ["utf8", "legacy"]) !== undefined)
    section.note(
      "differs",
      "metric_name_validation_scheme",
      "the broker validates names, as it does for remote write",
    );
  section.skip("differs", "scrape_failure_log_file", "failed scrapes are in the agent's log");
}

/** Reads `scrape_protocols`. Protobuf is left out of the list: exporters then respond with the next format. */
function readProtocols(section: ConfigSection): ScrapeProtocol[] | undefined {
  const names = new Set(section.strings("scrape_protocols"));
  if (names.delete("PrometheusProto"))
    section.note(
      "differs",
      "scrape_protocols",
      "mon-agent asks for a text format instead of PrometheusProto",
    );
  const protocols = [...names].map((name) => {
    const protocol = scrapeProtocols.find((each) => each === name);
    if (protocol !== undefined) return protocol;
    throw section.error("scrape_protocols", `expected some of ${scrapeProtocols.join(", ")}, got ${name}`);
  });
  return protocols.length === 0 ? undefined : protocols;
}

function readFallbackProtocol(section: ConfigSection): ScrapeProtocol | undefined {
  const protocol = section.choice("fallback_scrape_protocol", [...scrapeProtocols, "PrometheusProto"]);
  if (protocol !== "PrometheusProto") return protocol;
  section.note("unsupported", "fallback_scrape_protocol", "mon-agent reads only the text formats");
  return undefined;
}

function readJob(
  section: ConfigSection,
  global: Inherited,
  { ownHostId = "localhost", scrapeOnly }: JobOptions,
): Job {
  const own = readInherited(section, global);
  // Prometheus's default interval is longer than the agent's, so a valid file may have a timeout beyond `--interval`.
  const intervalMs = own.intervalMs ?? Math.max(scrapeOnly?.intervalMs ?? 0, own.timeoutMs ?? 0);
  const timeoutMs = own.timeoutMs ?? Math.min(global.timeoutMs ?? defaultTimeoutMs, intervalMs);
  const jobName = section.string("job_name");
  const paramsSection = section.section("params");
  const params = new Map(paramsSection.names.map((name) => [name, paramsSection.strings(name)]));
  const defaultLabels: LabelSet = new Map([
    ["job", jobName],
    ["__scheme__", section.string("scheme") || "http"],
    ["__scrape_interval__", formatDuration(intervalMs)],
    ["__scrape_timeout__", formatDuration(timeoutMs)],
  ]);
  setLabel(defaultLabels, "__metrics_path__", section.string("metrics_path", "/metrics"));
  for (const [name, [first = ""]] of params) setLabel(defaultLabels, `__param_${name}`, first);
  return {
    ...readTargetOrigins(section),
    ownHostId,
    usesAgentNames: scrapeOnly !== undefined,
    targetsMax: own.targetsMax,
    droppedMax: own.droppedMax,
    defaultLabels,
    params,
    settings: {
      http: readHttpClientConfig(section),
      acceptsGzip: section.boolean("enable_compression", true),
      jobName,
      honorsLabels: section.boolean("honor_labels", false),
      honorsTimestamps: section.boolean("honor_timestamps", true),
      tracksTimestampsStaleness: section.boolean("track_timestamps_staleness", false),
      accept: acceptHeader(own.protocols, own.escaping),
      fallbackProtocol: readFallbackProtocol(section) ?? "PrometheusText0.0.4",
      limits: own.limits,
      rules: section.sections("metric_relabel_configs").map(readRelabelRule),
    },
  };
}

/** Validates the static targets of a job, and records the first example of each way in which they differ. */
function checkTargets(section: ConfigSection, job: Job): void {
  let renamed: string | undefined;
  let portless: string | undefined;
  let prometheus: string | undefined;
  const check = (labels: LabelSet): void => {
    const target = jobTarget(labels, job);
    if (target === undefined) return;
    const { instance } = target.labels;
    const address = labels.get("__address__")!;
    if (instance !== (labels.get("instance") ?? address))
      renamed ??= `the label instance is ${instance}, but ${address} in Prometheus and in imported history; --prometheus-config keeps Prometheus's labels`;
    if (instance === address && !/:\d+$/.test(address))
      portless ??= `the label instance is ${address}, as in Prometheus 3; to continue the history of Prometheus 2, add the port`;
    if (!job.usesAgentNames && /^(localhost|127\.0\.0\.1|prometheus):9090$/.test(address))
      prometheus ??= `if ${address} is the Prometheus that mon replaces, remove this target; mon's metrics are on its HTTP port`;
  };
  checkStaticTargets(section, job, { isStrict: job.usesAgentNames, check });
  if (job.usesAgentNames && job.sources.length > 0)
    renamed ??=
      "unlike in Prometheus, the label instance always has a port, and names this host instead of localhost; --prometheus-config keeps Prometheus's labels";
  for (const message of [renamed, portless, prometheus])
    if (message !== undefined) section.note("differs", "", message);
}
