import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brokerSchema, loadConfig } from "@mon/config";
import { expect, it } from "vitest";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { ensureConfigFile } from "../src/config-file.ts";

const configOf = (text: string) =>
  loadConfig(brokerSchema, { file: { path: "broker.yaml", text }, defaults: { nodeId: "one" } }).config;

it("creates a private file that sets nothing, and whose examples are valid", async () => {
  await using temp = await TempDirectory.create();
  const file = ensureConfigFile(join(temp.path, "mon", "data"));
  expect(file).toBe(join(temp.path, "mon", "data", "broker.yaml"));
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const text = readFileSync(file, "utf8");
  expect(configOf(text)).toEqual(configOf(""));
  const { alerts } = configOf(text.replace(/^ {2}# (?= *\w+:)/gm, "  "));
  expect([alerts.slack?.url, alerts.email.username]).toEqual([expect.stringContaining("slack"), "mon"]);
});

it.each(["alerts.log: false\n", ""])("keeps an existing file with the content %j", async (text) => {
  await using temp = await TempDirectory.create();
  writeFileSync(join(temp.path, "broker.yaml"), text);
  expect(readFileSync(ensureConfigFile(temp.path), "utf8")).toBe(text);
});
