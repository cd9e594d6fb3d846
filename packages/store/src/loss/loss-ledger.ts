import type { BackupSummary } from "../backup/summary.ts";
import { allTime } from "../sample/time-range.ts";
import type { LossReporter } from "../store.ts";
import { type Loss, type LossExtent, lossId, lossWithoutCopies, overlaps } from "./loss.ts";
import {
  decodeLosses,
  encodeLosses,
  isOpen,
  type LossRecord,
  type LossSource,
  mergeRecords,
  remainingLoss,
} from "./loss-record.ts";

export interface LossLedgerDeps {
  readonly brokerId: string;
  readonly store: LossReporter;
  /** Returns the id of the store's content. It changes with a migration. */
  readonly storeId: () => string;
  /** Whether other brokers keep copies of this store's samples. */
  readonly isReplicated: boolean;
  readonly now: () => number;
  /** Returns the saved text, or undefined if there is none. */
  readonly read: () => string | undefined;
  /** Replaces the saved text durably, or throws. */
  readonly write: (text: string) => void;
  /** Called when a record has been opened or has ended. */
  readonly onChange?: (record: LossRecord, isOpen: boolean) => void;
}

/** Above this number of open records, one record of all times stands for further losses. */
const openMax = 500;
/** Ended records are kept, so that a member that was away does not reopen them. Above this number the oldest are dropped. */
const endedMax = 500;
const overflowCause = `more than ${openMax} losses have been found`;
/** Saved records are recognized by this text, so it must not change. */
const replacedCause = "the store directory was deleted or replaced";
const dayMs = 86_400_000;

/**
 * A broker's durable list of what is lost (P5). Stores detect losses; the ledger keeps them across restarts, migrations and changes of
 * the ring, and decides when they end. The ledgers of a cluster converge by {@link merge}, in any order.
 *
 * A change is saved before it is visible. If that fails, as on a full disk, the change holds in memory until {@link save} succeeds.
 */
export class LossLedger {
  /** Rises with each change. */
  revision = 0;
  readonly #deps: LossLedgerDeps;
  readonly #records = new Map<string, LossRecord>();
  #open: readonly LossRecord[] = [];
  #sources: readonly LossSource[] = [];
  #savedRevision = 0;
  #keptFromMs = Number.NEGATIVE_INFINITY;
  /** The tail of the queue that compares the ledger with the store, one task at a time. */
  #turn: Promise<unknown> = Promise.resolve();
  #clearing: Promise<void> | undefined;

  constructor(deps: LossLedgerDeps) {
    this.#deps = deps;
  }

