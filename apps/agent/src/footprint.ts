import { setFlagsFromString } from "node:v8";

/**
 * An agent runs on each of many machines and does little, so memory counts for more than speed. V8's compilers for hot code, and
 * its room for what is new, which grows to 16 MiB, took 20 of 89 MiB, and saved no processor time.
 */
for (const flag of ["--semi-space-growth-factor=1", "--no-opt", "--no-maglev", "--no-sparkplug"])
  setFlagsFromString(flag);

// The series of a large exporter stay on the heap, and by default V8 lets it grow to four times that before it collects garbage.
setFlagsFromString("--heap-growing-percent=30");
