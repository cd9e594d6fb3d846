import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { root } from "../setup.mjs";

const folder = path.join(root, "docs", "adr");
const linesOf = (file: string): string[] => fs.readFileSync(path.join(folder, file), "utf8").split("\n");

test("the index lists every decision record once, under its title", () => {
  const records = fs.globSync("*.md", { cwd: folder }).filter((file) => file !== "README.md");
  const expected = records.map((file) => `- [${linesOf(file)[0]!.replace("# ", "")}](${file})`);
  const listed = linesOf("README.md").filter((line) => line.startsWith("- "));
  expect(listed.sort()).toEqual(expected.sort());
});
