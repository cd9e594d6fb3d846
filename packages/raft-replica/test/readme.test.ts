import path from "node:path";
import { expect, it } from "vitest";
import { readmeSnippets, runSnippet, snippetTypeErrors } from "../../../tools/harness/readme-snippets.ts";

const packageDirectory = path.join(import.meta.dirname, "..");

it("has a README whose program type-checks, and prints what it says", async () => {
  const snippets = await readmeSnippets(packageDirectory);
  expect(snippets).toHaveLength(1);
  expect(await snippetTypeErrors(packageDirectory, snippets)).toBe("");
  expect(await runSnippet(packageDirectory, snippets[0]!.code)).toEqual(snippets[0]!.prints);
});
