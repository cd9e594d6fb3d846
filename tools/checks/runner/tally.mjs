/** Sums up the results of nx and Vitest. Like setup.mjs, this file is plain JavaScript. */

/** @import { TestReport } from "../../harness/test-report.ts" */
/** @typedef {{ tasks: { taskId: string, target: string, projectName: string, status: number }[] }} Run nx's own record */

/**
 * Counts one for each test, and one for each other task.
 *
 * A failed task counts as at least one failure, whatever its report says, and so does a test task without a report. A file
 * that failed but passed when it was repeated counts with its second result, and is listed in `flaky`.
 *
 * @param {Run} run
 * @param {(projectName: string) => undefined | TestReport} reportOf returns the test report of a project
 * @param {(path: string) => undefined | TestReport} secondReportOf returns the report of a repeated file
 */
export function tally(run, reportOf, secondReportOf = () => undefined) {
  /** @type {{ passed: number, failed: number, skipped: number, failures: string[], flaky: string[] }} */
  const sum = { passed: 0, failed: 0, skipped: 0, failures: [], flaky: [] };
  const fail = (count, reason) => {
    sum.failed += count;
    sum.failures.push(reason);
  };
  for (const { taskId, target, projectName, status } of run.tasks) {
    if (target !== "test") {
      if (status === 0) sum.passed += 1;
      else fail(1, taskId);
      continue;
    }
    const report = reportOf(projectName);
    if (report === undefined) {
      fail(1, `${taskId} left no report`);
      continue;
    }
    const failedBefore = sum.failed;
    let isExplained = status === 0;
    for (const first of report.files) {
      const second = first.ok ? undefined : passingFile(secondReportOf(first.path));
      if (second !== undefined) sum.flaky.push(first.path);
      const file = second ?? first;
      sum.passed += file.passed;
      sum.skipped += file.skipped;
      // A file that could not be loaded has no failed test.
      if (!file.ok) fail(Math.max(file.failed, 1), file.path);
      isExplained ||= !first.ok;
    }
    if (sum.failed === failedBefore && (report.crashed || !isExplained))
      fail(1, [`${taskId} failed outside of its tests`, ...new Set(report.errors)].join(": "));
  }
  return sum;
}

/**
 * Returns the failed test files that should be run again, one at a time.
 *
 * Files from a crashed run are excluded, because repeating a file would not explain the crash.
 *
 * @param {Run} run
 * @param {(projectName: string) => undefined | TestReport} reportOf returns the test report of a project
 * @returns {{ projectName: string, path: string }[]}
 */
export function filesToRepeat(run, reportOf) {
  return run.tasks.flatMap(({ target, projectName }) => {
    const report = target === "test" ? reportOf(projectName) : undefined;
    if (report === undefined || report.crashed) return [];
    return report.files.filter((file) => !file.ok).map(({ path }) => ({ projectName, path }));
  });
}

/** @param {undefined | TestReport} report of a run of one file */
function passingFile(report) {
  const file = report?.files[0];
  return file?.ok && !report?.crashed ? file : undefined;
}

/**
 * Lists the test files that took longest, one line each. Projects run side by side, so the times overlap.
 *
 * @param {readonly (undefined | TestReport)[]} reports
 */
export function slowestFiles(reports, count = 15) {
  return reports
    .flatMap((report) => report?.files ?? [])
    .sort((a, b) => b.durationMs - a.durationMs)
    .slice(0, count)
    .map(({ durationMs, path }) => `${(durationMs / 1000).toFixed(0).padStart(5)} s  ${path}`);
}

/**
 * Lists the skipped tests with their reasons, one line each.
 *
 * @param {readonly (undefined | TestReport)[]} reports
 * @param {boolean} isFull whether this is the full suite; other suites do not list the tests that only it runs
 */
export function skippedTests(reports, isFull) {
  return reports
    .flatMap((report) => report?.files ?? [])
    .flatMap(({ path, skips = [] }) =>
      skips
        .filter(({ reason }) => isFull || !/isFull|MON_TEST/.test(reason))
        .map(({ name, reason }) => `${path} > ${name} (${reason})`),
    );
}
