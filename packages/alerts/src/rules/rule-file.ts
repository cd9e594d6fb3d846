import { hasPrometheusRule, kubernetesObjectProblem } from "@mon/config-file/internal";
import { PromqlError, parse } from "@mon/promql";
import { isUtf8Name } from "@mon/promql/internal";
import { AlertTemplate } from "../template/alert-template.ts";
import { TemplateError } from "../template/template-error.ts";
import { type NamedText, noDataChoices, type Rule, type RuleGroup } from "./rule.ts";
import { readManifest } from "./rule-manifest.ts";
import { type Field, type Fields, type Problem, YamlFile } from "./yaml-file.ts";

/** The result of parsing a rule file. */
export interface RuleFile {
  /** The rule groups. Empty if the file has any problem. */
  readonly groups: readonly RuleGroup[];
  /** The problems found, in file order. */
  readonly problems: readonly Problem[];
}

/** Maximum number of rules in one file. */
const rulesMax = 100_000;

const fileFields = ["groups"] as const;
const groupFields = ["name", "interval", "query_offset", "limit", "labels", "rules"] as const;
/** The Prometheus Operator passes this further field only to Thanos. */
const operatorGroupFields = [...groupFields, "partial_response_strategy"] as const;
const ruleFields = ["record", "alert", "expr", "for", "keep_firing_for", "labels", "annotations"] as const;

/**
 * Parses a Prometheus rule file, or a Kubernetes manifest with PrometheusRule objects. Anything that `promtool check rules` rejects is reported as a problem.
 *
 * @see https://prometheus.io/docs/prometheus/latest/configuration/recording_rules/
 */
export function parseRuleFile(text: string): RuleFile {
  if (hasPrometheusRule(text)) return parseManifest(text);
  const message = kubernetesObjectProblem(text);
  if (message !== undefined) return { groups: [], problems: [{ line: 1, column: 1, message }] };
  const file = new YamlFile(text);
  const groups = groupsOf(file, file.root, groupFields, { rules: 0 });
  return { groups: file.problems.length === 0 ? groups : [], problems: file.problems };
}

/** The operator gives each object a file of its own, so a group's name may recur. It then gets the name of its object as a suffix. */
function parseManifest(text: string): RuleFile {
  const groups = new Map<string, RuleGroup>();
  const problems: Problem[] = [];
  const count = { rules: 0 };
  const documents = readManifest(text);
  for (const { file, linesBefore, objects } of documents) {
    for (const { name: object, spec } of objects) {
      for (const group of groupsOf(file, spec, operatorGroupFields, count)) {
        const name = groups.has(group.name) ? `${group.name} (${object})` : group.name;
        if (groups.has(name))
          file.report(spec, `the PrometheusRule "${object}" is repeated in the same file`);
        groups.set(name, { ...group, name });
      }
    }
    problems.push(...file.problems.map((problem) => ({ ...problem, line: linesBefore + problem.line })));
  }
  if (problems.length === 0 && documents.every(({ objects }) => objects.length === 0))
    problems.push({
      line: 1,
      column: 1,
      message: "the file is a Kubernetes manifest without a PrometheusRule object",
    });
  return { groups: problems.length === 0 ? [...groups.values()] : [], problems };
}

/** @param count - the rules of the whole file so far */
function groupsOf(
  file: YamlFile,
  root: Field,
  fieldNames: readonly (typeof operatorGroupFields)[number][],
  count: { rules: number },
): RuleGroup[] {
  const names = new Set<string>();
  const groups: RuleGroup[] = [];
  for (const item of file.list(file.fields(root, fileFields, "a rule file").groups)) {
    const fields = file.fields(item, fieldNames, "a group");
    const name = file.text(fields.name);
    if (name === "") file.report(fields.name ?? item, "groupname must not be empty");
    if (names.has(name)) file.report(fields.name, `groupname: "${name}" is repeated in the same file`);
    names.add(name);
    const items = file.list(fields.rules);
    count.rules += items.length;
    if (count.rules > rulesMax) {
      file.report(item, `expected at most ${rulesMax} rules in a file`);
      break;
    }
    const groupLabels = labelsOf(file, fields.labels);
    groups.push({
      name,
      intervalMs: file.durationMs(fields.interval) || undefined,
      queryOffsetMs: file.durationMs(fields.query_offset),
      limit: file.integer(fields.limit),
      rules: items.flatMap((rule) => ruleOf(file, rule, groupLabels) ?? []),
    });
  }
  return groups;
}

