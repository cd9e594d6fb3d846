import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { Reporter, TestCase, TestModule, Vitest } from "vitest/node";

const repository = path.resolve(import.meta.dirname, "../..");

/**
 * A reporter of Vitest that keeps one line in `file`, below the project's folder, until Vitest exits: how many tests have ended,
 * and which files are running. `npm test` reads it to detect a hang and to say where it is.
 *
 * In the full suite it also prints errors at once, because Vitest holds them back until the end of a run that may take an hour.
 */
export function progressTo(file: string): Reporter {
  const running = new Set<string>();
  let project = "";
  let ended = 0;
  let writtenMs = 0;
  const write = (): void => {
    writtenMs = performance.now();
    const files = [...running].map((id) => path.relative(project, id)).join(", ") || "no file";
    const target = path.join(project, file);
    mkdirSync(path.dirname(target), { recursive: true });
    writeFileSync(target, `${path.relative(repository, project)}: ${ended} tests ended, running ${files}`);
  };
  return {
    onInit(vitest: Vitest): void {
      project = vitest.config.root;
      write();
      process.once("exit", () => rmSync(path.join(project, file), { force: true }));
    },
    onTestModuleQueued({ moduleId }: TestModule): void {
      running.add(moduleId);
      write();
    },
    onTestCaseResult(test: TestCase): void {
      if (process.env.MON_TEST === "full")
        for (const { stack, message, diff = "" } of test.result().errors ?? [])
          console.error(
            `FAIL ${path.relative(project, test.module.moduleId)} > ${test.fullName}\n${stack ?? message}\n${diff}`,
          );
      ended += 1;
      // Writes are throttled, because some files have thousands of tests.
      if (performance.now() - writtenMs > 1_000) write();
    },
    onTestModuleEnd({ moduleId }: TestModule): void {
      running.delete(moduleId);
      write();
    },
  };
}
