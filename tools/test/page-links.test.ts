import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { repositoryUrl, withAbsoluteLinks } from "../build/absolute-links.ts";
import { publishedFolders } from "../build/workspaces.mjs";
import { brokenLinks } from "../checks/page-links.ts";
import { root } from "../setup.mjs";

const read = (file: string): string => fs.readFileSync(path.join(root, file), "utf8");
const exists = (file: string): boolean => fs.existsSync(path.join(root, file));

function readPages(...patterns: string[]): Map<string, string> {
  return new Map(fs.globSync(patterns, { cwd: root }).map((file) => [file, read(file)]));
}

test("every link of the pages leads to a file and a heading that exist", () => {
  const pages = readPages(
    "*.md",
    "docs/**/*.md",
    "{packages,packages/broker-parts,packages/support,apps}/*/{README,CHANGELOG}.md",
  );
  expect(brokenLinks(pages, exists)).toEqual([]);
});

test("the manual's index lists every guide and reference page", () => {
  const index = read("docs/README.md");
  const pages = fs.globSync(["*.md", "guides/*.md"], { cwd: path.join(root, "docs") });
  expect(pages.filter((page) => page !== "README.md" && !index.includes(`](${page})`))).toEqual([]);
});

test("a link to a missing file or heading is found", () => {
  const a =
    "# A `b`, c\n\n[ok](docs/b.md#a-b-c) [ok](#a-b-c) [web](https://a.example/b)\n\n```sh\n[no](link)\n```\n";
  const pages = new Map([
    ["a.md", `${a}[gone](docs/c.md) [wrong](docs/b.md#c)`],
    ["docs/b.md", "## A b, c\n\n[up](../a.md#none)"],
  ]);
  expect(brokenLinks(pages, (file) => pages.has(file))).toEqual([
    "a.md: docs/c.md",
    "a.md: docs/b.md#c",
    "docs/b.md: ../a.md#none",
  ]);
});

test("the pages that libraries publish have no links that work only in the repository", () => {
  const patterns = publishedFolders(root).map((folder) => `${folder}/{README,CHANGELOG}.md`);
  for (const file of fs.globSync(patterns, { cwd: root })) {
    const page = read(file);
    expect(page, file).toBe(withAbsoluteLinks(page, path.dirname(file)));
  }
});

test("a relative link becomes absolute, and is still checked", () => {
  const kept = "# A\n[here](#a) [web](https://a.example)\n```ts\ncalls[0](x)\n```\n";
  const page = withAbsoluteLinks(`${kept}[ok](a.md#a) [gone](../b.md)`, "docs");
  expect(page).toBe(`${kept}[ok](${repositoryUrl}docs/a.md#a) [gone](${repositoryUrl}b.md)`);
  expect(brokenLinks(new Map([["docs/a.md", page]]), (file) => file === "docs/a.md")).toEqual([
    `docs/a.md: ${repositoryUrl}b.md`,
  ]);
});
