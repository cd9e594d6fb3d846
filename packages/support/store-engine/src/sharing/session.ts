import { randomUUID } from "node:crypto";
import { StoreError } from "@mon/store";
import type { HostArchive } from "@mon/store/internal";
import type { Batch } from "../database/batch.ts";
import type { Operation } from "../database/database.ts";
import { maxInstantMs } from "../database/key.ts";
import { lossKey } from "../database/known-losses.ts";
import { jsonPayload, sealed } from "../database/record.ts";
import { encodeVersion, newVersion, versionKey } from "../database/version.ts";
import type { JournalFile, Journals } from "../journal/journals.ts";
import type { SegmentInfo } from "../segments/format.ts";
import type { Segment } from "../segments/segment-list.ts";
import { journalName, sharedLoss } from "./journal-mark.ts";
import { Membership, type MembershipDeps } from "./membership.ts";
import { SharedLog, type SharedLogDeps } from "./shared-log.ts";
import { type JournalRecord, journalKey, putReplaced, replacedSegmentOf } from "./shared-records.ts";
import type { LogBreak, LogCursor, SharedStorage } from "./shared-storage.ts";

export interface SessionDeps
  extends Pick<MembershipDeps, "state" | "onRoster" | "catchUp" | "wait" | "signal">,
    Pick<SharedLogDeps, "history" | "listed"> {
  readonly storage: SharedStorage;
  readonly journals: Journals;
  readonly location: string;
  readonly now: () => number;
  readonly onFailure: (failure: StoreError) => void;
}

const reasons: Readonly<Record<LogBreak | "refused", string>> = {
  lost: "the server has lost earlier writes",
  dropped: "this process has missed writes of the others",
  refused:
    "this process has lost its membership, because it was silent for too long or the server has lost writes",
};

/** One opening of a shared store: a member, with its place in the log. */
export class Session {
  readonly memberId: string = randomUUID();
  readonly log: SharedLog;
  readonly membership: Membership;
  /** Why the contents no longer agree with the store. They must not be read then. */
  failure: StoreError | undefined;
  isMerging = false;
  /** While this is set, no process begins a merge. It could join samples that an undone delete must hide with later ones. */
  isRestoring = false;
  readonly #deps: SessionDeps;
  readonly #joined = Promise.withResolvers<void>();

  /** @param cursor - the result of {@link openLog} before the records were read */
  constructor(deps: SessionDeps, cursor: LogCursor) {
    const { memberId, fail } = this;
    this.#deps = deps;
    this.log = new SharedLog({ ...deps, memberId, fail }, cursor);
    this.membership = new Membership({
      ...deps,
      memberId,
      fail,
      lastBatch: () => this.log.batch,
      catchUp: () => this.catchUp(),
    });
    this.#joined.promise.catch(() => {});
    deps.signal.addEventListener("abort", () => this.#joined.reject(deps.signal.reason));
  }

  /** Has the store opened again. @returns the error to throw */
  readonly fail = (cause: LogBreak | "refused"): StoreError => {
    if (this.failure !== undefined) return this.failure;
    this.failure = new StoreError("STORE_UNAVAILABLE", `${this.#deps.location}: ${reasons[cause]}`);
    this.#deps.onFailure(this.failure);
    return this.failure;
  };

  /** Applies all that the others have committed before the call. */
  async catchUp(): Promise<void> {
    if (this.failure === undefined) await this.#deps.catchUp();
    if (this.failure !== undefined) throw this.failure;
  }

  async join(): Promise<void> {
    await this.membership.beat();
    this.#joined.resolve();
  }

  /** Creates the journal of a generation, and then lists it. In the other order, the others would take it for lost. */
  async acquire(ordinal: number): Promise<JournalFile> {
    const { storage, journals, now } = this.#deps;
    const name = journalName(this.memberId, { ordinal });
    await this.#joined.promise;
    const file = await journals.acquire(name);
    await this.log.add(putOf(journalKey(name), jsonPayload({ createdMs: now() } satisfies JournalRecord)));
    await storage.keepJournal(name);
    return file;
  }

  locked<T>(task: () => Promise<T>): Promise<T> {
    return this.membership.locked(task);
  }

  /** Wraps the records of hosts for reads. A record may be newer than the contents, which need its segments to find retired series. */
  archiveOf(stored: HostArchive): HostArchive {
    const caughtUp = async <T>(read: Promise<T>): Promise<T> => {
      const result = await read;
      if (!this.membership.isLocked) await this.catchUp();
      return result;
    };
    return {
      read: (hostIds) => caughtUp(stored.read(hostIds)),
      seriesOf: (hostIds, texts) => caughtUp(stored.seriesOf(hostIds, texts)),
      metadataOf: (hostIds) => stored.metadataOf(hostIds),
    };
  }

  /** Runs a merge, unless another process runs one. That only saves work: a merge whose inputs have changed is dropped. */
  async merging<T>(task: () => Promise<T>): Promise<T | undefined> {
    if (this.isRestoring) return undefined;
    this.isMerging = true;
    try {
      const { others } = await this.membership.beat();
      if ([...others.values()].some(({ isMerging }) => isMerging)) return undefined;
      await this.catchUp();
      return await task();
    } finally {
      this.isMerging = false;
      await this.membership.beat().catch(() => {});
    }
  }

  /** Call it under the lock, before new segments are listed. @throws {StoreError} STORE_UNAVAILABLE if a failover has taken one */
  async assertStored(infos: readonly SegmentInfo[]): Promise<void> {
    for (const { name, bytes } of infos)
      if (!(await this.#deps.storage.hasBlob(name, bytes)))
        throw new StoreError("STORE_UNAVAILABLE", `${name}: the server has lost a part of the new segment`);
  }

  /** Records that segments leave the list. The `Sweeper` deletes their blobs. */
  keepReplaced(batch: Batch, segments: readonly Segment[], outputs: readonly Segment[]): void {
    if (segments.length === 0) return;
    putReplaced(batch, {
      sinceMs: this.#deps.now(),
      segments: segments.map(replacedSegmentOf),
      outputs: outputs.map(({ info }) => info.name),
    });
  }
}

/** Returns the end of a store's log, and creates the store if it has none. If samples exist then, their list was lost. */
export async function openLog(storage: SharedStorage, nowMs: number): Promise<LogCursor> {
  const last = await storage.lastEntry();
  if (last !== undefined) return last;
  const operations = [putOf(versionKey, encodeVersion(newVersion()))];
  if (await storage.hasSamples()) {
    const loss = sharedLoss("the manifest is lost", { minMs: -maxInstantMs, maxMs: Math.ceil(nowMs) }, nowMs);
    operations.push(putOf(lossKey(loss), jsonPayload(loss)));
  }
  await storage.create(operations);
  const first = await storage.lastEntry();
  if (first === undefined) throw new StoreError("STORE_UNAVAILABLE", reasons.lost);
  return first;
}

function putOf(key: Uint8Array, payload: Uint8Array): Operation {
  return { type: "put", key, value: sealed(key, payload) };
}
