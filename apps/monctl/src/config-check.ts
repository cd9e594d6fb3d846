import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { parseRuleFile, type Rule } from "@mon/alerts";
import {
  NotificationTemplates,
  readAlertmanagerConfig,
  starterRules,
  undefinedTemplates,
} from "@mon/alerts/internal";
import { InvalidInputError, isInvalidDocument } from "@mon/base/internal";
import {
  type ConfigSection,
  EncodingError,
  type Finding,
  hasPrometheusRule,
  pemOf,
  textOf,
} from "@mon/config-file/internal";
import {
  matchingFiles,
  missingFileWarnings,
  parseConfigFile,
  type ReadOptions,
  readPrometheusConfig,
} from "@mon/prometheus-config";
import {
  jobWarnings,
  type ReplacedServers,
  replacedServers,
  ruleWarnings,
  type Server,
} from "./replaced-servers.ts";
import { problemLines } from "./rule-files.ts";
import { counted } from "./units.ts";

/** The result of checking one file. */
export interface CheckedFile {
  readonly file: string;
  /** The kind is unknown if the file cannot be parsed. */
  readonly kind: "prometheus" | "alertmanager" | "rules" | "unknown";
  /** Why the file is invalid; empty if it is valid. */
  readonly errors: readonly string[];
  readonly findings: readonly Finding[];
  /** Whether rules or jobs depend on a server that mon replaces. The warnings name them. */
  readonly watchesReplacedServers?: boolean;
}

type Outcome = Omit<CheckedFile, "file" | "kind">;

const bothServers: readonly Server[] = ["prometheus", "alertmanager"];

const alertmanagerSections = [
  "route",
  "receivers",
  "inhibit_rules",
  "templates",
  "time_intervals",
  "mute_time_intervals",
];

/** Checks configuration files without making a connection. One file of each kind is checked as `mon start` would use the pair. */
export function checkConfigFiles(
  files: readonly string[],
  env: NonNullable<ReadOptions["env"]>,
): CheckedFile[] {
  const checked = files.map((file) => checkFile(file, { env }));
  const isPair = ["prometheus", "alertmanager"].every(
    (wanted) => checked.filter(({ kind }) => kind === wanted).length === 1,
  );
  return checked.map((one) =>
    isPair && one.kind === "prometheus" ? checkFile(one.file, { env, routesAlerts: true }) : one,
  );
}

function checkFile(file: string, options: ReadOptions): CheckedFile {
  let kind: CheckedFile["kind"] = "unknown";
  try {
    const root = isRuleManifest(file) ? undefined : parseConfigFile(file);
    kind = root === undefined ? "rules" : kindOf(root);
    if (root === undefined || kind === "rules")
      return { file, kind, ...checkRules([file], "groups", replacedServers(bothServers, [])) };
    return {
      file,
      kind,
      ...(kind === "prometheus" ? checkPrometheus(root, options) : checkAlertmanager(root)),
    };
  } catch (error) {
    if (!isInvalidDocument(error)) throw error;
    return { file, kind, errors: [error.message], findings: [] };
  }
}

function isRuleManifest(file: string): boolean {
  try {
    return hasPrometheusRule(textOf(readFileSync(file)));
  } catch {
    // The next attempt to read the file reports the error.
    return false;
  }
}

function kindOf({ names }: ConfigSection): CheckedFile["kind"] {
  if (names.length === 0) throw new InvalidInputError("the file is empty");
  if (names.includes("scrape_configs")) return "prometheus";
  if (names.some((name) => alertmanagerSections.includes(name))) return "alertmanager";
  return names.includes("groups") ? "rules" : "prometheus";
}