  /** Reads the saved records. If they are unreadable, anything may have been lost, and that is recorded instead. */
  load(): void {
    try {
      const text = this.#deps.read();
      if (text === undefined) return;
      const { records, sources } = decodeLosses(text);
      for (const record of records) this.#records.set(record.id, record);
      this.#open = records.filter(isOpen);
      this.#sources = sources;
    } catch (error) {
      const cause = `the loss records of ${this.#deps.brokerId} cannot be read (${error})`;
      this.add(lossWithoutCopies(cause, { ...allTime, endMs: this.#deps.now() }));
    }
  }

  /** Saves the changes that could not be saved before. @throws the error of `write` */
  save(): void {
    if (this.#savedRevision === this.revision) return;
    this.#deps.write(encodeLosses({ records: [...this.#records.values()], sources: this.#sources }));
    this.#savedRevision = this.revision;
  }

  /** The records that have not ended. */
  get open(): readonly LossRecord[] {
    return this.#open;
  }

  /** The records, including the recent ones that have ended. */
  get all(): LossRecord[] {
    return [...this.#records.values()];
  }

  /** The open records of samples that may have no copy left. */
  get ofData(): LossRecord[] {
    return this.#open.filter((record) => this.#isOfData(record));
  }

  /** The open records of the copies that this broker lost with a whole store. Its present store cannot report them. */
  get ofFormerStores(): LossRecord[] {
    return this.#open.filter(
      ({ reason, copies }) => reason.startsWith(replacedCause) && copies[0]?.brokerId === this.#deps.brokerId,
    );
  }

  /** Returns why a read may be incomplete, even if every member responds. */
  reasonsIn(extent: LossExtent): string[] {
    return this.ofData.filter((record) => overlaps(record, extent)).map(({ reason }) => reason);
  }

  /** Lists what this broker's store may lack. @param foundSinceMs - also lists the ended losses that were found since then */
  ofStore(foundSinceMs: number = Number.POSITIVE_INFINITY): Loss[] {
    return [...this.#records.values()]
      .filter((record) => isOpen(record) || record.foundAtMs >= foundSinceMs)
      .filter((record) => this.#isOfData(record) || record.copies[0]?.storeId === this.#deps.storeId())
      .map((record) => remainingLoss(isOpen(record) ? record : { ...record, recovered: [] }));
  }

  /** Records that samples may have no copy left. A loss whose id is known changes nothing, even if it has ended. */
  add(loss: Loss): void {
    this.#change(() => this.#add(loss, "data"));
  }

  /**
   * Records the loss of the store that this broker had before. Its last write is unknown, so no backup ends the record.
   *
   * @param eventId - calls with the same id make one record
   */
  addFormerStore(eventId: string): void {
    const { brokerId, isReplicated, now } = this.#deps;
    const storeId = this.#deps.storeId();
    const loss = {
      ...lossWithoutCopies(replacedCause, { ...allTime, endMs: now() }),
      id: lossId(brokerId, eventId, storeId),
      ...(isReplicated && { copies: [{ brokerId, storeId, lastWriteMs: Math.ceil(now()) }] }),
    };
    this.#change(() => this.#add(loss, isReplicated ? "copy" : "data"));
  }

  /** Ends records although their samples stay lost. */
  accept(records: readonly LossRecord[]): void {
    this.#change(() => {
      for (const record of records) this.#put({ ...record, isAccepted: true });
    });
  }

  /** Notes that a broker's copy of the samples of a record is available again. */
  recover(record: LossRecord, brokerId: string): void {
    this.#change(() => this.#put({ ...record, recovered: [brokerId] }));
  }

  /**
   * Takes account of a backup that has been restored in full. It recovers the copies of its store that were last written before it
   * began, unless it lacks samples of the same hosts and time. What it lacks is recorded.
   *
   * @returns the records that it ends
   */
  restored(
    { header, losses = [], tracksLosses }: Pick<BackupSummary, "header" | "losses" | "tracksLosses">,
    isDryRun = false,
  ): LossRecord[] {
    const { storeId, createdAtMs } = header;
    const updated = this.#open
      .filter((record) => tracksLosses && storeId !== "" && !losses.some((loss) => overlaps(loss, record)))
      .map((record) => {
        const copies = record.copies.filter(
          (copy) => copy.storeId === storeId && copy.lastWriteMs < createdAtMs,
        );
        return mergeRecords(record, { ...record, recovered: copies.map(({ brokerId }) => brokerId) });
      });
    if (!isDryRun)
      this.#change(() => {
        for (const record of updated) this.#put(record);
        // The store that the backup was made of loses nothing by its gaps.
        if (storeId === "" || storeId !== this.#deps.storeId())
          for (const loss of losses) this.#add(loss, "data");
      });
    return updated.filter((record) => !isOpen(record));
  }

  /** Drops the records whose samples are all older than a time, and ignores such records from now on. */
  expire(beforeMs: number): void {
    this.#keptFromMs = beforeMs;
    this.#change(() => {
      for (const { id, range } of this.#records.values()) if (range.endMs < beforeMs) this.#drop(id);
    });
  }

  /** Encodes the records for another member's {@link merge}. */
  encode(): string {
    return encodeLosses({ records: [...this.#records.values()], sources: [] });
  }

  /** Adds what another member knows. @throws {SyntaxError | RangeError} if the text is malformed */
  merge(text: string): void {
    const { records } = decodeLosses(text);
    this.#change(() => {
      for (const record of records) this.#put(record);
    });
  }

  /** Records the losses that the store has found since the last call. @throws {StoreError} */
  async refresh(): Promise<void> {
    await this.#inTurn(() => this.#refresh());
  }

  /** Makes the store stop reporting the losses whose records have ended. Concurrent calls share one run. @throws {StoreError} */
  clearStore(): Promise<void> {
    this.#clearing ??= this.#clearStore().finally(() => {
      this.#clearing = undefined;
    });
    return this.#clearing;
  }

  async #clearStore(): Promise<void> {
    for (const source of this.#ownSources) {
      if (this.#open.some(({ id }) => id === source.recordId)) continue;
      await this.#deps.store.endLoss(source.lossId);
      // A refresh that is under way may still list the loss, and would take it for a new one.
      await this.#inTurn(async () => this.#change(() => this.#unlink(source)));
    }
  }

  /**
   * Ends the records of losses that the store no longer has. A store may forget damage at a restart, so call this only with proof.
   *
   * @param lossId - the store's id of a loss that was repaired; by default all, after the whole store has been verified
   */
  confirmIntact(lossId?: string): Promise<void> {
    return this.#inTurn(async () => {
      const reported = new Set((await this.#refresh()).map(({ id }) => id));
      this.#change(() => {
        for (const source of this.#ownSources) {
          if (reported.has(source.lossId) || (lossId !== undefined && source.lossId !== lossId)) continue;
          const record = this.#records.get(source.recordId);
          if (record !== undefined)
            this.#put({ ...record, recovered: record.copies.map(({ brokerId }) => brokerId) });
          this.#unlink(source);
        }
      });
    });
  }

  async #refresh(): Promise<readonly Loss[]> {
    const { store, brokerId, isReplicated, now } = this.#deps;
    const storeId = this.#deps.storeId();
    const losses = await store.lossRecords();
    const known = new Set(this.#ownSources.map(({ lossId }) => lossId));
    this.#change(() => {
      for (const loss of losses) {
        if (known.has(loss.id) || loss.range.endMs < this.#keptFromMs) continue;
        // The same file may be lost again after it was recovered, and then needs a new record.
        const id = lossId(brokerId, storeId, loss.id, now(), this.revision);
        const copies = loss.copies.map((copy) => ({ ...copy, brokerId }));
        const recordId = this.#add({ ...loss, id, copies }, isReplicated ? "copy" : "data");
        this.#sources = [...this.#sources, { storeId, lossId: loss.id, recordId }];
        this.revision++;
      }
    });
    return losses;
  }

  get #ownSources(): LossSource[] {
    return this.#sources.filter(({ storeId }) => storeId === this.#deps.storeId());
  }

  #isOfData({ scope }: LossRecord): boolean {
    return scope === "data" || !this.#deps.isReplicated;
  }

  /** @returns the id of the record that stands for the loss */
  #add(loss: Loss, scope: LossRecord["scope"]): string {
    if (this.#records.has(loss.id)) return loss.id;
    const isFull = this.#open.length >= openMax;
    const record = isFull ? { ...this.#overflowFor(loss), scope: "data" as const } : { ...loss, scope };
    this.#put({ ...record, foundAtMs: this.#deps.now(), recovered: [], isAccepted: false });
    return record.id;
  }

  #overflowFor({ id, range }: Loss): Loss {
    const known = this.#open.find(
      (one) => one.reason.startsWith(overflowCause) && one.range.endMs >= range.endMs,
    );
    const endMs = Math.max(this.#deps.now(), range.endMs) + dayMs;
    return known ?? { ...lossWithoutCopies(overflowCause, { ...allTime, endMs }), id };
  }

  #put(given: LossRecord): void {
    const known = this.#records.get(given.id);
    const record = known === undefined ? given : mergeRecords(known, given);
    if (record === known || record.range.endMs < this.#keptFromMs) return;
    this.#records.set(record.id, record);
    this.#open = [...this.#records.values()].filter(isOpen);
    this.revision++;
    if (isOpen(record) !== (known !== undefined && isOpen(known)))
      this.#deps.onChange?.(record, isOpen(record));
  }

  #drop(id: string): void {
    this.#records.delete(id);
    this.#open = this.#open.filter((record) => record.id !== id);
    this.#sources = this.#sources.filter(({ recordId }) => recordId !== id);
    this.revision++;
  }

  #unlink(source: LossSource): void {
    this.#sources = this.#sources.filter((other) => other !== source);
    this.revision++;
  }

  #change(apply: () => void): void {
    const { revision } = this;
    apply();
    if (this.revision === revision) return;
    const linked = new Set(this.#sources.map(({ recordId }) => recordId));
    const ended = [...this.#records.values()].filter((record) => !isOpen(record) && !linked.has(record.id));
    ended.sort((a, b) => b.foundAtMs - a.foundAtMs || (a.id < b.id ? -1 : 1));
    for (const { id } of ended.slice(endedMax)) this.#drop(id);
    try {
      this.save();
    } catch {
      // Callers that depend on durability call `save`, which tries again and throws.
    }
  }

  #inTurn<T>(task: () => Promise<T>): Promise<T> {
    const run = this.#turn.then(task);
    this.#turn = run.catch(() => {});
    return run;
  }
}
