import { existsSync, readFileSync, renameSync } from "node:fs";
import type { FSM } from "@mon/raft";
import { syncDirectoryOf } from "@mon/runtime";
import type { PartOutcome, SharedPart } from "./part.ts";

/** A part whose state machine does not matter. */
export type PartOf<State, Command, Change = unknown> = SharedPart<FSM<PartOutcome>, State, Command, Change>;

export function emptyState<State>(part: PartOf<State, unknown>): State {
  return part.stateOf(part.create(() => {}));
}

/** Reads a file without changing it. Returns what is readable, if anything, and why the rest is not. A missing file has neither. */
export function readPartFile<State>(
  { file }: PartOf<State, unknown>,
  path: string,
): { readonly state?: State; readonly damage?: string | undefined } {
  try {
    const skipped: string[] = [];
    // An editor may have added a byte order mark.
    const state = file.decode(readFileSync(path, "utf8").trimStart(), (reason) => skipped.push(reason));
    return { state, damage: skipped[0] };
  } catch (error) {
    const { code, message } = Object(error);
    // A problem with the directory itself is reported when the store opens.
    return ["ENOENT", "ENOTDIR"].includes(code) ? {} : { damage: message };
  }
}

/** Adds a suffix to a file's name, and a number if that name is taken. */
export function setAside(path: string, suffix: "damaged" | "adopted"): void {
  let target = `${path}.${suffix}`;
  for (let number = 2; existsSync(target); number++) target = `${path}.${suffix}-${number}`;
  renameSync(path, target);
  syncDirectoryOf(path);
}
