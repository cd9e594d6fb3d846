import { readFile } from "node:fs/promises";
import path from "node:path";
import { ReasonSchema } from "@mon/proto";
import { describe, expect, it } from "vitest";
import { readmeSnippets, runSnippet, snippetTypeErrors } from "../../../../tools/harness/readme-snippets.ts";
import { defaultBatcherOptions, defaultRules } from "../src/index.ts";

const root = path.join(import.meta.dirname, "..");
const readme = await readFile(path.join(root, "README.md"), "utf8");
const formats = await readFile(path.join(root, "../../../docs/formats/reports.md"), "utf8");
const snippets = await readmeSnippets(root);

/** Rows of a page's tables, by the first cell's names. */
function rows(page: string): Map<string, string[]> {
  const table = [...page.matchAll(/^\| (`.*?) +\|(.*)\|$/gm)];
  return new Map(
    table.flatMap(([, names, rest]) =>
      [...names!.matchAll(/`(\w+)`/g)].map((name) => [name[1]!, rest!.split("|").map((cell) => cell.trim())]),
    ),
  );
}

describe("the README", () => {
  it("has snippets that type-check", async () => {
    expect(snippets).toHaveLength(1);
    expect(await snippetTypeErrors(root, snippets)).toBe("");
  });

  it.each(snippets)("has a snippet at line $line that prints what it says", async ({ code, prints }) => {
    expect(await runSnippet(root, code)).toEqual(prints);
  });

  it("leads to a page that lists every reason of the protocol", () => {
    expect(readme).toContain("/docs/formats/reports.md)");
    const reasons = ReasonSchema.values.map(({ name }) => name.replace("REASON_", "").toLowerCase());
    const listed = [...rows(formats)]
      .filter(([, [what]]) => /^(report|batch|sample)$/.test(what!))
      .map(([name]) => name);
    expect(listed).toEqual(reasons.filter((name) => name !== "unspecified"));
  });

  it("lists every rule and option with its default", () => {
    const shown = (value: unknown): string =>
      typeof value === "number" ? value.toLocaleString("en") : Array.isArray(value) ? "none" : `\`${value}\``;
    for (const [name, value] of Object.entries({ ...defaultRules, ...defaultBatcherOptions })) {
      expect([name, rows(readme).get(name)?.[0]]).toEqual([name, shown(value)]);
    }
  });
});
