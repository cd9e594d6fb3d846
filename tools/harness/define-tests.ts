import path from "node:path";
import { defaultServerConditions } from "vite";
import { defaultExclude, defineConfig, type ViteUserConfig } from "vitest/config";
import { progressTo } from "./test-progress.ts";
import { reportsTo } from "./test-report.ts";

/** Where each package's test run leaves its report, below the package's folder; `npm test` adds them up. */
const reportFile = ".reports/tests.json";

const endToEndFiles = "test/**/*.e2e.test.ts";
/** `npm test` sets it to `unit`, and `npm run test:e2e` to `e2e`. Otherwise Vitest finds the files of both. */
const suite = process.env.TEST_SUITE;

/** The long property runs of `test:full` take up to an hour. */
const testTimeout = process.env.MON_TEST === "full" ? 3_600_000 : 300_000;

/**
 * Sources that Node loads itself. It strips their types once for all projects, by its compile cache, and calls between native modules are
 * faster than those between modules that Vite has transformed. Node 22 cannot parse `await using`, and no Node can parse the page's JSX.
 */
const nativeSources =
  Number.parseInt(process.versions.node, 10) >= 24
    ? [/\/(?:packages|apps)\/(?:broker-parts\/|support\/)?(?!dashboard\/)[^/]+\/src\/.*\.ts$/]
    : [];

/**
 * The Vitest configuration that every package shares: siblings resolve to their sources, so no build comes first, and
 * the run leaves a report in JSON beside what it prints.
 *
 * @param test - what this package needs otherwise
 */
export function defineTests(test: ViteUserConfig["test"] = {}): ViteUserConfig {
  const resolve = { conditions: ["@mon/source", ...defaultServerConditions] };
  return defineConfig({
    ssr: { resolve },
    // What a global set-up imports is resolved by this environment of Vitest's own.
    environments: { __vitest__: { resolve } },
    test: {
      include: [suite === "e2e" ? endToEndFiles : "test/**/*.test.ts"],
      exclude: suite === "unit" ? [...defaultExclude, endToEndFiles] : defaultExclude,
      // A test that runs Vitest itself names its files.
      env: { TEST_SUITE: "" },
      environment: "node",
      setupFiles: [path.join(import.meta.dirname, "equal-bytes.ts")],
      // Files share what they import: loading it again for each took as long as the tests.
      isolate: false,
      server: { deps: { external: nativeSources } },
      // Ends a test that hangs. Nothing is to be read out of how long one takes: a busy machine needs several times as long.
      testTimeout,
      hookTimeout: testTimeout,
      // A wait ends when what it waits for is there. Its default of 1 s is nothing on a busy machine.
      expect: { poll: { timeout: 30_000 } },
      reporters: ["default", reportsTo(reportFile), progressTo(".reports/progress.txt")],
      ...test,
    },
  });
}
