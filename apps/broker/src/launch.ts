/** The installed command: runs the broker, in a process that has {@link allocatorSettings} and {@link heapFlags} from its beginning. */
import { allocatorSettings, heapFlags } from "@mon/runtime/allocator";
import { relaunchWith } from "@mon/runtime/relaunch";

relaunchWith({ variables: allocatorSettings, flags: heapFlags() });
await import("./main.ts");
