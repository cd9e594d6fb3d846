/** Preloaded into a broker that migrates its store. It kills the broker when that saves the migration's progress. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

/** The crash point: just before or after the broker saves its progress in a phase for the n-th time. */
export interface Death {
  readonly moment: "before" | "after";
  readonly phase: "copying" | "verifying" | "switched";
  readonly nth: number;
}

const { moment, phase, nth } = JSON.parse(process.env.MON_TOOLS_DEATH!) as Death;
const { renameSync } = fs;
let times = 0;

fs.renameSync = (from, to) => {
  const isNote = String(to).endsWith("migration.json");
  const isTime = isNote && JSON.parse(fs.readFileSync(from, "utf8")).phase === phase && ++times === nth;
  if (isTime && moment === "before") process.kill(process.pid, "SIGKILL");
  renameSync(from, to);
  if (isTime) process.kill(process.pid, "SIGKILL");
};
syncBuiltinESMExports();
