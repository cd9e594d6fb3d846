import { create } from "@bufbuild/protobuf";
import type { ClusterState } from "@mon/cluster";
import { AlertRuleSchema, EditRuleRequestSchema, RuleGroupSchema } from "@mon/proto";
import { LocalLog } from "@mon/shared-state";
import { expect, it } from "vitest";
import { type AlertAgreement, openAgreement } from "../src/agreement.ts";
import { authoredRules, editRule } from "../src/edit-rule.ts";

const place = { file: "console", group: "console" };
const ruleOf = (name: string, query = "up") => create(AlertRuleSchema, { name, query });

/** Ann creates A and B, and Bob changes B. */
async function authorsAfterEdits(agreement: AlertAgreement): Promise<string[]> {
  for (const [author, edit] of [
    ["ann", { rule: ruleOf("A") }],
    ["ann", { rule: ruleOf("B") }],
    ["bob", { previous: ruleOf("B"), rule: ruleOf("B", "up == 0") }],
  ] as const)
    await editRule(agreement, create(EditRuleRequestSchema, { ...place, ...edit }), author);
  const rules = [ruleOf("A"), ruleOf("B", "up == 0")];
  const group = create(RuleGroupSchema, { file: place.file, name: place.group, rules });
  return authoredRules(agreement, group).map(({ changedBy }) => changedBy);
}

it("keeps the author of a rule when another rule of its file changes", async () => {
  const agreement = openAgreement(new LocalLog(() => undefined), () => 1);
  expect(await authorsAfterEdits(agreement)).toEqual(["ann", "bob"]);
});

it("stores only the author of the file while the cluster has a member of 0.5", async () => {
  const state = { commandVersion: 14 } as ClusterState;
  const agreement = openAgreement(new LocalLog(() => undefined), () => 1, { state });
  expect(await authorsAfterEdits(agreement)).toEqual(["", ""]);
  expect(agreement.machine.ruleChanges.get("console")).toEqual({ changedBy: "bob", changedAtMs: 1 });
});
