/** The installed command: runs the agent, in a process that is as small as Node can be made. */
import { relaunchWith } from "@mon/runtime/relaunch";

// Set by `footprint.ts`, these come too late: the compilers have run by then, and their code stays in memory.
relaunchWith({ flags: ["--no-opt", "--no-maglev", "--no-sparkplug", "--max-semi-space-size=1"] });
await import("./main.ts");
