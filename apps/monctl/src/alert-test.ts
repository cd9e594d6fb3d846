import { glob } from "node:fs/promises";
import path from "node:path";
import { parseRuleTestFile, type RuleTestFailure, runRuleTest } from "@mon/alerts";
import { MonctlError, problemsError } from "./errors.ts";
import { readTextFile } from "./named-file.ts";
import { problemLines, readRuleFiles } from "./rule-files.ts";
import { printable } from "./text.ts";
import { formatDuration } from "./time.ts";
import type { View } from "./view.ts";

/** A rule test and its failed assertions. */
interface TestResult {
  readonly file: string;
  readonly line: number;
  readonly name: string;
  readonly failures: readonly RuleTestFailure[];
}

/**
 * Runs rule tests in promtool's format.
 *
 * @param patterns - regular expressions, one of which the name of a test must match; empty to run all tests
 * @throws {MonctlError} MONCTL_USAGE for an invalid file or pattern
 */
export async function runTestFiles(
  files: readonly string[],
  patterns: readonly string[],
): Promise<TestResult[]> {
  const names = namePattern(patterns);
  const results: TestResult[] = [];
  for (const file of files) {
    const parsed = parseRuleTestFile(await readTextFile(file, file));
    if (parsed.problems.length > 0) throw problemsError(problemLines(file, parsed.problems));
    const groups = await readRuleFiles(await filesOf(parsed.ruleFiles, file));
    for (const test of parsed.tests.filter(({ name }) => names.test(name))) {
      const failures = await runRuleTest(test, parsed, groups);
      results.push({ file, line: test.line, name: test.name, failures });
    }
  }
  if (results.length === 0 && patterns.length > 0)
    throw new MonctlError("MONCTL_USAGE", `no test has a name that matches --run ${patterns.join("|")}`);
  return results;
}

function namePattern(patterns: readonly string[]): RegExp {
  try {
    return new RegExp(patterns.join("|"));
  } catch (cause) {
    throw new MonctlError("MONCTL_USAGE", `--run: ${(cause as SyntaxError).message}`, { cause });
  }
}

/** Returns each file that the patterns match once. Patterns are relative to the test file. */
async function filesOf(patterns: readonly string[], testFile: string): Promise<string[]> {
  const files: string[] = [];
  for (const pattern of patterns) {
    // The directory is passed as `cwd`, not in the pattern, because its name may contain glob characters such as `[`.
    const cwd = path.dirname(testFile);
    const found: string[] = [];
    for await (const match of glob(pattern, { cwd })) found.push(path.resolve(cwd, match));
    if (found.length === 0) throw new MonctlError("MONCTL_USAGE", `${testFile}: no file matches ${pattern}`);
    files.push(...found.sort());
  }
  return [...new Set(files)];
}

export function testView(results: readonly TestResult[]): View {
  const failed = results.filter(({ failures }) => failures.length > 0);
  const placeOf = ({ file, line, name }: TestResult): string =>
    `${file}:${line}${name === "" ? "" : ` ${name}`}`;
  return {
    document: { tests: results },
    rows: results,
    ids: failed.map(placeOf),
    notes: [],
    table: ({ style }) =>
      [
        ...failed.flatMap((result) => [
          style("bad", `failed ${placeOf(result)}`),
          ...result.failures.flatMap(failureLines),
        ]),
        `${results.length - failed.length} of ${results.length} tests passed`,
      ]
        .map((line) => `${line}\n`)
        .join(""),
  };
}

function failureLines({ subject, atMs, expected, got }: RuleTestFailure): string[] {
  const list = (title: string, items: readonly string[]): string[] =>
    items.length === 0 ? [`    ${title} nothing`] : items.map((item) => `    ${title} ${printable(item)}`);
  return [
    `  ${printable(subject)} at ${atMs === 0 ? "0s" : formatDuration(atMs)}`,
    ...(expected === undefined ? [] : list("expected", expected)),
    ...list(expected === undefined ? "error:" : "got     ", got),
  ];
}
