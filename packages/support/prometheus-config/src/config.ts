import { formatDuration, InvalidInputError, isInvalidDocument } from "@mon/base/internal";
import type { ConfigSection, Finding, FindingKind } from "@mon/config-file/internal";
import { type AlertingConfig, readAlerting } from "./alerting-config.ts";
import { matchingFiles, missingFileWarnings, parseConfigFile } from "./files.ts";
import type { Job } from "./job.ts";
import { createJobReader, type JobOptions } from "./job-config.ts";
import { type LabelSet, setLabel } from "./relabel.ts";

/** How a file is read. */
export interface ReadOptions extends JobOptions {
  /** The environment variables for `external_labels`. Default: none. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Whether an Alertmanager configuration replaces `alerting.alertmanagers`. Default: false. */
  readonly routesAlerts?: boolean;
}

/** The settings of a file that concern a broker. */
interface RuleSettings extends AlertingConfig {
  /** File names and glob patterns. */
  readonly ruleFiles: readonly string[];
  readonly evaluationIntervalMs: number;
  readonly queryOffsetMs: number;
  readonly externalLabels: LabelSet;
}

/** The content of a `prometheus.yml`. */
export interface PrometheusConfig extends RuleSettings {
  readonly jobs: readonly Job[];
  /** `storage.tsdb.retention.time`, if it is set. */
  readonly retentionMs: number | undefined;
  /** How mon treats each part of the file, and which of the files that it names are missing. */
  readonly findings: readonly Finding[];
}

const defaultRuleSettings: RuleSettings = {
  ruleFiles: [],
  evaluationIntervalMs: 60_000,
  queryOffsetMs: 0,
  externalLabels: new Map(),
  alertRules: [],
  alertmanagers: [],
};

/** The sections that mon does not apply. */
const otherSections: readonly (readonly [FindingKind, name: string, message: string])[] = [
  [
    "unsupported",
    "remote_write",
    "mon does not send samples to other servers; they can read from mon by /federate or remote read",
  ],
  [
    "unsupported",
    "remote_read",
    "mon does not query other servers; copy their history with monctl import --from",
  ],
  [
    "differs",
    "storage",
    "only tsdb.retention.time applies, unless store.retentionMs is set; mon accepts late samples",
  ],
  ["differs", "otlp", "it has no effect; mon receives OTLP at /v1/metrics, with its own intake settings"],
  ["differs", "runtime", "it has no effect, because mon does not use Go's runtime"],
  ["differs", "tracing", "it has no effect; mon sends no traces of its own work"],
];

/** Reads a file and its `scrape_config_files`. @throws {RangeError} that names the file and the field */
export function loadPrometheusConfig(file: string, options: ReadOptions = {}): PrometheusConfig {
  return inFile(file, (root) => readPrometheusConfig(root, options));
}

/**
 * Reads a parsed file, and the `scrape_config_files` that it names. It makes no connection.
 *
 * @throws {RangeError} that names the invalid field
 * @see https://prometheus.io/docs/prometheus/latest/configuration/configuration/
 */
export function readPrometheusConfig(root: ConfigSection, options: ReadOptions = {}): PrometheusConfig {
  const global = root.section("global");
  const readJobs = createJobReader(global, options);
  const settings = options.scrapeOnly
    ? skipRuleSettings(root, global, options)
    : readRuleSettings(root, global, options);
  global.skip("differs", "query_log_file", "mon writes no such file; monctl queries lists slow queries");
  global.refuseUnread();
  const retentionMs = root.section("storage").section("tsdb").section("retention").durationMs("time");
  for (const [kind, name, message] of otherSections) root.skip(kind, name, message);
  const includedFiles = readPatterns(root, "scrape_config_files").flatMap(matchingFiles);
  const read = (file: ConfigSection, prefix: string): Pick<PrometheusConfig, "jobs" | "findings"> => {
    const jobs = readJobs(file);
    // By a convention of Docker Compose, fields that start with "x-" hold anchors.
    file.ignore(file.names.filter((name) => name.startsWith("x-")));
    file.refuseUnread();
    const findings = [...file.findings, ...missingFileWarnings(file.references)];
    return { jobs, findings: findings.map((finding) => ({ ...finding, field: prefix + finding.field })) };
  };
  const parts = [
    read(root, ""),
    ...includedFiles.map((name) => inFile(name, (file) => read(file, `${name}: `))),
  ];
  return {
    ...settings,
    retentionMs,
    jobs: parts.flatMap(({ jobs }) => jobs),
    findings: parts.flatMap(({ findings }) => findings),
  };
}

function inFile<T>(file: string, read: (root: ConfigSection) => T): T {
  try {
    return read(parseConfigFile(file));
  } catch (cause) {
    throw isInvalidDocument(cause) ? new InvalidInputError(`${file}: ${cause.message}`, { cause }) : cause;
  }
}

function readRuleSettings(root: ConfigSection, global: ConfigSection, options: ReadOptions): RuleSettings {
  const evaluationIntervalMs =
    global.durationMs("evaluation_interval") ?? defaultRuleSettings.evaluationIntervalMs;
  root.skip(
    "works",
    "rule_files",
    `rules are evaluated every ${formatDuration(evaluationIntervalMs)} by default`,
  );
  global.skip(
    "works",
    "external_labels",
    "outgoing alerts get them, and scraped series do unless they are the cluster's own",
  );
  return {
    ruleFiles: readPatterns(root, "rule_files"),
    evaluationIntervalMs,
    queryOffsetMs: global.durationMs("rule_query_offset") ?? 0,
    externalLabels: readExternalLabels(global.section("external_labels"), options),
    ...readAlerting(root.section("alerting"), options.routesAlerts ?? false),
  };
}

function skipRuleSettings(root: ConfigSection, global: ConfigSection, options: ReadOptions): RuleSettings {
  const message =
    "it has no effect with --scrape-config; give the file to mon start or mon-broker with --prometheus-config";
  for (const name of ["rule_files", "alerting"]) root.skip("unsupported", name, message);
  global.skip("works", "external_labels", "scraped series get them unless they are the cluster's own");
  global.ignore(["evaluation_interval", "rule_query_offset"]);
  return {
    ...defaultRuleSettings,
    externalLabels: readExternalLabels(global.section("external_labels"), options),
  };
}

function readPatterns(root: ConfigSection, name: string): string[] {
  const written = root.strings(name);
  const invalid = written.find((pattern) => /\*.*\//.test(pattern));
  if (invalid !== undefined)
    throw root.error(name, `expected * only in the last part of a path, got ${invalid}`);
  return root.files(name).filter((_, i) => written[i] !== "");
}

/** Expands `$NAME`, `${NAME}` and `$$` in the values, as Prometheus 3 does. */
function readExternalLabels(section: ConfigSection, { env = {} }: ReadOptions): LabelSet {
  const labels: LabelSet = new Map();
  for (const name of section.names) {
    const value = section.string(name).replace(/\$(?:\{([^}]+)\}|([$\d]|\w+))/g, (_, braced, bare) => {
      const variable: string = braced ?? bare;
      if (variable === "$") return "$";
      if (!env[variable]) section.note("warning", name, `the environment variable ${variable} is empty`);
      return env[variable] ?? "";
    });
    setLabel(labels, name, value);
  }
  return labels;
}
