import { describe, expect, it } from "vitest";
import { parseRuleFile } from "../src/index.ts";
import { editRuleFile } from "../src/rules/edit-rule-file.ts";

const head = "apiVersion: monitoring.coreos.com/v1\nkind: PrometheusRule";
const spec = "{ groups: [{ name: g, rules: [{ record: r, expr: 1 }] }] }";

function object(name: string, itsSpec = spec): string {
  return `${head}\nmetadata: { name: ${name}, namespace: ops, labels: { role: rules } }\nspec: ${itsSpec}\n`;
}

function namesOf(text: string): string[] {
  const { groups, problems } = parseRuleFile(text);
  expect(problems).toEqual([]);
  return groups.map(({ name }) => name);
}

describe("a PrometheusRule", () => {
  it("has the rules of its spec, without the field for Thanos", () => {
    const withStrategy = spec.replace("name: g", "name: g, partial_response_strategy: warn");
    expect(parseRuleFile(object("a", withStrategy))).toEqual(parseRuleFile(spec));
    expect(parseRuleFile(withStrategy).problems).toHaveLength(1);
  });

  it("is found among other documents and in a List, where a group's name may recur", () => {
    const service = "apiVersion: v1\nkind: ServiceMonitor\nspec: { endpoints: [] }\n";
    expect(namesOf(["# rendered\n", object("a"), service, object("b"), ""].join("---\n"))).toEqual([
      "g",
      "g (ops/b)",
    ]);
    const items = ["a", "b"].map((name) => `- ${object(name).trimEnd().replaceAll("\n", "\n  ")}\n`);
    expect(namesOf(`apiVersion: v1\nitems:\n${items.join("")}kind: List\n`)).toEqual(["g", "g (ops/b)"]);
  });

  it("has its problems at their lines in the file", () => {
    const { groups, problems } = parseRuleFile(
      `${object("a")}---\n${object("b", spec.replace("expr", "exp"))}`,
    );
    expect(groups).toEqual([]);
    expect(problems.map(({ line }) => line)).toEqual([9, 9]);
  });

  it("is not taken for an empty file when it is inside a ConfigMap", () => {
    const text = `apiVersion: v1\nkind: ConfigMap\ndata:\n  a: |\n    kind: PrometheusRule\n`;
    expect(parseRuleFile(text).problems).toMatchObject([
      { message: expect.stringContaining("without a PrometheusRule") },
    ]);
  });

  it("can be edited if it is the only object of its file", () => {
    const edit = { group: "h", rule: { kind: "recording", name: "s", query: "2", labels: [] } } as const;
    const edited = editRuleFile(object("a"), edit)!;
    expect(edited).toContain(head);
    expect(namesOf(edited)).toEqual(["g", "h"]);
    expect(() => editRuleFile(`${object("a")}---\n${object("b")}`, edit)).toThrow(
      "several Kubernetes objects",
    );
  });
});
