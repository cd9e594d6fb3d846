import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { API } from "@typescript/native/unstable/async";

/** A TypeScript snippet of a README. */
export interface ReadmeSnippet {
  /** The line of the README on which it begins, from 1. */
  readonly line: number;
  readonly code: string;
  /** The expected output: the ```` ```text ```` block after the snippet, or else the comment after each `console.log(…);`. */
  readonly prints: readonly string[];
}

/** The snippets of a package's README: its ```` ```ts ```` blocks, in order, except those after a comment `<!-- not run: REASON -->`. */
export async function readmeSnippets(packageRoot: string): Promise<ReadmeSnippet[]> {
  const markdown = await readFile(path.join(packageRoot, "README.md"), "utf8");
  return snippetsIn(markdown.replace(/^(<!-- not run: .*-->\n+```)ts$/gm, "$1"));
}

/** The snippets of a text in Markdown, in order. */
export function snippetsIn(markdown: string): ReadmeSnippet[] {
  return [...markdown.matchAll(/^```ts\n(.*?)^```\n(?:\s*^```text\n(.*?)^```$)?/gms)].map((block) => {
    const [, code, shown] = block;
    return {
      line: markdown.slice(0, block.index).split("\n").length + 1,
      code: code!,
      prints: shown === undefined ? claimsOf(code!) : linesOf(shown),
    };
  });
}

function claimsOf(code: string): string[] {
  return [...code.matchAll(/^.*\bconsole\.log\([\s\S]*?\); \/\/ (.*)$/gm)].map((claim) => claim[1]!);
}

/** Lines without the empty ones at the end. */
function linesOf(text: string): string[] {
  return text === "" ? [] : text.trimEnd().split("\n");
}

/**
 * Runs a snippet in the package's folder against the sources, and returns the lines that it prints.
 *
 * @throws when it fails, with what it wrote to standard error
 */
export async function runSnippet(packageRoot: string, code: string): Promise<string[]> {
  const flags = [
    "--conditions=@mon/source",
    "--no-warnings",
    "--input-type=module-typescript",
    "--eval",
    code,
  ];
  // The environment may ask for colours, which a README does not have.
  const env = { ...process.env, FORCE_COLOR: "0" };
  const { stdout } = await promisify(execFile)(process.execPath, flags, { cwd: packageRoot, env });
  return linesOf(stdout);
}

/**
 * Type-checks snippets with the package's compiler options.
 *
 * @returns the compiler's errors, or an empty string
 */
export async function snippetTypeErrors(
  packageRoot: string,
  snippets: readonly ReadmeSnippet[],
): Promise<string> {
  // The folder is inside the package, so that imports resolve, and in `.reports`, which other tools ignore.
  await mkdir(path.join(packageRoot, ".reports"), { recursive: true });
  const folder = await mkdtemp(path.join(packageRoot, ".reports", "readme-"));
  try {
    for (const { line, code } of snippets) await writeFile(path.join(folder, `line-${line}.ts`), code);
    const config = {
      extends: path.join(packageRoot, "tsconfig.json"),
      // Snippets may use every language feature that Node supports.
      compilerOptions: { noUnusedLocals: false, lib: ["esnext"] },
      include: [folder],
    };
    await writeFile(path.join(folder, "tsconfig.json"), JSON.stringify(config));
    return (await findingsIn(folder, snippets)).join("\n");
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** Uses the compiler's API, because its command would also check all the sources that the snippets import. */
async function findingsIn(folder: string, snippets: readonly ReadmeSnippet[]): Promise<string[]> {
  const tsconfig = path.join(folder, "tsconfig.json");
  const api = new API({ cwd: folder });
  try {
    const { program } = (await api.updateSnapshot({ openProjects: [tsconfig] })).getProject(tsconfig)!;
    const findings = (await program.getConfigFileParsingDiagnostics()).map(({ text }) => text);
    for (const { line, code } of snippets) {
      const file = path.join(folder, `line-${line}.ts`);
      const diagnostics = [
        ...(await program.getSyntacticDiagnostics(file)),
        ...(await program.getSemanticDiagnostics(file)),
      ];
      for (const { pos, text } of diagnostics)
        findings.push(`line ${line + code.slice(0, pos).split("\n").length - 1}: ${text}`);
    }
    return findings;
  } finally {
    await api.close();
  }
}
