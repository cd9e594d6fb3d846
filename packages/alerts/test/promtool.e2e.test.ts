import { describe, expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { parseRuleFile, parseRuleTestFile, runRuleTest } from "../src/index.ts";
import { formatTests, templateTest } from "./support/format-tests.ts";
import { promtool, runPromtool } from "./support/promtool.ts";
import { randomRuleTests } from "./support/random-rule-tests.ts";
import { ruleSnippets } from "./support/rule-snippets.ts";

const seed = process.env.SEED === undefined ? undefined : Number(process.env.SEED);

if (promtool === undefined) console.log("Rules are not compared with promtool: it is not installed");

describe.runIf(promtool !== undefined)("beside promtool", () => {
  it("takes the same rule files for valid", async () => {
    const files = ruleSnippets();
    const { passes, output } = await runPromtool(["check", "rules", "--lint=none"], files);
    const theirs = files.filter((_, i) => passes[i]);
    const ours = files.filter((file) => parseRuleFile(file).problems.length === 0);
    expect(ours, output).toEqual(theirs);
  });

  it("expands templates to the same text", async () => {
    const { rules, test } = await templateTest("rules.yml");
    const { passes, output } = await runPromtool(["test", "rules"], [test], { "rules.yml": rules });
    expect(passes, output).toEqual([true]);
  });

  it("passes and fails the same tests of rules", async () => {
    const { rules, tests } = formatTests("rules.yml");
    const { passes, output } = await runPromtool(["test", "rules"], tests, { "rules.yml": rules });
    const ours: string[] = [];
    for (const text of tests) {
      const file = parseRuleTestFile(text);
      const failures = await runRuleTest(file.tests[0]!, file, parseRuleFile(rules).groups);
      if (file.problems.length === 0 && failures.length === 0) ours.push(text);
    }
    expect(ours, output).toEqual(tests.filter((_, i) => passes[i]));
  });

  it("has the same result for random tests of rules, with their series ALERTS and ALERTS_FOR_STATE", async () => {
    const drawn = await randomRuleTests(seededCount(12, 50), seed);
    const ruleFiles = drawn.map(({ rules }, i) => [`rules-${i}.yml`, rules] as const);
    const files = drawn.map(({ test }, i) => test(ruleFiles[i]![0]));
    for (const [i, file] of files.entries()) {
      const parsed = parseRuleTestFile(file);
      expect(await runRuleTest(parsed.tests[0]!, parsed, parseRuleFile(drawn[i]!.rules).groups)).toEqual([]);
    }
    const { passes, output } = await runPromtool(["test", "rules"], files, Object.fromEntries(ruleFiles));
    const failed = passes.findIndex((isPassed) => !isPassed);
    expect(
      failed,
      `${drawn[failed]?.rules}\n${files[failed]}\n${output.slice(output.indexOf("FAILED"), output.indexOf("FAILED") + 3_000)}`,
    ).toBe(-1);
  });
});
