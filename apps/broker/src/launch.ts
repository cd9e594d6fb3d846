/** The entry point of the installed command. It relaunches Node with {@link allocatorSettings} and {@link brokerFlags}. */
import { allocatorSettings, brokerFlags } from "@mon/runtime/allocator";
import { relaunchWith } from "@mon/runtime/relaunch";

relaunchWith({ variables: allocatorSettings, flags: brokerFlags() });
await import("./main.ts");
