import { readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import path from "node:path";
import type { Reporter, SerializedError, TestModule, TestRunEndReason, TestSuite, Vitest } from "vitest/node";
import { skipCondition } from "./skip-reason.ts";

const repository = path.resolve(import.meta.dirname, "../..");

/** The JSON report that a Vitest run writes for `npm test`. */
export interface TestReport {
  readonly files: readonly TestFileReport[];
  /** Whether the run was interrupted, or failed outside any test, for example because a worker died. */
  readonly crashed: boolean;
  /** The first line of each error outside any test, with the file that was running. */
  readonly errors?: readonly string[];
}

export interface TestFileReport {
  /** Relative to the repository. */
  readonly path: string;
  /** False also when the file could not be loaded: then it has no tests. */
  readonly ok: boolean;
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** The skipped tests. A suite that is skipped as a whole is listed once. */
  readonly skips?: readonly Skip[];
  /** The time of its tests and hooks. */
  readonly durationMs: number;
}

interface Skip {
  readonly name: string;
  readonly reason: string;
}

/** A reporter of Vitest that writes a {@link TestReport} into `file`, below the project's folder. */
export function reportsTo(file: string): Reporter {
  let project = "";
  return {
    onInit(vitest: Vitest): void {
      project = vitest.config.root;
    },
    async onTestRunEnd(
      modules: readonly TestModule[],
      errors: readonly SerializedError[],
      reason: TestRunEndReason,
    ): Promise<void> {
      const crashed = errors.length > 0 || reason === "interrupted";
      const report: TestReport = { files: modules.map(fileReport), crashed, errors: errors.map(errorLine) };
      const target = path.join(project, file);
      await mkdir(path.dirname(target), { recursive: true });
      await writeFile(target, JSON.stringify(report));
    },
  };
}

function errorLine({ message, VITEST_TEST_PATH: file }: SerializedError): string {
  const line = String(message).split("\n", 1)[0]!;
  return typeof file === "string" ? `${line} (during ${path.relative(repository, file)})` : line;
}

function fileReport(module: TestModule): TestFileReport {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  for (const test of module.children.allTests()) {
    const { state } = test.result();
    // A test that is still pending at the end of the run counts as failed.
    counts[state === "pending" ? "failed" : state] += 1;
  }
  const ok = module.state() === "passed" || module.state() === "skipped";
  const durationMs = Math.round(module.diagnostic().duration);
  return {
    path: path.relative(repository, module.moduleId),
    ok,
    ...counts,
    skips: skipsIn(module),
    durationMs,
  };
}

function skipsIn(parent: TestModule | TestSuite): Skip[] {
  return [...parent.children].flatMap((child) => {
    const isDeclaredSkipped = child.options.mode === "skip";
    const condition =
      isDeclaredSkipped && child.location !== undefined
        ? skipCondition(readFileSync(child.module.moduleId, "utf8"), child.location.line)
        : undefined;
    if (condition !== undefined) return { name: child.fullName, reason: condition };
    if (child.type === "suite") return skipsIn(child);
    const result = child.result();
    return result.state === "skipped"
      ? { name: child.fullName, reason: result.note ?? "no reason given" }
      : [];
  });
}
