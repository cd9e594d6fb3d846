import type { ConfigSection } from "@mon/config-file/internal";
import { RE2JS } from "re2js";
import { type RelabelRule, relabelActions } from "./relabel.ts";

/** Reads and validates one relabeling rule. @throws {RangeError} that names the field */
export function readRelabelRule(section: ConfigSection): RelabelRule {
  const written = section.string("action", "replace");
  const action = relabelActions.find((each) => each === written.toLowerCase());
  if (action === undefined)
    throw section.error(
      "action",
      `expected one of ${relabelActions.join(", ")}, got ${written || "nothing"}`,
    );
  const rule: RelabelRule = {
    action,
    sourceLabels: section.strings("source_labels"),
    separator: section.string("separator", ";"),
    regex: readRegex(section),
    modulus: section.count("modulus"),
    targetLabel: section.string("target_label"),
    replacement: section.string("replacement", "$1"),
  };
  section.refuseUnread();
  const isSet: Readonly<Record<RuleField, boolean>> = {
    source_labels: rule.sourceLabels.length > 0,
    separator: rule.separator !== ";",
    regex: rule.regex.pattern() !== "(.*)",
    modulus: rule.modulus !== 0,
    target_label: rule.targetLabel !== "",
    replacement: rule.replacement !== "$1",
  };
  const { required = [], unused = [] } = fieldsByAction[action];
  for (const name of required)
    if (!isSet[name]) throw section.error(name, `the action ${action} needs this field`);
  for (const name of unused)
    if (isSet[name]) throw section.error(name, `the action ${action} does not use this field; remove it`);
  return rule;
}

type RuleField = "source_labels" | "separator" | "regex" | "modulus" | "target_label" | "replacement";

/** The fields that an action needs, and those that Prometheus refuses for it. */
interface ActionFields {
  readonly required?: readonly RuleField[];
  readonly unused?: readonly RuleField[];
}

const comparing: ActionFields = {
  required: ["target_label"],
  unused: ["regex", "modulus", "separator", "replacement"],
};
const filtering: ActionFields = {
  unused: ["source_labels", "target_label", "modulus", "separator", "replacement"],
};
const changingCase: ActionFields = { required: ["target_label"], unused: ["replacement"] };

const fieldsByAction: Readonly<Record<RelabelRule["action"], ActionFields>> = {
  replace: { required: ["target_label"] },
  keep: {},
  drop: {},
  keepequal: comparing,
  dropequal: comparing,
  hashmod: { required: ["target_label", "modulus"] },
  labelmap: {},
  labeldrop: filtering,
  labelkeep: filtering,
  lowercase: changingCase,
  uppercase: changingCase,
};

function readRegex(section: ConfigSection): RE2JS {
  const pattern = section.string("regex", "(.*)");
  try {
    return RE2JS.compile(pattern, RE2JS.DOTALL);
  } catch (error) {
    throw section.error("regex", (error as Error).message);
  }
}
