import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { linkTests, statedIds, testedIds } from "../checks/guarantees.ts";
import { testTitles } from "../checks/test-titles.ts";
import { root } from "../setup.mjs";

const pagePath = path.join(root, "docs", "guarantees.md");
const page = fs.readFileSync(pagePath, "utf8");

/** The test files, including the store's conformance suite, which is in `src` because it is published. */
const testFiles = [
  "{packages,packages/broker-parts,packages/support,apps}/*/test/**/*.test.ts",
  "packages/store/src/conformance/*.ts",
  "tools/test/*.test.ts",
];

const titles = new Map(
  fs
    .globSync(testFiles, { cwd: root })
    .sort()
    .map((file) => [file, testTitles(file, fs.readFileSync(path.join(root, file), "utf8"))]),
);
const tested = testedIds(titles);

function numbered(letter: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${letter}${i + 1}`);
}

test("docs/guarantees.md has each promise, degraded mode and rule once, and each has a test (P8)", () => {
  const removed = ["R14", "R15", "R17"];
  const ids = [...numbered("P", 17), ...numbered("D", 6), ...numbered("R", 37)].filter(
    (id) => !removed.includes(id),
  );
  expect(statedIds(page)).toEqual(ids);
  expect([...tested.keys()].sort()).toEqual(ids.sort());
});

test("docs/guarantees.md links the tests whose titles have an id; `-u` updates the links", async () => {
  await expect(linkTests(page, tested)).toMatchFileSnapshot(pagePath);
});

test("the links follow the titles, and the text stays", () => {
  const text = "# Page\n\n- **P1** It is\n  so.\n- **D2** And so.\n  Tests: [x](../x)\n- **R3** And so.\n";
  const files = testedIds(
    new Map([
      ["packages/a/test/b.test.ts", ["is so (P1, D2)"]],
      ["tools/test/c.test.ts", ["D2: is, R3"]],
    ]),
  );
  const linked = linkTests(text, files);
  const a = "[a/b](../packages/a/test/b.test.ts)";
  expect(linked).toBe(
    `# Page\n\n- **P1** It is\n  so.\n  Tests: ${a}\n- **D2** And so.\n  Tests: ${a}, [tools/c](../tools/test/c.test.ts)\n- **R3** And so.\n`,
  );
  expect(linkTests(linked, files)).toBe(linked);
});

test("titles are those of tests, also of tables of them", () => {
  const text =
    'it("is so", () => {}); test.each([1])("%i is so", { timeout: 1 }, () => {}); expect("not").toBe(1);';
  expect(testTitles("x.test.ts", text)).toEqual(new Set(["is so", "%i is so"]));
});
