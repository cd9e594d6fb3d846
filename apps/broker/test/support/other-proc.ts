import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ProcFs } from "@mon/agent/src/proc-fs.ts";

/** Preloaded into an agent: it reads the kernel's files from the folder that `PROC_ROOT` names, where a test writes them. */
ProcFs.prototype.read = (path) => readFileSync(join(process.env.PROC_ROOT!, path), "latin1");
