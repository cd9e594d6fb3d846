import { expect, test } from "vitest";
import { filesToRepeat, tally } from "../checks/runner/tally.mjs";
import type { TestFileReport, TestReport } from "../harness/test-report.ts";

function file(path: string, counts: Partial<TestFileReport> = {}): TestFileReport {
  return { path, ok: (counts.failed ?? 0) === 0, passed: 3, failed: 0, skipped: 1, durationMs: 0, ...counts };
}

function report(...files: TestFileReport[]): TestReport {
  return { files, crashed: false };
}

function task(projectName: string, target: string, status: number) {
  return { taskId: `${projectName}:${target}`, target, projectName, status };
}

const testsOfA = { tasks: [task("a", "test", 1)] };
const broken = file("a/x.test.ts", { passed: 2, failed: 1 });

test("each test counts as one, and each other task as one", () => {
  const run = { tasks: [task("a", "lint", 0), task("a", "test", 0), task("b", "build", 1)] };
  expect(tally(run, () => report(file("a/x.test.ts")))).toEqual({
    passed: 4,
    failed: 1,
    skipped: 1,
    failures: ["b:build"],
    flaky: [],
  });
});

test("failed tests are counted one by one", () => {
  const reported = report(file("a/x.test.ts", { failed: 2 }), file("a/y.test.ts", { failed: 1 }));
  expect(tally(testsOfA, () => reported)).toMatchObject({
    passed: 6,
    failed: 3,
    failures: ["a/x.test.ts", "a/y.test.ts"],
  });
});

test("a file that could not be loaded counts as a failure", () => {
  const reported = report(file("a/x.test.ts", { ok: false, passed: 0, skipped: 0 }));
  expect(tally(testsOfA, () => reported)).toMatchObject({ passed: 0, failed: 1 });
});

test("a test task that fails with no failed test counts as a failure", () => {
  expect(tally(testsOfA, () => report(file("a/x.test.ts")))).toMatchObject({ passed: 3, failed: 1 });
});

test("a test task without a report has failed", () => {
  expect(tally({ tasks: [task("a", "test", 0)] }, () => undefined)).toMatchObject({ passed: 0, failed: 1 });
});

test("a file that failed first and passed alone is flaky, and its tests count once, as passed", () => {
  const reported = report(broken, file("a/y.test.ts"));
  const second = report(file("a/x.test.ts"));
  expect(
    tally(
      testsOfA,
      () => reported,
      () => second,
    ),
  ).toEqual({
    passed: 6,
    failed: 0,
    skipped: 2,
    failures: [],
    flaky: ["a/x.test.ts"],
  });
});

test.each<[string, TestReport | undefined]>([
  ["fails again", report(broken)],
  ["passes in a run that crashes", { ...report(file("a/x.test.ts")), crashed: true }],
  ["leaves no report", undefined],
  ["is not found", report()],
])("a file that failed first stays failed when it %s", (_, second) => {
  const sum = tally(
    testsOfA,
    () => report(broken),
    () => second,
  );
  expect(sum).toMatchObject({ passed: 2, failed: 1, failures: ["a/x.test.ts"], flaky: [] });
});

test("a run that crashed stays failed, whatever its files do alone", () => {
  const crashed = { ...report(broken), crashed: true, errors: ["read ECONNRESET"] };
  expect(filesToRepeat(testsOfA, () => crashed)).toEqual([]);
  const second = report(file("a/x.test.ts"));
  expect(
    tally(
      testsOfA,
      () => crashed,
      () => second,
    ),
  ).toMatchObject({ failed: 1, failures: ["a:test failed outside of its tests: read ECONNRESET"] });
});

test("failed files run once more", () => {
  const failing = [0, 1].map((i) => file(`a/${i}.test.ts`, { failed: 1 }));
  expect(filesToRepeat(testsOfA, () => report(...failing, file("a/fine.test.ts")))).toEqual(
    failing.map(({ path }) => ({ projectName: "a", path })),
  );
});
