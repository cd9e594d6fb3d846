import { setFlagsFromString } from "node:v8";
import { isScraping } from "./workload.ts";

/**
 * Tunes V8 for low memory use, which matters more than speed for a mostly idle process that runs on every machine. The optimising
 * compilers and the young generation, which grows to 16 MiB, took 20 of 89 MiB and saved no CPU time. An agent that scrapes needs both.
 */
if (!isScraping(process.argv, process.env))
  for (const flag of ["--semi-space-growth-factor=1", "--no-opt", "--no-maglev", "--no-sparkplug"])
    setFlagsFromString(flag);

// The series of a large exporter stay on the heap, and by default V8 lets it grow to four times that before it collects garbage.
setFlagsFromString("--heap-growing-percent=30");
