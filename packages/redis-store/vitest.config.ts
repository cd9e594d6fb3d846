import { availableParallelism } from "node:os";
import { defineTests } from "../../tools/harness/define-tests.ts";

// The tests wait for Redis half of the time, so they use more workers than Vitest's default of one less than the cores.
export default defineTests({ maxWorkers: availableParallelism() });
