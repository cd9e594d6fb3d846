import path from "node:path";
import { expect, it } from "vitest";
import { readmeSnippets, runSnippet } from "../../../../tools/harness/readme-snippets.ts";

const root = path.join(import.meta.dirname, "..");

it.each(await readmeSnippets(root))(
  "the README says at line $line what its snippet prints",
  async ({ code, prints }) => {
    expect(await runSnippet(root, code)).toEqual(prints);
  },
);
