import { defineTests } from "../../tools/harness/define-tests.ts";

// The tests mostly wait for other processes, so several files can run at once.
export default defineTests({ maxWorkers: 3, globalSetup: "test/support/global-setup.ts" });
