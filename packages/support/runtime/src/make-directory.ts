import { accessSync, constants, lstatSync, mkdirSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { StoreError } from "@mon/store";

/**
 * Makes a directory and those above it, one by one: Node's own way of doing so never ends below `/proc`.
 *
 * @throws what the system says, and for what is there and is no directory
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

/** Makes the data directory of a broker. @throws {StoreError} STORE_UNUSABLE when there is none that can be written */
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
