import { hash } from "node:crypto";
import { Code, ConnectError } from "@connectrpc/connect";
import type { Rule } from "@mon/alerts";
import { compareRuleFiles, editRuleFile, ruleIdOf } from "@mon/alerts/internal";
import { InvalidInputError, isInvalidDocument } from "@mon/base/internal";
import { type AlertRule, type EditRuleRequest, type RuleGroup, RuleKind } from "@mon/proto";
import type { AlertAgreement } from "./agreement.ts";
import { refusing } from "./refusing.ts";

/** How often an edit is tried while other edits of the same file are committed first. */
const attemptsMax = 5;

/** Answers `AlertService.EditRule`. */
export async function editRule(
  agreement: AlertAgreement,
  request: EditRuleRequest,
  changedBy?: string,
): Promise<void> {
  const { file: name } = request;
  if (name === "starter")
    throw new ConnectError(
      "the starter rules cannot be edited: add a copy to another file",
      Code.InvalidArgument,
    );
  const current = (): string => agreement.machine.rules.get(name) ?? "";
  for (let attempt = 1; ; attempt++) {
    const base = current();
    const text = editedText(base, request);
    const file = { name, baseHash: hash("sha256", base), changedBy };
    try {
      return await refusing(Code.InvalidArgument, () =>
        agreement.propose(
          text === ""
            ? { type: "removeRules", ...file }
            : { type: "putRules", ...file, text, rules: compareRuleFiles(base, text) },
        ),
      );
    } catch (error) {
      const isConflict = ConnectError.from(error).code === Code.InvalidArgument && current() !== base;
      if (!isConflict || attempt === attemptsMax) throw error;
    }
  }
}

/** Returns the rules of a group, each with its last change if that is known. */
export function authoredRules({ machine }: AlertAgreement, { file, name, rules }: RuleGroup): AlertRule[] {
  const changes = machine.ruleChanges.get(file)?.rules;
  return rules.map((rule) => {
    const last = changes?.[ruleIdOf(name, ruleOf(rule))];
    return last ? { ...rule, changedBy: last.changedBy, changedAtMs: BigInt(last.changedAtMs) } : rule;
  });
}

function editedText(base: string, { file, group, previous, rule }: EditRuleRequest): string {
  if (previous === undefined && rule === undefined)
    throw new ConnectError("the request changes nothing: set rule, previous or both", Code.InvalidArgument);
  try {
    const text = editRuleFile(base, {
      group,
      previous: previous && ruleOf(previous),
      rule: rule && ruleOf(rule),
    });
    if (text !== undefined) return text;
  } catch (error) {
    throw isInvalidDocument(error) ? new ConnectError(error.message, Code.InvalidArgument) : error;
  }
  const reason = `the rule ${previous?.name} in ${file} was changed or removed after you opened it: open it again`;
  throw new ConnectError(reason, Code.Aborted);
}

function ruleOf({ kind, name, query, forMs, keepFiringForMs, labels, annotations }: AlertRule): Rule {
  const common = { name, query, labels: Object.entries(labels) };
  if (kind === RuleKind.RECORDING) return { kind: "recording", ...common };
  for (const durationMs of [forMs, keepFiringForMs])
    if (durationMs < 0n)
      throw new InvalidInputError(`expected a duration of at least 0 ms, got ${durationMs}`);
  return {
    kind: "alerting",
    ...common,
    forMs: Number(forMs),
    keepFiringForMs: Number(keepFiringForMs),
    annotations: Object.entries(annotations),
  };
}
