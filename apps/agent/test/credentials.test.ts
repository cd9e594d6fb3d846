import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { beaconSecretOf, credentialsOf } from "../src/credentials.ts";
import { type Settings, settingsFrom } from "../src/settings.ts";

let directory = "";
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "mon-agent-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

function written(content: string, encoding: BufferEncoding = "utf8"): string {
  const file = join(directory, "file");
  writeFileSync(file, content, encoding);
  return file;
}

function settingsOf(args: readonly string[]): Settings {
  const settings = settingsFrom(args, "1.2.3", { out: () => {}, error: () => {} });
  if ("isUsageError" in settings) throw new Error("expected settings");
  return settings;
}

test.each(["\ufeffmon_token\r\n", " mon_token \n\n"])("a file holds the token that stands in %j", (text) => {
  const { headers } = credentialsOf(settingsOf(["--token-file", written(text)]));
  expect(headers).toEqual({ authorization: "Bearer mon_token" });
});

test("files that are not UTF-8 are refused by name", () => {
  const file = written("\ufeff-----BEGIN CERTIFICATE-----", "utf16le");
  const message = `${file}: expected UTF-8, got `;
  expect(() => credentialsOf(settingsOf(["--token-file", file]))).toThrow(`--token-file, ${message}`);
  expect(() => credentialsOf(settingsOf(["--broker", "https://127.0.0.1:1", "--ca", file]))).toThrow(
    `--ca, ${message}`,
  );
  const args = ["--beacon-secret-file", file, "--listen", "127.0.0.1:0"];
  expect(() => beaconSecretOf(settingsOf(args))).toThrow(`--beacon-secret-file, ${message}`);
});
