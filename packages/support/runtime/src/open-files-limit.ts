import { readFileSync } from "node:fs";

/** Returns the process's limit on open files, if it is known now. Only Linux has the file, and reading it needs a free descriptor. */
export function readOpenFilesLimit(): number | undefined {
  try {
    return Number(/^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"))![1]);
  } catch {
    return undefined;
  }
}
