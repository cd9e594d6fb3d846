import { randomBytes } from "node:crypto";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { ConnectRouter } from "@connectrpc/connect";
import type { BrokerConfig } from "@mon/config";
import type { MemberGate } from "@mon/rpc";
import { type Logger, Recurring } from "@mon/runtime";
import type { Partition, StoreStats } from "@mon/store";
import type { BackupSource } from "@mon/store/backup";
import type { ChangeLog, CompleteStore, PartitionExporter } from "@mon/store/internal";
import {
  distinctReasons,
  extentOf,
  LossLedger,
  type LossRecord,
  lossWithoutCopies,
} from "@mon/store/internal";
import type { CreatedStore } from "../create-store.ts";
import type { Migrations } from "../migrations.ts";
import { StoreIdFile } from "../store-id-file.ts";
import { lossFile } from "./loss-file.ts";
import { type LossCluster, LossPeers } from "./loss-peers.ts";
import { stampFile } from "./stamp-file.ts";
import { StampPeers } from "./stamp-peers.ts";
import { StoreStamps } from "./store-stamps.ts";

export interface LossNodeDeps {
  readonly config: BrokerConfig;
  readonly created: CreatedStore;
  readonly migrations: Migrations | undefined;
  /** Undefined for a standalone broker. */
  readonly cluster: LossCluster | undefined;
  readonly clock: { now(): number };
  readonly logger: Logger;
}

/** How often the store is asked for its losses, and failed steps are repeated, in milliseconds. */
const periodMs = 1_000;
/** How long callers wait for the store to rewrite a damaged file, in milliseconds. The rewrite continues after that. */
const clearMsMax = 3_000;
/** How often an embedded store gets a new stamp if it has changed, in milliseconds. A rollback by less may go unnoticed. */
const stampPeriodMs = 2_000;
/** How long a stopping broker waits for the members to receive its last stamp, in milliseconds. */
const lastStampMsMax = 500;

/** Runs a broker's loss ledger: it keeps it in step with the store, the file and the other members. */
export class LossNode {
  readonly ledger: LossLedger;
  /** The store as backups read it: it lacks what the ledger says. */
  readonly backupSource: BackupSource & PartitionExporter;
  readonly #deps: LossNodeDeps;
  readonly #store: CompleteStore;
  readonly #lastStore: StoreIdFile;
  readonly #runId = randomBytes(8).toString("hex");
  readonly #stamps: StoreStamps;
  readonly #stampPeers: StampPeers | undefined;
  readonly #stamping: Recurring = new Recurring(() => this.#stamp(), stampPeriodMs);
  readonly #peers: LossPeers | undefined;
  readonly #syncing: Recurring = new Recurring(async () => void (await this.sync()), periodMs);
  /** The steps that failed last time, so that a lasting failure is logged once. */
  readonly #failing = new Set<string>();
  /** The last change of the store that has a stamp. */
  #stamped: { readonly changes: ChangeLog; readonly last: number } | undefined;
  #isLoaded = false;
  #keptFromMs: () => number | undefined = () => undefined;