function ruleOf(file: YamlFile, item: Field, groupLabels: readonly NamedText[]): Rule | undefined {
  const fields = file.fields(item, ruleFields, "a rule");
  const [record, alert, query] = [fields.record, fields.alert, fields.expr].map((field) => file.text(field));
  if (record !== "" && alert !== "") file.report(item, "only one of 'record' and 'alert' must be set");
  else if (record === "" && alert === "") file.report(item, "one of 'record' or 'alert' must be set");
  if (query === "") file.report(fields.expr ?? item, "field 'expr' must be set in rule");
  else checkQuery(file, fields.expr, query!);
  const own = labelsOf(file, fields.labels);
  // A rule's own label wins over that of its group.
  const labels = [...new Map([...groupLabels, ...own])];
  const forMs = file.durationMs(fields.for) ?? 0;
  const keepFiringForMs = file.durationMs(fields.keep_firing_for) ?? 0;
  const annotations = namedTexts(file, fields.annotations, "annotation", isUtf8Name);
  if (record !== "") {
    checkRecording(file, fields, record!);
    return { kind: "recording", name: record!, query: query!, labels };
  }
  for (const [kind, field] of [
    ["label", fields.labels],
    ["annotation", fields.annotations],
  ] as const) {
    for (const { name, value } of file.members(field)) {
      if (
        kind === "annotation" &&
        name === "no_data" &&
        !noDataChoices.some((choice) => choice === file.text(value))
      )
        file.report(
          value,
          `annotation "no_data": expected ${noDataChoices.join(", ")}, got "${file.text(value)}"`,
        );
      try {
        new AlertTemplate(file.text(value));
      } catch (error) {
        if (!(error instanceof TemplateError)) throw error;
        file.report(value, `${kind} "${name}": ${error.message}`);
      }
    }
  }
  return { kind: "alerting", name: alert!, query: query!, forMs, keepFiringForMs, labels, annotations };
}

function checkRecording(file: YamlFile, fields: Fields<(typeof ruleFields)[number]>, name: string): void {
  if (/[{}]/.test(name))
    file.report(fields.record, `braces present in the recording rule name; should it be in expr?: ${name}`);
  for (const field of ["annotations", "for", "keep_firing_for"] as const) {
    const isThere =
      field === "annotations"
        ? file.members(fields[field]).length > 0
        : (file.durationMs(fields[field]) ?? 0) > 0;
    if (isThere) file.report(fields[field], `invalid field '${field}' in recording rule`);
  }
}

function checkQuery(file: YamlFile, field: Field, query: string): void {
  try {
    parse(query);
  } catch (error) {
    if (!(error instanceof PromqlError)) throw error;
    // The problem has a position in the file, so the position within the query is removed from the message.
    const message = error.message.replace(/^\d+:\d+: /, "");
    file.report(field, `could not parse expression: ${message}`, error.position);
  }
}

function labelsOf(file: YamlFile, field: Field): readonly NamedText[] {
  return namedTexts(file, field, "label", (name) => isUtf8Name(name) && name !== "__name__");
}

function namedTexts(
  file: YamlFile,
  field: Field,
  what: "annotation" | "label",
  isValid: (name: string) => boolean,
): readonly NamedText[] {
  return file.members(field).map(({ name, key, value }) => {
    if (!isValid(name)) file.report(key, `invalid ${what} name: ${name}`);
    return [name, file.text(value)];
  });
}
