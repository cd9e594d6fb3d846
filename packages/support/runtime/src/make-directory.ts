import { accessSync, constants, lstatSync, mkdirSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { StoreError } from "@mon/store";

/**
 * Creates a directory and its parents one by one, because Node's recursive `mkdir` loops forever below `/proc`.
 *
 * @throws the system's error, or ENOTDIR if the path exists and is not a directory
 */
export function makeDirectory(path: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isDirectory()) return;
  if (found !== undefined) throw new Error(`ENOTDIR: ${path} is not a directory`);
  if (lstatSync(path, { throwIfNoEntry: false }) !== undefined)
    throw new Error(`ENOENT: ${path} is a link to nothing`);
  makeDirectory(dirname(path));
  mkdirSync(path);
}

/** Creates a broker's data directory. @throws {StoreError} STORE_UNUSABLE if it cannot be created or is not writable */
export function makeDataDirectory(dataDir: string): void {
  const path = resolve(dataDir);
  try {
    makeDirectory(path);
    accessSync(path, constants.W_OK | constants.X_OK);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `cannot write to the data directory ${dataDir}: ${reason}`;
    throw new StoreError("STORE_UNUSABLE", message, { cause });
  }
}
