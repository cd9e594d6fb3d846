import path from "node:path";
import { defaultServerConditions } from "vite";
import { defaultExclude, defineConfig, type ViteUserConfig } from "vitest/config";
import { shareProcessorByWorkers } from "./processor-share.ts";
import { progressTo } from "./test-progress.ts";
import { reportsTo } from "./test-report.ts";
import { testScale } from "./test-scale.mjs";

/** Where each package's test run leaves its report, below the package's folder; `npm test` adds them up. */
const reportFile = ".reports/tests.json";

const endToEndFiles = "test/**/*.e2e.test.ts";
/** `npm test` sets it to `unit`, and `npm run test:e2e` to `e2e`. Otherwise Vitest finds the files of both. */
const suite = process.env.TEST_SUITE;

const testTimeout = process.env.MON_TEST === "full" ? 1_200_000 * testScale() : 300_000;

/**
 * Sources that Node loads natively, bypassing Vite. Its compile cache strips their types once for all projects, and calls
 * between native modules are faster. This needs Node 24 for `await using`, and excludes the console because of its JSX.
 */
const nativeSources =
  Number.parseInt(process.versions.node, 10) >= 24
    ? [/\/(?:packages|apps)\/(?:broker-parts\/|support\/)?(?!dashboard\/)[^/]+\/src\/.*\.ts$/]
    : [];

/**
 * Returns the Vitest configuration that all packages share. Sibling packages resolve to their sources, so no build is needed,
 * and each run also writes a JSON report.
 *
 * @param test - the package's overrides
 */
export function defineTests(test: ViteUserConfig["test"] = {}): ViteUserConfig {
  // Outside the runner's tasks, the autogroup is that of the developer's terminal.
  if (suite && process.env.NX_TASK_TARGET_PROJECT) shareProcessorByWorkers(Number(test.maxWorkers ?? 1));
  const resolve = { conditions: ["@mon/source", ...defaultServerConditions] };
  return defineConfig({
    ssr: { resolve },
    // Vitest resolves the imports of a global set-up in this internal environment.
    environments: { __vitest__: { resolve } },
    test: {
      include: [suite === "e2e" ? endToEndFiles : "test/**/*.test.ts"],
      exclude: suite === "unit" ? [...defaultExclude, endToEndFiles] : defaultExclude,
      env: {
        // Tests that run Vitest themselves select their own files.
        TEST_SUITE: "",
        // nx forces colours, and tests compare what their child processes print. Some libraries enable colours for any value of
        // FORCE_COLOR, unless NO_COLOR is set.
        FORCE_COLOR: "0",
        NO_COLOR: "1",
      },
      environment: "node",
      setupFiles: ["equal-bytes.ts", "property-seed.ts"].map((file) => path.join(import.meta.dirname, file)),
      // Test files share imported modules, because reloading them for each file took as long as the tests.
      isolate: false,
      server: { deps: { external: nativeSources } },
      // The timeout only stops hung tests. It is no performance check, because a busy machine is several times slower.
      testTimeout,
      hookTimeout: testTimeout,
      // The default of 1 s is too short on a busy machine. A poll still returns as soon as its condition holds.
      expect: { poll: { timeout: 30_000 } },
      // The report uses the location to find out why a test is skipped.
      includeTaskLocation: true,
      reporters: ["default", reportsTo(reportFile), progressTo(".reports/progress.txt")],
      ...test,
    },
  });
}