  constructor(deps: LossNodeDeps) {
    const { config, created, migrations, cluster, clock, logger } = deps;
    const store = migrations?.store ?? created.store;
    const ledger = new LossLedger({
      ...lossFile(config),
      brokerId: config.nodeId,
      store,
      storeId: () => (migrations?.created ?? created).storeId(),
      isReplicated: cluster !== undefined && created.ownStore !== undefined,
      now: () => clock.now(),
      onChange({ id, reason, scope, isAccepted }, isOpen) {
        if (isOpen) logger.warn({ id, reason, scope }, "recorded a loss");
        else logger.info({ id, reason, isAccepted }, "a loss has ended");
      },
    });
    this.#deps = deps;
    this.#store = store;
    this.#lastStore = new StoreIdFile(config.dataDir, "store", logger, "last-embedded-store.json");
    this.#stamps = new StoreStamps({
      runId: this.#runId,
      incarnation: () => cluster?.incarnation ?? "",
      historyFile: stampFile(resolve(config.dataDir, "store", "STAMP")),
      seenFile: stampFile(resolve(config.dataDir, "store-stamps.json")),
      onRollback: (id) => ledger.addFormerStore(id),
      onUnreadable: (path, err) => logger.warn({ err, path }, "ignored an unreadable file of store stamps"),
    });
    this.#stampPeers = cluster && created.ownStore && new StampPeers(config.nodeId, cluster, this.#stamps);
    this.ledger = ledger;
    this.#peers = cluster && new LossPeers(config.nodeId, cluster, ledger);
    this.backupSource = {
      get kind() {
        return store.kind;
      },
      partitions: () => store.partitions(),
      exportPartition: (partition) => store.exportPartition(partition),
      exportChunks: (partitions) => store.exportChunks(partitions),
      fingerprints: (partitions) => store.fingerprints(partitions),
      hosts: (request) => store.hosts(request),
      async lossRecords(foundSinceMs) {
        // Redis may have lost data since its last periodic check, and the backup would then count as complete.
        await (migrations?.created ?? created).redis?.store.current?.checkForLosses();
        await ledger.refresh();
        return ledger.ofStore(foundSinceMs);
      },
    };
  }

  /** Loads the ledger, and adds what the store has found while it was opened. */
  async open(): Promise<void> {
    this.ledger.load();
    this.#isLoaded = true;
    const formerId = this.#lastStore.storeId;
    const storeId = this.#embeddedStore?.storeId;
    // A new store also lacks the stamps that members have seen. With the run id, both findings make one record.
    if (formerId && storeId && formerId !== storeId) this.ledger.addFormerStore(this.#runId);
    if (storeId !== undefined) await this.#stamps.load(storeId);
    // The former id stays until the record is durable, so that the next start finds the loss again.
    await this.#attempt("save the loss records", async () => {
      this.ledger.save();
      this.noteStore();
    });
    await this.#stamp();
    await this.#refresh();
  }

  /** Adds what a store that has opened late has found, before a query reads from it. */
  noteOpened(): void {
    if (this.#isLoaded) void this.#refresh();
  }

  /** Saves which embedded store is in use, if any. After a migration to Redis, the directory may be deleted without a loss. */
  noteStore(): void {
    const storeId = this.#embeddedStore?.storeId;
    if (storeId !== undefined || this.#lastStore.storeId) this.#lastStore.note(storeId ?? "");
  }

  /** @param keptFromMs - returns the time before which all samples have expired, or undefined while that is in doubt */
  start(keptFromMs: () => number | undefined): void {
    this.#keptFromMs = keptFromMs;
    this.#syncing.wake();
    this.#stamping.wake();
  }

  async stop(): Promise<void> {
    await this.#syncing.stop();
    await this.#stamping.stop();
    await this.#stamp();
    await Promise.race([this.#stampPeers?.spread(), delay(lastStampMsMax, undefined, { ref: false })]);
    await this.#refresh();
  }

  /** Registers `LossPeerService` on the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    this.#peers?.routes(router, gate, this.#stamps, () => void this.#clearStore());
  }

  /** Records a loss if the store is older than the reachable members have seen it, and tells them. Never rejects. */
  async checkForRollback(signal: AbortSignal): Promise<void> {
    await this.#stampPeers?.awaitResponse(signal);
    if (this.ledger.ofFormerStores.length > 0) await this.#peers?.spread();
  }

  async exchangeWith(nodeId: string): Promise<boolean> {
    await this.#stampPeers?.exchangeWith(nodeId);
    return (await this.#peers?.exchangeWith(nodeId)) ?? false;
  }

  /** Lists the open records, except for the copies of brokers that have left: the ring change has replaced or recorded those. */
  async list(): Promise<LossRecord[]> {
    await this.#refresh();
    const { open, ofData } = this.ledger;
    const isMember = (id: string): boolean =>
      (this.#deps.cluster?.state.members.get(id)?.state ?? "left") !== "left";
    return open.filter(
      (record) => ofData.includes(record) || record.copies.some(({ brokerId }) => isMember(brokerId)),
    );
  }

  /** Returns the statistics of the store, with the recorded losses among its damage. */
  async stats(): Promise<StoreStats> {
    const stats = await this.#store.stats();
    const all = [...distinctReasons([...this.ledger.ofStore().map(({ reason }) => reason), ...stats.damage])];
    // The reason of lost data quotes that of the lost copy.
    const quoting = this.ledger.ofData.map(({ reason }) => reason);
    return {
      ...stats,
      damage: all.filter((one) => !quoting.some((other) => other !== one && other.includes(one))),
    };
  }

  /** Records a partition that a migration could not read in full, unless a record covers it. @throws if it cannot be saved */
  async recordUnreadable(partition: Partition, reason: string): Promise<void> {
    const extent = extentOf(partition);
    await this.ledger.refresh();
    if (this.ledger.reasonsIn(extent).length === 0)
      this.ledger.add({
        ...lossWithoutCopies(`${partition.hostId} was migrated in part: ${reason}`, extent.range),
        ...extent,
      });
    this.ledger.save();
  }

  /** Brings the store, the file and the other members up to date. Never rejects. @returns the members that did not respond */
  async sync(): Promise<string[]> {
    const keptFromMs = this.#keptFromMs();
    if (keptFromMs !== undefined) this.ledger.expire(keptFromMs);
    await this.#refresh();
    await this.#attempt("save the loss records", async () => this.ledger.save());
    const cleared = Promise.race([this.#clearStore(), delay(clearMsMax, undefined, { ref: false })]);
    const [absent = []] = await Promise.all([this.#peers?.spread(), cleared]);
    return absent;
  }

  get #embeddedStore(): CreatedStore["ownStore"] {
    return (this.#deps.migrations?.created ?? this.#deps.created).ownStore;
  }

  async #stamp(): Promise<void> {
    const store = this.#embeddedStore;
    if (store === undefined) return;
    await this.#attempt("stamp the store", async () => {
      // The old stamps stay until the record is durable, so that the next start finds the loss again.
      this.ledger.save();
      const { changes } = store;
      const { last } = changes;
      if (this.#stamped?.changes !== changes || this.#stamped.last !== last)
        await this.#stamps.advance(store.storeId);
      this.#stamped = { changes, last };
      await this.#stamps.save();
    });
    // A slow member must not delay the stamps that the others get.
    void this.#stampPeers?.spread();
  }

  #refresh(): Promise<void> {
    return this.#attempt("ask the store for its losses", () => this.ledger.refresh());
  }

  #clearStore(): Promise<void> {
    return this.#attempt("remove an ended loss from the store", () => this.ledger.clearStore());
  }

  async #attempt(what: string, step: () => Promise<void>): Promise<void> {
    try {
      await step();
      this.#failing.delete(what);
    } catch (error) {
      if (!this.#failing.has(what)) this.#deps.logger.warn({ err: error }, `could not ${what} yet`);
      this.#failing.add(what);
    }
  }
}
