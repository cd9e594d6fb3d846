import { readFile } from "node:fs/promises";
import path from "node:path";
import { describe, expect, it } from "vitest";
import { readmeSnippets, runSnippet, snippetTypeErrors } from "../../../tools/harness/readme-snippets.ts";

const root = path.join(import.meta.dirname, "..");
const readme = await readFile(path.join(root, "README.md"), "utf8");
const errors = await readFile(path.join(root, "src/errors.ts"), "utf8");
const snippets = await readmeSnippets(root);

describe("the README", () => {
  it("has snippets that type-check", async () => {
    expect(snippets).toHaveLength(1);
    expect(await snippetTypeErrors(root, snippets)).toBe("");
  });

  it.each(snippets)("says at line $line what its snippet prints", async ({ code, prints }) => {
    expect(await runSnippet(root, code)).toEqual(prints);
  });

  it("lists every error code", () => {
    const codes = new Set([...errors.matchAll(/^ {2}\| "(PROMQL_\w+)"/gm)].map(([, code]) => code));
    expect(new Set([...readme.matchAll(/^\| `(PROMQL_\w+)`/gm)].map(([, code]) => code))).toEqual(codes);
  });
});
