import { defineTests } from "./harness/define-tests.ts";

// These tests spend most of their time waiting for other processes.
export default defineTests({ maxWorkers: 2 });
