import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ProcFs } from "@mon/agent/src/proc-fs.ts";

/** Preloaded into an agent: makes it read the files of `/proc` from the folder `PROC_ROOT`, where a test writes them. */
ProcFs.prototype.read = (path) => readFileSync(join(process.env.PROC_ROOT!, path), "latin1");
