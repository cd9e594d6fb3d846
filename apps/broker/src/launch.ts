/** The installed command: runs the broker, in a process that has the settings of {@link allocatorSettings} from its beginning. */
import { allocatorSettings } from "@mon/runtime/allocator";
import { relaunchWith } from "@mon/runtime/relaunch";

relaunchWith({ variables: allocatorSettings });
await import("./main.ts");
