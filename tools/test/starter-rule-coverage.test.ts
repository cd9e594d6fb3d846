import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseRuleFile, starterRules } from "@mon/alerts";
import { expect, test } from "vitest";
import { testTitles } from "../checks/test-titles.ts";
import { root } from "../setup.mjs";

test("each starter rule has an end-to-end test in which it fires and ends", () => {
  const tested = globSync("apps/broker/test/*.e2e.test.ts", { cwd: root })
    .flatMap((file) => [...testTitles(file, readFileSync(join(root, file), "utf8"))])
    .filter((title) => /\bfires?\b/.test(title) && /\bends?\b/.test(title))
    .flatMap((title) => title.split(/\W+/));
  const names = Object.values(starterRules)
    .flatMap((text) => parseRuleFile(text).groups)
    .flatMap(({ rules }) => rules.map(({ name }) => name));
  expect(names).not.toEqual([]);
  expect(
    names.filter((name) => !tested.includes(name)),
    'add a test with the title "NAME fires when …, and ends when …"; see CONTRIBUTING.md',
  ).toEqual([]);
});
