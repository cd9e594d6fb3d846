import { type Problem, parseRuleFile, type RuleGroup } from "@mon/alerts";
import { problemsError } from "./errors.ts";
import { readTextFile } from "./named-file.ts";

/** Reads the groups of rule files. @throws {MonctlError} MONCTL_USAGE with the problems of all of them */
export async function readRuleFiles(files: readonly string[]): Promise<RuleGroup[]> {
  const groups: RuleGroup[] = [];
  const lines: string[] = [];
  for (const file of files) {
    const { groups: own, problems } = parseRuleFile(await readTextFile(file, file));
    lines.push(...problemLines(file, problems));
    groups.push(...own);
  }
  if (lines.length > 0) throw problemsError(lines);
  return groups;
}

/** Formats problems as compilers do, so that editors can jump to them. */
export function problemLines(file: string, problems: readonly Problem[]): string[] {
  return problems.map(({ line, column, message }) => `${file}:${line}:${column}: ${message}`);
}
