import { defineTests } from "./harness/define-tests.ts";

/** Its overload test compares the throughput of two periods, so it runs alone, after the other files. */
const alone = "test/cluster-chaos.e2e.test.ts";

// These tests spend most of their time waiting for other processes.
const config = defineTests({ maxWorkers: 2 });
const { test } = config;

export default defineTests({
  maxWorkers: 2,
  projects: [
    {
      ...config,
      extends: false,
      test: { ...test, name: "together", exclude: [...(test?.exclude ?? []), alone] },
    },
    {
      ...config,
      extends: false,
      test: { ...test, name: "alone", include: [alone], sequence: { groupOrder: 1 } },
    },
  ],
});
