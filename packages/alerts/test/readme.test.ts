import path from "node:path";
import { expect, it } from "vitest";
import { readmeSnippets, runSnippet, snippetTypeErrors } from "../../../tools/harness/readme-snippets.ts";

const root = path.join(import.meta.dirname, "..");
const snippets = await readmeSnippets(root);

it("the README's snippet type-checks", async () => {
  expect(snippets).toHaveLength(1);
  expect(await snippetTypeErrors(root, snippets)).toBe("");
});

it.each(snippets)("the README says at line $line what its snippet prints", async ({ code, prints }) => {
  expect(await runSnippet(root, code)).toEqual(prints);
});
