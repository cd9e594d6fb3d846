import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { makeDirectory } from "@mon/base/node";
import type { BrokerConfig } from "@mon/config";
import { writeDurably } from "@mon/runtime";
import { MemoryStore } from "@mon/store";
import type { Loss } from "@mon/store/internal";
import { LossLedger } from "@mon/store/internal";

/** The file `losses.json`, which exists from the first loss on. It is outside the store, so that it outlasts a migration. */
export function lossFile({ dataDir, store }: BrokerConfig): {
  read(): string | undefined;
  write(text: string): void;
} {
  if (store.kind === "memory") return { read: () => undefined, write: () => {} };
  const path = resolve(dataDir, "losses.json");
  return {
    read: () => (existsSync(path) ? readFileSync(path, "utf8") : undefined),
    write(text) {
      makeDirectory(dataDir);
      writeDurably(path, `${text}\n`);
    },
  };
}

/** Adds a loss to the file of a broker that is not running. @throws if the file cannot be written */
export function recordLossOffline(config: BrokerConfig, loss: Loss): void {
  const noStore = { store: new MemoryStore(), storeId: () => "", isReplicated: false };
  const ledger = new LossLedger({ ...lossFile(config), ...noStore, brokerId: config.nodeId, now: Date.now });
  ledger.load();
  ledger.add(loss);
  ledger.save();
}
