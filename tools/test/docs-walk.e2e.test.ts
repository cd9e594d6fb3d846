import { execFile } from "node:child_process";
import { globSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { beforeAll, describe, expect, it } from "vitest";
import { packFolders } from "../build/tarballs.ts";
import { type Block, blocksOf, scriptOf } from "../harness/docs-walk/blocks.ts";
import { ensureTestPrograms, resolveNode, root } from "../setup.mjs";

/** The guides that need several machines have tests of the same names. */
const guides = globSync("docs/guides/*.md", { cwd: root }).filter(
  (page) => !/\/(production|redis-sentinel)\.md$/.test(page),
);
const pages = [
  "alertmanager-api",
  "api",
  "backup",
  "clusters",
  "delete",
  "discovery",
  "export",
  "hosts",
  "import",
  "install",
  "migration",
  "operations",
  "promql",
  "recovery",
  "redis",
  "scaling",
  "security",
  "usage",
]
  .map((name) => `docs/${name}.md`)
  .concat(guides, "README.md", "README.zh-CN.md");
const sandbox = path.join(root, "tools/harness/docs-walk/sandbox.sh");

/** The folder with the product's tarball, its unpacked contents, and their compile cache. */
let unpacked: string;

beforeAll(async () => {
  // A direct call of Vitest skips the set-up, and a page would wait for minutes for a program that is missing.
  await ensureTestPrograms(["node-exporter", "promtool", "vmagent"]);
  unpacked = await mkdtemp(path.join(os.tmpdir(), "mon-docs-package-"));
  const [tarball] = await packFolders(["apps/mon/dist"], unpacked);
  await promisify(execFile)("tar", ["-xzf", tarball!.filename], { cwd: unpacked });
  await mkdir(path.join(unpacked, "compiled"));
  return () => rm(unpacked, { recursive: true });
});

async function readBlocks(page: string): Promise<Block[]> {
  return blocksOf(await readFile(path.join(root, page), "utf8"));
}

/**
 * Runs the marked blocks of a page in a sandbox.
 *
 * @returns the output if a command failed, or else an empty string
 */
async function walk(page: string): Promise<string> {
  const directory = await mkdtemp(path.join(os.tmpdir(), "mon-docs-"));
  try {
    const script = path.join(directory, "page.sh");
    const machine = path.join(directory, "machine");
    await writeFile(script, scriptOf(page, await readBlocks(page)));
    const env = {
      ...process.env,
      DOCS_NODE: resolveNode(),
      DOCS_PACKAGE: path.join(unpacked, "package"),
      DOCS_COMPILE_CACHE: path.join(unpacked, "compiled"),
    };
    await promisify(execFile)(sandbox, [machine, script], { env });
    return "";
  } catch (error) {
    if (!(error instanceof Error) || !("stderr" in error)) throw error;
    return String(error.stderr);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

// Each page runs in its own sandbox.
describe.concurrent.each(pages)("%s", (page) => {
  it("says of each block whether it is run, or why not", async () => {
    const unmarked = (await readBlocks(page)).filter(({ isRun, reason }) => !isRun && reason === "");
    expect(unmarked.map(({ line, code }) => `${page}:${line}: ${code.split("\n")[0]}`)).toEqual([]);
  });

  it("has commands that run as they are written", { timeout: 600_000 }, async () => {
    expect(await walk(page)).toBe("");
  });
});

it("blocks are found fenced and indented, with the mark before them", () => {
  const text = [
    ..."<!-- run -->|```sh|a|```|<!-- run, after:|b|-->||    c||      d|text".split("|"),
    ..."<!-- not run: no e -->||    e||```yaml|f: 1|```||    g|  - a list|    of text".split("|"),
  ].join("\n");
  expect(blocksOf(text)).toEqual([
    { line: 3, code: "a", isRun: true, preparation: "", reason: "" },
    { line: 9, code: "c\n\n  d", isRun: true, preparation: "b", reason: "" },
    { line: 15, code: "e", isRun: false, preparation: "", reason: "no e" },
    { line: 21, code: "g", isRun: false, preparation: "", reason: "" },
  ]);
});
