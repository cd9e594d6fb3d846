import { readFileSync } from "node:fs";
import { ProcFs } from "@mon/agent/src/proc-fs.ts";

/** Preloaded into an agent: makes it read the files of `/proc` from its working directory, where a test writes them. */
ProcFs.prototype.read = (path) => readFileSync(path, "latin1");
