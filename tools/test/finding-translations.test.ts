import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseSync, Visitor } from "oxc-parser";
import { expect, it } from "vitest";

const root = join(import.meta.dirname, "../..");
const health = join(root, "packages/broker-parts/server/src/health");
const overview = join(root, "apps/dashboard/src/overview");

/** Returns the strings of a source file, and the fixed parts of its templates. */
function stringsOf(path: string): string[] {
  const strings: string[] = [];
  new Visitor({
    Literal: ({ value }) => void (typeof value === "string" && strings.push(value)),
    TemplateElement: ({ value }) => void strings.push(value.cooked ?? ""),
  }).visit(parseSync(path, readFileSync(path, "utf8")).program);
  return strings;
}

it("has a Chinese title for each kind of finding", () => {
  const [kinds = ""] = /findingKinds = \[[^\]]+/.exec(readFileSync(join(health, "finding.ts"), "utf8")) ?? [];
  const titles = readFileSync(join(overview, "messages.ts"), "utf8");
  const names = kinds.match(/(?<=")\w+(?=")/g)!;
  expect(names.filter((kind) => !titles.includes(` ${kind}: "`))).toEqual([]);
});

it("has a Chinese phrase in finding-phrases.ts for each text of a finding", () => {
  const phrases = stringsOf(join(overview, "finding-phrases.ts")).join("\n");
  // The console shows alerts from their own data.
  const files = readdirSync(health).filter(
    (name) => name.endsWith("findings.ts") && name !== "alert-findings.ts",
  );
  const missing = files
    .flatMap((name) => stringsOf(join(health, name)))
    .flatMap((text) => text.split(/[;:,`'"()[\]{}]/))
    .map((part) => part.trim())
    .filter((part) => part.split(" ").length >= 3 && !part.startsWith("monctl ") && !phrases.includes(part));
  expect(missing).toEqual([]);
});
