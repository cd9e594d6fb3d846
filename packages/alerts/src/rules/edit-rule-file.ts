import { hash } from "node:crypto";
import { formatDuration, InvalidInputError } from "@mon/base/internal";
import { hasPrometheusRule, parseYaml } from "@mon/config-file/internal";
import { Document, isCollection } from "yaml";
import type { RuleIds } from "../agreed/alerts-command.ts";
import type { NamedText, Rule, RuleGroup } from "./rule.ts";
import { parseRuleFile } from "./rule-file.ts";

/** Adds a rule if there is no `previous`, removes one if there is no `rule`, and otherwise replaces one. */
interface RuleEdit {
  readonly group: string;
  readonly previous?: Rule | undefined;
  readonly rule?: Rule | undefined;
}

type Path = readonly (string | number)[];

const sharedReason =
  "the rule shares YAML anchors with others: edit the file, and apply it with monctl alert apply";

/**
 * Changes one rule of a rule file, and keeps its other rules and its comments.
 *
 * @param text - empty for a new file
 * @returns the new text, which is empty if no group is left; undefined if the file does not have the previous rule
 * @throws {RangeError} for an invalid or duplicate rule, and for an edit that would affect other rules
 */
export function editRuleFile(text: string, { group, previous, rule }: RuleEdit): string | undefined {
  const groups = validGroups(text);
  const groupIndex = groups.findIndex(({ name }) => name === group);
  const rules = groups[groupIndex]?.rules ?? [];
  const index = previous ? rules.map(keyOf).indexOf(keyOf(previous)) : rules.length;
  if (index < 0) return undefined;
  if (rule && rules.some((other, i) => i !== index && keyOf(other) === keyOf(rule)))
    throw new InvalidInputError(`the group ${group} already has this rule`);

  const document: Document =
    groups.length === 0 ? new Document({ groups: [] }) : parseYaml(text, { merge: true }).document;
  const isObject = document.get("kind") === "PrometheusRule" && document.errors.length === 0;
  if (groups.length > 0 && !isObject && hasPrometheusRule(text))
    throw new InvalidInputError(
      "the file has several Kubernetes objects: edit it, and apply it with monctl alert apply",
    );
  const groupPath = [...(isObject ? ["spec"] : []), "groups", groupIndex < 0 ? groups.length : groupIndex];
  const rulePath = [...groupPath, "rules", index];
  let edited: string;
  try {
    if (groupIndex < 0) document.setIn([...groupPath, "name"], group);
    if (rules.length === 0) document.setIn([...groupPath, "rules"], document.createNode([]));
    if (rule === undefined) document.deleteIn(rules.length === 1 ? groupPath : rulePath);
    else writeRule(document, rulePath, previous, rule);
    edited = document.toString({ lineWidth: 0 });
  } catch (cause) {
    // The library throws for a path through an alias, and for an alias whose anchor was removed.
    throw new InvalidInputError(sharedReason, { cause });
  }

  const result = validGroups(edited);
  const written = rule && result.find(({ name }) => name === group)?.rules[index];
  if (keysExcept(result, written) !== keysExcept(groups, rules[index]))
    throw new InvalidInputError(sharedReason);
  if (previous && written && keyOf(written) !== keyOf(rule))
    throw new InvalidInputError(
      "a value that the rule inherits from its group or an anchor cannot be removed",
    );
  return result.length === 0 ? "" : edited;
}

/** Identifies a rule within its file by its content, so that each change of the rule gives it a new id. */
export function ruleIdOf(group: string, rule: Rule): string {
  return hash("sha256", JSON.stringify([group, keyOf(rule)])).slice(0, 16);
}

/** Compares the rules of two versions of a file. */
export function compareRuleFiles(before: string, after: string): RuleIds {
  const idsOf = (text: string): Set<string> =>
    new Set(
      parseRuleFile(text).groups.flatMap(({ name, rules }) => rules.map((rule) => ruleIdOf(name, rule))),
    );
  const [old, ids] = [idsOf(before), idsOf(after)];
  return { kept: [...ids].filter((id) => old.has(id)), changed: [...ids].filter((id) => !old.has(id)) };
}

function validGroups(text: string): readonly RuleGroup[] {
  const { groups, problems } = parseRuleFile(text);
  if (problems.length > 0) throw new InvalidInputError(problems.map(({ message }) => message).join("; "));
  return groups;
}

/** Writes only what has changed, so that unchanged fields keep their style, and inherited labels stay with the group. */
function writeRule(document: Document, path: Path, previous: Rule | undefined, rule: Rule): void {
  const [before, after] = [previous && partsOf(previous), partsOf(rule)];
  writeEntries(document, path, before?.fields ?? [], after.fields);
  for (const name of ["labels", "annotations"] as const)
    writeEntries(document, [...path, name], before?.[name] ?? [], after[name]);
}

function writeEntries(
  document: Document,
  path: Path,
  before: readonly NamedText[],
  after: readonly NamedText[],
): void {
  if (sortedText(before) === sortedText(after)) return;
  if (!isCollection(document.getIn(path))) {
    document.setIn(path, document.createNode(new Map(after)));
    return;
  }
  const [old, wanted] = [new Map(before), new Map(after)];
  for (const name of old.keys()) if (!wanted.has(name)) document.deleteIn([...path, name]);
  for (const [name, value] of wanted) if (old.get(name) !== value) document.setIn([...path, name], value);
}

function partsOf(rule: Rule): Record<"fields" | "labels" | "annotations", readonly NamedText[]> {
  const { name, query: expr, labels } = rule;
  if (rule.kind === "recording")
    return { fields: Object.entries({ record: name, expr }), labels, annotations: [] };
  const fields = Object.entries({
    alert: name,
    expr,
    ...(rule.forMs !== 0 && { for: formatDuration(rule.forMs) }),
    ...(rule.keepFiringForMs !== 0 && { keep_firing_for: formatDuration(rule.keepFiringForMs) }),
  });
  return { fields, labels, annotations: rule.annotations };
}

/** Returns a string that is equal for equal rules, in whichever order their labels and annotations are. */
function keyOf(rule: Rule): string {
  return Object.values(partsOf(rule)).map(sortedText).join();
}

function keysExcept(groups: readonly RuleGroup[], excluded: Rule | undefined): string {
  return groups.flatMap(({ rules }) => rules.filter((rule) => rule !== excluded).map(keyOf)).join();
}

function sortedText(entries: readonly NamedText[]): string {
  return JSON.stringify(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
