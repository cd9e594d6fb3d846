import { setTimeout as delay } from "node:timers/promises";
import { type Fragment, type Partition, StoreError } from "@mon/store";
import type { RestoreTarget } from "@mon/store/backup";
import type { ImportReceipt } from "@mon/store/internal";
import type { Replication } from "./replication.ts";

/** Maximum attempts to send fragments, about a second apart, before a restore fails. This gives a ring change time to settle. */
const triesMax = 30;

/**
 * Restores a backup into a cluster whose brokers have their own stores. Each fragment goes to its current owners, like a new
 * report. If it stayed on the broker that received the backup, readers would not find most of the data.
 */
export class OwnersTarget implements RestoreTarget {
  readonly durability = "fsync";
  readonly importsColumns = true;
  readonly #replication: Pick<Replication, "copy" | "setMetadata" | "view">;

  constructor(replication: Pick<Replication, "copy" | "setMetadata" | "view">) {
    this.#replication = replication;
  }

  /** @throws {StoreError} STORE_UNAVAILABLE if too few brokers accept the fragments; STORE_UNUSABLE if a host exceeds its series limit */
  async importPartition(_: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt> {
    let open: Fragment[] = [];
    for await (const fragment of fragments) open.push(fragment);
    const receipt = { fragments: open.length, durability: this.durability } as const;
    for (let tries = 1; ; tries++) {
      const fates = await this.#replication.copy(open);
      let again: { readonly reason: string; readonly retryDelayMs: number } | undefined;
      for (const fate of fates) {
        if (fate.status === "retry") again = fate;
        else if (fate.status === "rejected") throw new StoreError("STORE_UNUSABLE", fate.reason);
        else if (fate.refusedSamples !== undefined)
          throw new StoreError(
            "STORE_UNUSABLE",
            fate.memoryReason ?? "a host has more series than its limit: raise limits.seriesPerHostMax",
          );
      }
      if (again === undefined) return receipt;
      if (tries === triesMax) throw new StoreError("STORE_UNAVAILABLE", again.reason);
      await delay(again.retryDelayMs, undefined, { ref: false });
      open = open.filter((_fragment, at) => fates[at]!.status === "retry");
    }
  }

  hosts: RestoreTarget["hosts"] = (request) => this.#replication.view().hosts(request);

  setMetadata: RestoreTarget["setMetadata"] = (hostId, metadata) =>
    this.#replication.setMetadata(hostId, metadata);
}
