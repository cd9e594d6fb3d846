import { mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { dataStartMs, startBroker, type TestBroker } from "./support/broker.ts";
import { runToEnd } from "./support/run.ts";

let broker: TestBroker;
let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(path.join(os.tmpdir(), "monctl-alert-"));
  broker = await startBroker();
});
afterAll(async () => {
  await broker[Symbol.asyncDispose]();
  await rm(folder, { recursive: true });
});

const write = async (name: string, text: string): Promise<string> => {
  const file = path.join(folder, name);
  await writeFile(file, text);
  return file;
};

const rules = `
groups:
  - name: hosts
    rules:
      - { record: busy, expr: sum by (instance) (system_cpu_utilization_ratio) > 0.4 }
      - { alert: Busy, expr: busy, annotations: { summary: "{{ $labels.instance }} is busy" } }
      - { alert: Idle, expr: busy < 0 }
`;

describe("alert test", () => {
  it("runs promtool's tests of rules, and says what did not hold", async () => {
    await write("rules.yaml", rules);
    const test = (annotation: string): string => `
rule_files: ["rules*.yaml"]
tests:
  - name: a busy host
    input_series: [{ series: 'system_cpu_utilization_ratio{instance="a"}', values: "0.5" }]
    alert_rule_test:
      - eval_time: 0m
        alertname: Busy
        exp_alerts: [{ exp_labels: { instance: a }, exp_annotations: { summary: ${annotation} } }]
`;
    const good = await write("good.yaml", test("a is busy"));
    expect(await runToEnd(["alert", "test", good])).toMatchObject({
      code: 0,
      stdout: "1 of 1 tests passed\n",
    });
    const bad = await write("bad.yaml", test("b is busy"));
    const { code, stdout } = await runToEnd(["alert", "test", good, bad]);
    expect(code).toBe(1);
    expect(stdout.split("\n")).toEqual([
      `failed ${bad}:4 a busy host`,
      "  Busy at 0s",
      '    expected labels {alertname="Busy", instance="a"}, annotations {"summary":"b is busy"}',
      '    got      labels {alertname="Busy", instance="a"}, annotations {"summary":"a is busy"}',
      "1 of 2 tests passed",
      "",
    ]);
  });

  it("says what rules would have raised on a broker's data", async () => {
    const file = await write("rules.yaml", rules);
    const args = ["alert", "test", file, "--since", "-2m", "--broker", broker.url];
    const { code, stdout } = await runToEnd(args, { now: dataStartMs + 60_000 });
    expect(code).toBe(0);
    const [title, busy, idle] = stdout.split("\n");
    expect(title).toMatch(/^ALERT +FIRED +FOR +FIRST +LAST +LAST LABELS$/);
    expect(busy).toMatch(/^Busy +\d .* instance=web-\d$/);
    expect(idle).toMatch(/^Idle +0$/);
  });

  it("prints each problem of each rule file on its own line", async () => {
    const first = await write("first.yaml", "groups: [{name: a, rules: [{alert: A}, {expr: up}]}]");
    const second = await write("second.yaml", "groups: [{}]");
    const { code, stderr } = await runToEnd(["alert", "test", first, second, "--since", "1h"]);
    expect(code).toBe(2);
    expect(stderr.split("\n")).toEqual([
      expect.stringContaining("3 problems:"),
      expect.stringContaining(`${first}:1:28: field 'expr' must be set in rule`),
      expect.stringContaining(`${first}:1:40: one of 'record' or 'alert' must be set`),
      expect.stringContaining(`${second}:1:10: groupname must not be empty`),
      "",
    ]);
  });

  it("runs the tests that --run names, and loads a rule file once if two patterns match it", async () => {
    await write("always.yaml", "groups: [{name: a, rules: [{alert: A, expr: vector(1)}]}]");
    const tests =
      "[{name: good, alert_rule_test: [{alertname: A, exp_alerts: [{}]}]}, {name: bad, alert_rule_test: [{alertname: A}]}]";
    const file = await write("two.yaml", `{rule_files: [always.yaml, "alway?.yaml"], tests: ${tests}}`);
    expect(await runToEnd(["alert", "test", file, "--run", "^go"])).toMatchObject({
      code: 0,
      stdout: "1 of 1 tests passed\n",
    });
    expect((await runToEnd(["alert", "test", file, "--run", "^go", "--run", "bad"])).code).toBe(1);
    expect((await runToEnd(["alert", "test", file, "--run", "typo"])).code).toBe(2);
  });
});
