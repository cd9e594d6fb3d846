/** The entry point of the installed command. It relaunches Node with flags that minimise memory, then runs the agent. */
import { relaunchWith } from "@mon/runtime/relaunch";

// `footprint.ts` would set these flags too late: the compilers have run by then, and their code stays in memory.
relaunchWith({ flags: ["--no-opt", "--no-maglev", "--no-sparkplug", "--max-semi-space-size=1"] });
await import("./main.ts");
