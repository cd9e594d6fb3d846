/** The entry point of the installed command. It relaunches Node with {@link allocatorSettings} and {@link heapFlags}. */
import { allocatorSettings, heapFlags } from "@mon/runtime/allocator";
import { relaunchWith } from "@mon/runtime/relaunch";

relaunchWith({ variables: allocatorSettings, flags: heapFlags() });
await import("./main.ts");
