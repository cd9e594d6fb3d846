/** A Vitest set-up file that gives `SEED` to every property test, so that a run can be repeated. */
import fc from "fast-check";

if (process.env.SEED) fc.configureGlobal({ seed: Number(process.env.SEED) });
