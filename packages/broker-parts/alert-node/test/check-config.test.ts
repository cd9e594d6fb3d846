import { mkdtemp, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { brokerSchema, loadConfig } from "@mon/config";
import { expect, it, onTestFinished } from "vitest";
import { checkAlertFiles } from "../src/check-config.ts";

it("finds each problem of rule files and of the body template, and accepts a rule file that is not there yet", async () => {
  const folder = await mkdtemp(path.join(os.tmpdir(), "mon-check-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(path.join(folder, "a.yaml"), "groups: [{}, {name: b, limit: x}]");
  await writeFile(path.join(folder, "b.yaml"), "groups: [{name: Büro}]", "latin1");
  await writeFile(path.join(folder, "c.yaml"), "groups: [{name: Büro}]");
  const bodyFile = path.join(folder, "body");
  await writeFile(bodyFile, "{{ range .Alerts.Resolved }}{{ .EndAt }}{{ end }}");
  const ruleFiles = [path.join(folder, "*.yaml"), path.join(folder, "later.yml")];
  const { alerts } = loadConfig(brokerSchema, { defaults: { nodeId: "a" } }).config;
  const problems = await checkAlertFiles({
    alerts: { ...alerts, ruleFiles, webhook: { ...alerts.webhook, bodyFile } },
  });
  expect(problems.map(({ source, value }) => `${path.basename(source)} ${value}`)).toEqual([
    "a.yaml:1:10 groupname must not be empty",
    'a.yaml:1:31 expected a whole number, got "x"',
    "b.yaml other bytes on line 1",
    "body can't evaluate field EndAt in type template.Alert",
  ]);
});
