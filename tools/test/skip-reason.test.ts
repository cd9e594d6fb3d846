import { expect, it } from "vitest";
import { skippedTests } from "../checks/runner/tally.mjs";
import { skipCondition } from "../harness/skip-reason.ts";

it.each([
  ['it.runIf(existsSync(a) && b)("name", () => {', 1, "needs existsSync(a) && b"],
  ['describe.concurrent.skipIf(isRoot)(\n  "name",', 2, "not run if isRoot"],
  ['it.runIf(a)("first");\nit.skip("second");', 2, undefined],
])("finds why %j is skipped", (source, line, expected) => {
  expect(skipCondition(source, line)).toBe(expected);
});

it("names skipped tests, and outside the full suite only those that do not belong to it", () => {
  const skips = [
    { name: "long", reason: "needs isFull && isRoot" },
    { name: "beside Consul", reason: "needs existsSync(consul)" },
  ];
  const file = { path: "a.test.ts", ok: true, passed: 0, failed: 0, skipped: 2, durationMs: 0, skips };
  const reports = [{ files: [file], crashed: false }, undefined];
  expect(skippedTests(reports, false)).toEqual(["a.test.ts > beside Consul (needs existsSync(consul))"]);
  expect(skippedTests(reports, true)).toHaveLength(2);
});
