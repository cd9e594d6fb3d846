/** The entry point of the installed command. Unless the agent scrapes, it first relaunches Node with flags that minimise memory. */
import { relaunchWith } from "@mon/runtime/relaunch";
import { isScraping } from "./workload.ts";

// `footprint.ts` would set these flags too late: the compilers have run by then, and their code stays in memory.
if (!isScraping(process.argv, process.env))
  relaunchWith({ flags: ["--no-opt", "--no-maglev", "--no-sparkplug", "--max-semi-space-size=1"] });
await import("./main.ts");
