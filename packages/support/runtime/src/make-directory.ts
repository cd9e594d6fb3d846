import { accessSync, constants } from "node:fs";
import { resolve } from "node:path";
import { makeDirectory } from "@mon/base/node";
import { StoreError } from "@mon/store";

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