function checkPrometheus(root: ConfigSection, options: ReadOptions): Outcome {
  const { findings, ruleFiles, jobs, alertmanagers } = readPrometheusConfig(root, options);
  // An Alertmanager to which mon forwards alerts keeps running.
  const replaced = replacedServers(alertmanagers.length > 0 ? ["prometheus"] : bothServers, jobs);
  const rules = checkRules([...new Set(ruleFiles.flatMap(matchingFiles))], "rule_files", replaced);
  const warnings = warningsAt("scrape_configs", jobWarnings(replaced));
  return {
    errors: rules.errors,
    findings: [...findings, starterFinding(), ...warnings, ...authorityWarnings(root), ...rules.findings],
    watchesReplacedServers: warnings.length > 0 || rules.watchesReplacedServers,
  };
}

function starterFinding(): Finding {
  const names = parseRuleFile(starterRules.hosts).groups.flatMap(({ rules }) =>
    rules.map(({ name }) => name),
  );
  const aboutHosts = [...new Set(names)].filter((name) => !name.startsWith("Mon")).join(", ");
  const message =
    `mon adds starter rules about itself, named Mon…, and about hosts, such as ${aboutHosts}; ` +
    "alerts.starterHostRules=false turns the latter off";
  return { kind: "differs", field: "rule_files", message };
}

function warningsAt(field: string, messages: readonly string[]): Finding[] {
  return messages.map((message) => ({ kind: "warning", field, message }));
}

function checkAlertmanager(root: ConfigSection): Outcome {
  const config = readAlertmanagerConfig(root);
  const templates = new NotificationTemplates();
  for (const file of config.templateFiles.flatMap(matchingFiles)) {
    try {
      templates.add(basename(file), textOf(readFileSync(file)));
    } catch (error) {
      const { syscall, message } = error as NodeJS.ErrnoException;
      if (syscall === undefined) throw root.error("templates", `${file}: ${message}`);
      root.note("warning", "templates", `cannot read ${file}: ${message}`);
    }
  }
  for (const { field, message } of undefinedTemplates(config, templates))
    root.note("warning", field, message);
  return {
    errors: [],
    findings: [...root.findings, ...missingFileWarnings(root.references), ...authorityWarnings(root)],
  };
}

function authorityWarnings({ references }: ConfigSection): Finding[] {
  return references
    .filter(({ field, file }) => field.endsWith(".ca_file") && lacksCertificates(file))
    .flatMap(({ field, file }) => warningsAt(field, [`${file} has no certificate in PEM format`]));
}

function lacksCertificates(file: string): boolean {
  try {
    return !String(pemOf(readFileSync(file))).includes("CERTIFICATE-----");
  } catch {
    // A missing file has its own warning, and the service's user may be able to read what this one cannot.
    return false;
  }
}

/** Checks the files together, because a rule may read what another file records. */
function checkRules(files: readonly string[], field: string, replaced: ReplacedServers): Required<Outcome> {
  const errors: string[] = [];
  const findings: Finding[] = [];
  const valid = new Map<string, Rule[]>();
  for (const file of files) {
    let text: string;
    try {
      text = textOf(readFileSync(file));
    } catch (error) {
      const message = `cannot read ${file}: ${(error as Error).message}`;
      // A file may be missing or unreadable only here, but a broker would refuse its encoding too.
      if (error instanceof EncodingError) errors.push(message);
      else findings.push({ kind: "warning", field, message });
      continue;
    }
    const { groups, problems } = parseRuleFile(text);
    if (problems.length > 0) errors.push(...problemLines(file, problems));
    else
      valid.set(
        file,
        groups.flatMap((group) => group.rules),
      );
  }
  const warningsByRule = ruleWarnings([...valid.values()].flat(), replaced);
  for (const [file, rules] of valid) {
    const warnings = rules
      .flatMap((rule) => warningsByRule.get(rule) ?? [])
      .map((text) => `${file}: ${text}`);
    const count = rules.length - warnings.length;
    const message = `${counted(count, "rule")} in ${file}`;
    findings.push({ kind: "works", field, message }, ...warningsAt(field, warnings));
  }
  return { errors, findings, watchesReplacedServers: warningsByRule.size > 0 };
}
