import { expect, it } from "vitest";
import { type AlertingRule, parseRuleFile } from "../src/index.ts";
import { editRuleFile } from "../src/rules/edit-rule-file.ts";

const text = `# Owned by the shop team.
groups:
  - name: shop
    labels: { team: shop }
    rules:
      - alert: Slow
        expr: latency > 1 # from the contract
        annotations: &texts
          summary: bad
      - alert: Down
        expr: up == 0
        annotations: *texts
`;
const rulesOf = (file: string) => parseRuleFile(file).groups.flatMap(({ rules }) => rules);
const [slow, down] = rulesOf(text) as [AlertingRule, AlertingRule];
const edit = (previous: AlertingRule, change: Partial<AlertingRule>) =>
  editRuleFile(text, { group: "shop", previous, rule: { ...previous, ...change } });

it("changes only the edited field, and keeps comments and inherited labels", () => {
  expect(edit(slow, { query: "latency > 2" })).toBe(text.replace("> 1", "> 2"));
});

it("creates a file with its first rule, and empties it with its last", () => {
  const rule: AlertingRule = {
    ...slow,
    forMs: 90_500,
    annotations: [
      ["a", "null"],
      ["b", "{{ $value }}: #1\n 中"],
    ],
  };
  const created = editRuleFile("", { group: "new", rule })!;
  expect(rulesOf(created)).toEqual([rule]);
  expect(editRuleFile(created, { group: "new", previous: rule })).toBe("");
});

it("does not overwrite a rule that has changed", () => {
  expect(edit({ ...slow, forMs: 1_000 }, { name: "Slower" })).toBeUndefined();
});

it("replaces an alias, and refuses to change or remove an anchor that others use", () => {
  const change = { annotations: [["summary", "worse"]] } as const;
  expect(rulesOf(edit(down, change)!)).toEqual([slow, { ...down, ...change }]);
  expect(() => edit(slow, change)).toThrow("anchors");
  expect(() => editRuleFile(text, { group: "shop", previous: slow })).toThrow("anchors");
});

it.each([
  [{ query: "up >" }, "could not parse expression"],
  [{ labels: [] }, "inherits"],
  [down, "already has this rule"],
])("refuses %j", (change, message) => {
  expect(() => edit(slow, change)).toThrow(message);
});
