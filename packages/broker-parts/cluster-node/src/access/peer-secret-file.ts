import { existsSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { makeDirectory } from "@mon/base/node";
import { writeDurably } from "@mon/runtime";
import { ClusterStartError } from "../joining/cluster-start-error.ts";

/** Returns the saved peer secret. A damaged file counts as none, because the cluster's log has the secret too. */
export function readPeerSecret(dataDir: string): string | undefined {
  const path = pathIn(dataDir);
  try {
    return existsSync(path) ? /^[0-9a-f]{64}$/.exec(readFileSync(path, "utf8").trim())?.[0] : undefined;
  } catch (cause) {
    throw new ClusterStartError("data", `${path} cannot be read: ${(cause as Error).message}`, { cause });
  }
}

/** Saves the peer secret; it is on disk when this returns. @throws {ClusterStartError} when it cannot be written */
export function writePeerSecret(dataDir: string, secret: string): void {
  const path = pathIn(dataDir);
  try {
    makeDirectory(dataDir);
    writeDurably(path, `${secret}\n`);
  } catch (cause) {
    throw new ClusterStartError("data", `${path} cannot be written: ${(cause as Error).message}`, { cause });
  }
}

function pathIn(dataDir: string): string {
  return join(resolve(dataDir), "peer.secret");
}
