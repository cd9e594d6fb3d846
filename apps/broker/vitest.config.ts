import { defineTests } from "../../tools/harness/define-tests.ts";

// Most of the time goes by in other processes, or in waiting for them.
export default defineTests({ maxWorkers: 3, globalSetup: "test/support/global-setup.ts" });
