import { defineTests } from "./harness/define-tests.ts";

// Most of the time goes by in other processes, or in waiting for them.
export default defineTests({ maxWorkers: 2 });
