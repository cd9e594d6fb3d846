import { readFile } from "node:fs/promises";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { readmeSnippets, runSnippet, snippetTypeErrors } from "../../../tools/harness/readme-snippets.ts";
import { defaults } from "../src/options.ts";

const packageDirectory = path.join(import.meta.dirname, "..");
const snippets = await readmeSnippets(packageDirectory);

describe("the README", () => {
  test("begins with a cluster in under 60 lines", () => {
    expect(snippets[0]!.code.trimEnd().split("\n").length).toBeLessThan(60);
  });

  test("has a snippet that type-checks and prints something", async () => {
    expect(snippets).toHaveLength(1);
    expect(snippets.filter(({ prints }) => prints.length === 0)).toEqual([]);
    expect(await snippetTypeErrors(packageDirectory, snippets)).toBe("");
  });

  test.each(snippets)("has a snippet at line $line that prints what it says", async ({ code, prints }) => {
    expect(await runSnippet(packageDirectory, code)).toEqual(prints);
  });

  test("lists every option once", async () => {
    const readme = await readFile(path.join(packageDirectory, "README.md"), "utf8");
    const [, table] = /## Options\n(.*?)\n## /s.exec(readme)!;
    const listed = [...table!.matchAll(/^\| (`.*?) +\|/gm)].flatMap(([, names]) => names!.match(/\w+/g)!);
    expect(listed.sort()).toEqual(Object.keys(defaults).sort());
  });
});
