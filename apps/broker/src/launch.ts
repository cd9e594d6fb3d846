/** The entry point of the installed command. It relaunches Node with {@link allocatorSettingsFor} and {@link brokerFlags}. */
import { allocatorSettingsFor, brokerFlags } from "@mon/runtime/allocator";
import { relaunchWith } from "@mon/runtime/relaunch";

relaunchWith({ variables: allocatorSettingsFor(), flags: brokerFlags() });
await import("./main.ts");
