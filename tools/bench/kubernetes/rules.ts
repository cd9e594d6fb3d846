import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { root } from "../../setup.mjs";
import { UsageError } from "../options.ts";
import type { Rule } from "./measure.ts";

export const defaultRules = "../shared/configs/kubernetes/expressions.json";

/** @param given - the value of `--rules` */
export function readRules(given: string | undefined): Rule[] | undefined {
  const file =
    given === undefined ? path.resolve(root, defaultRules) : path.resolve(process.env.INIT_CWD ?? "", given);
  if (!fs.existsSync(file)) {
    console.error(`skipping the rule expressions: ${file} does not exist; name their file with --rules`);
    return undefined;
  }
  const rules: unknown = JSON.parse(fs.readFileSync(file, "utf8"));
  if (
    Array.isArray(rules) &&
    rules.every((rule) => typeof rule?.name === "string" && typeof rule.expr === "string")
  )
    return rules;
  throw new UsageError(`--rules: ${file} is not a list of objects with a name and an expr`);
}
