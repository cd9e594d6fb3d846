/** These exports are for the other packages of mon, and are not part of the API. */

export { alignedDelayMs, alignedInterval } from "./aligned-timers.ts";
export { JsonFile } from "./json-file.ts";
export { residentMemoryBytes } from "./memory-limit.ts";
export { readOpenFilesLimit } from "./open-files-limit.ts";
export { durableWriter } from "./write-durably.ts";
