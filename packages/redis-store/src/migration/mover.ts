import { blockMs, type Deletion } from "@mon/store";
import { allTime, describeRange, type Loss, lossId, matcherOfAny } from "@mon/store/internal";
import { dayStart } from "../keys/key-space.ts";
import { Batch, type MigrationTarget, type Piece } from "./batch.ts";
import { lockLost, type MigrationState } from "./migration-state.ts";
import { hostsAtOnce, type OldHost, type OldKeys, type OldPiece } from "./old-layout/old-keys.ts";

export interface MoverDeps {
  readonly old: OldKeys;
  readonly state: MigrationState;
  readonly target: MigrationTarget;
  readonly now: () => number;
  /** Waits until what was written has had time to reach the servers' disks. */
  readonly settle: () => Promise<void>;
  readonly signal: AbortSignal;
}

/** Rules and dashboards read this much time most, so it moves first. */
const recentMs = 2 * blockMs;
/** The size of the pieces that are loaded at once. */
const loadBytesMax = 8 * 1024 * 1024;
/** The limits of one batch. Its old keys are deleted before the next one is copied, so the servers need little spare memory. */
const batchMax = { bytes: 32 * 1024 * 1024, series: 200_000, pieces: 10_000 } as const;
/** Beyond this number, a loss stands for all hosts and times. */
const lossesMax = 100;

/**
 * Moves the old keys in steps, while its process holds the lock. Each step copies a batch, verifies it, and deletes its keys. A step can be
 * repeated, so the keys that are left show where to resume.
 */
export class Mover {
  readonly #deps: MoverDeps;

  constructor(deps: MoverDeps) {
    this.#deps = deps;
  }

  /** Moves all old keys. After the first time, these are the late writes of a paused process. @throws {StoreError} */
  async run(): Promise<void> {
    const { state } = this.#deps;
    const deletionIds = [...state.progress!.deletions.keys()];
    if (state.progress!.unmovedBeforeMs !== undefined) await this.#moveAll(false);
    await this.#moveAll(true);
    await state.removeDeletions(deletionIds);
    await state.nextStep("all");
  }

