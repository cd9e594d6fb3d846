import { setFlagsFromString } from "node:v8";

/** Sets the flags of V8's compilers. Like `tuneGarbageCollection`, it is called after startup. */
export function tuneCompiler(): void {
  // Maglev, the mid-tier compiler, would copy the loops over samples into their callers. These run once per series and reach the top
  // tier late, so the first queries kept running the slower copies of loops that were already optimized.
  setFlagsFromString("--no-maglev-inlining");
}
