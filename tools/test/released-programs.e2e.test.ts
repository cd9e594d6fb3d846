import { readdir, readFile } from "node:fs/promises";
import path from "node:path";
import { describe, expect, it } from "vitest";
import { publicLibraryFolders } from "../build/workspaces.mjs";
import { readmeSnippets, runSnippet, snippetsIn, snippetTypeErrors } from "../harness/readme-snippets.ts";

const tools = path.join(import.meta.dirname, "..");
const root = path.join(tools, "..");
const releases = path.join(import.meta.dirname, "fixtures/released");

/** The snippets in the current READMEs, which each package's own tests already run. */
const current = new Set<string>();
for (const folder of publicLibraryFolders(root))
  for (const { code } of await readmeSnippets(path.join(root, folder))) current.add(code);

describe.each(await readdir(releases))("the programs of %s", async (name) => {
  const programs = snippetsIn(await readFile(path.join(releases, name), "utf8"));

  it("type-check", async () => {
    expect(await snippetTypeErrors(tools, programs)).toBe("");
  });

  it.each(programs.filter(({ code }) => !current.has(code)))(
    "print what they did: line $line",
    async ({ code, prints }) => {
      expect(await runSnippet(tools, code)).toEqual(prints);
    },
  );
});
