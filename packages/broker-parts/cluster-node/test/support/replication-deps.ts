import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MemoryStore } from "@mon/store";
import { LossLedger } from "@mon/store/internal";
import { onTestFinished } from "vitest";
import type { ReplicationDeps } from "../../src/copies/replication.ts";

/** Returns the dependencies of a broker that has an empty data directory, loses nothing, and is never overloaded. */
export function healthyBroker(
  brokerId: string,
): Pick<
  ReplicationDeps,
  "dataDir" | "losses" | "storeSize" | "recordDelete" | "receivedCopies" | "isOverloaded"
> {
  const dataDir = mkdtempSync(join(tmpdir(), "mon-replication-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true, force: true }));
  const ledger = new LossLedger({
    brokerId,
    store: new MemoryStore(),
    storeId: () => brokerId,
    isReplicated: true,
    now: Date.now,
    read: () => undefined,
    write() {},
  });
  ledger.load();
  return {
    dataDir,
    losses: { ledger, exchangeWith: async () => true, checkForRollback: async () => {} },
    storeSize: () => Promise.reject(new Error("the size is not asked for")),
    recordDelete: (_, apply) => apply(),
    receivedCopies() {},
    isOverloaded: () => false,
  };
}
