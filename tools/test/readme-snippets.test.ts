import path from "node:path";
import { expect, test } from "vitest";
import { snippetsIn, snippetTypeErrors } from "../harness/readme-snippets.ts";

test("a snippet that misuses its package is reported with its line", async () => {
  const markdown = ["```ts", 'import { HashRing } from "@mon/hashring";', "HashRing.missing();", "```", ""];
  const hashring = path.join(import.meta.dirname, "../../packages/hashring");
  expect(await snippetTypeErrors(hashring, snippetsIn(markdown.join("\n")))).toMatch(
    /^line 3: Property 'missing' does not exist/,
  );
});
