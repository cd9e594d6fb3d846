import { ConfigSection, readHttpClientConfig } from "@mon/config-file/internal";
import { formatDuration } from "../duration.ts";
import { acceptHeader, escapingSchemes, type ScrapeProtocol, scrapeProtocols } from "./protocols.ts";
import { type LabelSet, setLabel } from "./relabel.ts";
import { readRelabelRule } from "./relabel-config.ts";
import { type Job, staticTarget } from "./static-target.ts";
import { defaultTimeoutMs, type ScrapeLimits, type Target } from "./target.ts";

/** The context in which a configuration file is read. */
export interface ScrapeDefaults {
  readonly ownHostId: string;
  /** The interval of jobs for which the file sets none. */
  readonly intervalMs: number;
  /** The base of relative file names. Default: the working directory. */
  readonly directory?: string;
  /** Called with the path of each field that would affect Prometheus's data, but has no effect in the agent. */
  readonly onIgnored?: (field: string) => void;
}

/** The settings that a job inherits from `global`. */
interface Inherited {
  readonly intervalMs: number | undefined;
  readonly timeoutMs: number | undefined;
  readonly protocols: readonly ScrapeProtocol[] | undefined;
  readonly limits: ScrapeLimits;
}

/** Sections and global fields that configure other parts of Prometheus than scraping. */
const unrelatedSections = [
  "runtime",
  "rule_files",
  "alerting",
  "remote_write",
  "remote_read",
  "otlp",
  "storage",
  "tracing",
];
const unrelatedGlobals = [
  "evaluation_interval",
  "rule_query_offset",
  "query_log_file",
  "keep_dropped_targets",
];

/** Global fields that the agent accepts with a warning. */
const ignoredGlobals = [
  "external_labels",
  "scrape_failure_log_file",
  "target_limit",
  "metric_name_validation_scheme",
  "metric_name_escaping_scheme",
  "scrape_native_histograms",
  "convert_classic_histograms_to_nhcb",
  "always_scrape_classic_histograms",
  "extra_scrape_metrics",
];

/**
 * Reads the targets of a Prometheus configuration: its `scrape_configs` with `static_configs`.
 *
 * @throws {RangeError} that names the field that is invalid or not supported
 * @see https://prometheus.io/docs/prometheus/latest/configuration/configuration/#scrape_config
 */
export function targetsOfConfig(text: string, defaults: ScrapeDefaults): Target[] {
  const file = ConfigSection.parse(text, defaults);
  const global = file.section("global");
  const inherited = readInherited(global);
  global.ignore([...unrelatedGlobals, ...ignoredGlobals]);
  global.refuseUnread();
  for (const name of ignoredGlobals) if (global.has(name)) defaults.onIgnored?.(`global.${name}`);
  const jobs = file.sections("scrape_configs");
  // By a convention of Docker Compose, fields that start with "x-" hold anchors.
  file.ignore([...unrelatedSections, ...file.names.filter((name) => name.startsWith("x-"))]);
  file.refuseUnread();

  const jobNames = new Set<string>();
  const targets = jobs.flatMap((section) => {
    const job = readJob(section, inherited, defaults);
    const groups = section.sections("static_configs");
    section.refuseUnread();
    const { jobName } = job.settings;
    if (jobName === "") throw section.error("job_name", "each job needs a name");
    if (jobNames.has(jobName)) throw section.error("job_name", `another job is already named ${jobName}`);
    jobNames.add(jobName);
    return groups.flatMap((group) => readGroup(group, job));
  });
  if (targets.length === 0)
    throw new RangeError("the file has no target: add scrape_configs with static_configs");
  return targets.filter((target) => target !== undefined);
}

/** Reads the fields that both `global` and a job have. */
function readInherited(section: ConfigSection, parent?: Inherited): Inherited {
  const intervalMs = section.durationMs("scrape_interval") ?? parent?.intervalMs;
  const timeoutMs = section.durationMs("scrape_timeout");
  if (timeoutMs !== undefined && intervalMs !== undefined && timeoutMs > intervalMs)
    throw section.error(
      "scrape_timeout",
      `it must not be greater than scrape_interval, ${formatDuration(intervalMs)}`,
    );
  const limit = (name: keyof ScrapeLimits): number =>
    (name === "body_size_limit" ? section.bytes(name) : section.count(name)) || (parent?.limits[name] ?? 0);
  return {
    intervalMs,
    timeoutMs,
    protocols: readProtocols(section) ?? parent?.protocols,
    limits: {
      sample_limit: limit("sample_limit"),
      body_size_limit: limit("body_size_limit"),
      label_limit: limit("label_limit"),
      label_name_length_limit: limit("label_name_length_limit"),
      label_value_length_limit: limit("label_value_length_limit"),
    },
  };
}

/** Reads `scrape_protocols`. Protobuf is left out of the list: exporters then respond with the next format. */
function readProtocols(section: ConfigSection): ScrapeProtocol[] | undefined {
  const names = new Set(section.strings("scrape_protocols"));
  names.delete("PrometheusProto");
  const protocols = [...names].map((name) => {
    const protocol = scrapeProtocols.find((each) => each === name);
    if (protocol !== undefined) return protocol;
    throw section.error("scrape_protocols", `expected some of ${scrapeProtocols.join(", ")}, got ${name}`);
  });
  return protocols.length === 0 ? undefined : protocols;
}

function readJob(section: ConfigSection, global: Inherited, defaults: ScrapeDefaults): Job {
  const own = readInherited(section, global);
  // Prometheus's default interval is longer than the agent's, so a valid file may have a timeout beyond `--interval`.
  const intervalMs = own.intervalMs ?? Math.max(defaults.intervalMs, own.timeoutMs ?? 0);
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
    ownHostId: defaults.ownHostId,
    defaultLabels,
    params,
    targetRules: section.sections("relabel_configs").map(readRelabelRule),
    settings: {
      http: readHttpClientConfig(section),
      acceptsGzip: section.boolean("enable_compression", true),
      jobName,
      honorsLabels: section.boolean("honor_labels", false),
      honorsTimestamps: section.boolean("honor_timestamps", true),
      tracksTimestampsStaleness: section.boolean("track_timestamps_staleness", false),
      accept: acceptHeader(own.protocols, section.choice("metric_name_escaping_scheme", escapingSchemes)),
      fallbackProtocol: section.choice("fallback_scrape_protocol", scrapeProtocols) ?? "PrometheusText0.0.4",
      limits: own.limits,
      rules: section.sections("metric_relabel_configs").map(readRelabelRule),
    },
  };
}

/** Reads an entry of `static_configs`. The result has undefined for each target that relabeling drops. */
function readGroup(group: ConfigSection, job: Job): (Target | undefined)[] {
  const section = group.section("labels");
  const labels: LabelSet = new Map();
  for (const name of section.names) setLabel(labels, name, section.string(name));
  const addresses = group.strings("targets");
  group.refuseUnread();
  return addresses.map((address, i) => {
    try {
      return staticTarget(address, labels, job);
    } catch (error) {
      throw group.error(`targets[${i}]`, (error as Error).message);
    }
  });
}
