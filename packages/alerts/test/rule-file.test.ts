import { describe, expect, it } from "vitest";
import { parseRuleFile } from "../src/index.ts";

const placesOf = (text: string): string[] =>
  parseRuleFile(text).problems.map(({ line, column, message }) => `${line}:${column}: ${message}`);

describe("a rule file", () => {
  it("has groups with their rules, and labels of a group on each of them", () => {
    const { groups } = parseRuleFile(`
groups:
  - name: hosts
    interval: 30s
    query_offset: 10s
    limit: 5
    labels: { team: web, severity: low }
    rules:
      - { record: job:up:sum, expr: sum by (job) (up) }
      - { alert: Down, expr: up == 0, for: 1m30s, labels: { severity: 1 }, annotations: { summary: down } }
`);
    const labels = [["team", "web"]];
    expect(groups).toEqual([
      {
        name: "hosts",
        intervalMs: 30_000,
        queryOffsetMs: 10_000,
        limit: 5,
        rules: [
          {
            kind: "recording",
            name: "job:up:sum",
            query: "sum by (job) (up)",
            labels: [...labels, ["severity", "low"]],
          },
          {
            kind: "alerting",
            name: "Down",
            query: "up == 0",
            forMs: 90_000,
            keepFiringForMs: 0,
            labels: [...labels, ["severity", "1"]],
            annotations: [["summary", "down"]],
          },
        ],
      },
    ]);
  });

  it("names the line and the column of each problem, in queries too", () => {
    const text = `groups:
  - name: a
    rules:
      - alert: A
        expr: |
          up ==
            0 +* 1
      - alert: B
        expr: 'sum(up'
        for: soon
        annotations:
          summary: "{{ $label.a }}"
`;
    expect(placesOf(text)).toEqual([
      '7:16: could not parse expression: parse error: unexpected "*"',
      "9:19: could not parse expression: parse error: unclosed left parenthesis: it needs a closing )",
      '10:14: not a valid duration string: "soon"',
      '12:20: annotation "summary": undefined variable "$label"',
    ]);
  });

  it("has no groups while there are problems", () => {
    expect(parseRuleFile("groups: [{name: a, rules: [{alert: A, expr: up}, {alert: B}]}]").groups).toEqual(
      [],
    );
  });

  it("keeps the text of quoted strings whose lines are not indented, and the places after them", () => {
    const text = `groups:
- name: a
  rules:
  - alert: A
    expr: 'sum(
  up
)'
    annotations:
      summary: "It\\'s
      down"
`;
    expect(parseRuleFile(text).groups[0]?.rules).toMatchObject([
      { query: "sum( up )", annotations: [["summary", "It's down"]] },
    ]);
    expect(placesOf(`${text}    for: soon\n`)).toEqual(['11:10: not a valid duration string: "soon"']);
  });

  it("accepts any UTF-8 name, as Prometheus 3 does", () => {
    const { groups } = parseRuleFile(`
groups:
  - name: a
    labels: { k8s.cluster: a }
    rules:
      - { record: http.requests, expr: 'label_replace(up, "a.b", "c", "", "")', labels: { größe: b } }
      - { alert: A, record: null, expr: up, annotations: { runbook-url: c } }
`);
    expect(groups[0]?.rules).toMatchObject([
      {
        name: "http.requests",
        labels: [
          ["k8s.cluster", "a"],
          ["größe", "b"],
        ],
      },
      { kind: "alerting", annotations: [["runbook-url", "c"]] },
    ]);
  });

  it.each([
    ["groups: [{name: a, rules: *rules}]", '1:27: unknown anchor "rules"'],
    ["groups: [&a {<<: *a}]", "1:13: groupname must not be empty"],
    ["groups:\n- name: a\n\trules: []", "3:1: the line has a tab before the text: indent it with spaces"],
  ])("reports one problem for %j", (text, problem) => {
    expect(placesOf(text)).toEqual([problem]);
  });

  it("is refused with a second document, which Prometheus leaves out without a word", () => {
    expect(placesOf("groups: []\n---\ngroups: []\n")).toEqual([expect.stringContaining("2:1: ")]);
  });
});