  async #moveAll(usesJournal: boolean): Promise<void> {
    const { old, state, now, signal } = this.#deps;
    const hosts = await old.listHosts(signal);
    await this.#move(
      hosts.map(({ hostId }) => old.hostPiece(hostId)),
      true,
    );
    await state.nextStep("hosts");
    for (const fromMs of usesJournal ? [] : periodsOf(hosts, Math.floor(now()) - recentMs)) {
      await this.#move(this.#piecesOf(hosts, fromMs), false);
      if (fromMs < state.progress!.unmovedBeforeMs!) await state.nextStep({ fromMs });
    }
    await this.#move(this.#piecesOf(hosts, allTime.startMs), usesJournal);
    await old.removeIndexes(hosts);
  }

  async *#piecesOf(hosts: readonly OldHost[], fromMs: number): AsyncGenerator<OldPiece> {
    for (let begin = 0; begin < hosts.length; begin += hostsAtOnce) {
      this.#deps.signal.throwIfAborted();
      const page = hosts.slice(begin, begin + hostsAtOnce);
      for (const pieces of await Promise.all(page.map((host) => this.#deps.old.takePieces(host, fromMs))))
        yield* pieces;
    }
  }

  async #move(pieces: Iterable<OldPiece> | AsyncIterable<OldPiece>, usesJournal: boolean): Promise<void> {
    let batch: Piece[] = [];
    let [bytes, series] = [0, 0];
    for await (const group of groupsOf(pieces)) {
      this.#deps.signal.throwIfAborted();
      for (const piece of await Promise.all(group.map(async (one) => ({ ...one, ...(await one.load()) })))) {
        batch.push(piece);
        bytes += piece.bytes;
        series += piece.columns.keys.length;
      }
      if (bytes < batchMax.bytes && series < batchMax.series && batch.length < batchMax.pieces) continue;
      await this.#step(batch, usesJournal);
      [batch, bytes, series] = [[], 0, 0];
    }
    if (batch.length > 0) await this.#step(batch, usesJournal);
  }

  async #step(pieces: readonly Piece[], usesJournal: boolean): Promise<void> {
    const { state, target, settle, signal } = this.#deps;
    await state.beginCopy();
    const { deletions } = state.progress!;
    const assertLocked = async (): Promise<void> => {
      signal.throwIfAborted();
      if (!(await state.renew())) throw lockLost();
    };
    const batch = new Batch(target, pieces, [...deletions.values()], assertLocked);
    try {
      await batch.copy(usesJournal);
    } finally {
      if (!(await state.renew())) await this.#repeatDeletes(batch, deletions);
    }
    await settle();
    await batch.verify();
    await assertLocked();
    for (const piece of pieces) if (piece.columns.damage.size > 0) await state.addLoss(this.#lossOf(piece));
    for (let begin = 0; begin < pieces.length; begin += hostsAtOnce)
      await Promise.all(pieces.slice(begin, begin + hostsAtOnce).map((piece) => piece.remove()));
    await state.nextStep();
  }

  /** A delete does not wait for a step whose lock has expired, so a process that has stalled may have brought samples back (P9). */
  async #repeatDeletes({ pieces, range }: Batch, applied: ReadonlyMap<string, Deletion>): Promise<void> {
    const { state, target } = this.#deps;
    const hostIds = [...new Set(pieces.map(({ hostId }) => hostId))];
    for (const [id, deletion] of (await state.read())?.deletions ?? []) {
      if (applied.has(id)) continue;
      const startMs = Math.max(range.startMs, deletion.range.startMs);
      const endMs = Math.min(range.endMs, deletion.range.endMs);
      const selectors: Deletion["selectors"][number][] = [];
      for (let begin = 0; begin < hostIds.length; begin += hostsAtOnce) {
        const ofHosts = matcherOfAny("__host__", hostIds.slice(begin, begin + hostsAtOnce));
        for (const matchers of deletion.selectors) selectors.push([...matchers, ofHosts]);
      }
      await target.deleteSamples({ selectors, range: { startMs, endMs } });
    }
  }

  #lossOf({ hostId, range, columns }: Piece): Loss {
    const { state, now } = this.#deps;
    const copies = [{ storeId: "", brokerId: "", lastWriteMs: now() }];
    if (state.progress!.losses.length >= lossesMax) {
      const described = describeRange("more data of an earlier release was damaged", {
        ...allTime,
        endMs: now(),
      });
      return { id: lossId("migration"), ...described, copies, copiesNeeded: 1 };
    }
    const [reason] = columns.damage;
    const described = describeRange(`data of ${hostId} of an earlier release was damaged (${reason})`, range);
    return {
      id: lossId("migration", hostId, range),
      ...described,
      hostIds: [hostId],
      copies,
      copiesNeeded: 1,
    };
  }
}

/** Returns the timestamps from which data moves, in descending order: one for the last hours, and then one for each day. */
function periodsOf(hosts: readonly OldHost[], recentFromMs: number): number[] {
  const days = new Set<number>();
  for (const host of hosts)
    for (const startMs of [...host.days, ...host.buckets]) days.add(dayStart(startMs));
  // The last block of the day before ends within the first hour.
  const earlier = Array.from(days, (day) => day + blockMs).filter((fromMs) => fromMs < recentFromMs);
  return [recentFromMs, ...earlier.sort((a, b) => b - a)];
}

async function* groupsOf(pieces: Iterable<OldPiece> | AsyncIterable<OldPiece>): AsyncGenerator<OldPiece[]> {
  let group: OldPiece[] = [];
  let bytes = 0;
  for await (const piece of pieces) {
    bytes += piece.bytes;
    if (group.push(piece) < hostsAtOnce && bytes < loadBytesMax) continue;
    yield group;
    [group, bytes] = [[], 0];
  }
  if (group.length > 0) yield group;
}
