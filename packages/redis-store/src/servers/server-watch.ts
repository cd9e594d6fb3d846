import { randomBytes } from "node:crypto";
import type { Fragment, StoreStats, TimeRange, WriteFate } from "@mon/store";
import { allTime, type Loss, lossId } from "@mon/store/internal";
import type { KeySpace } from "../keys/key-space.ts";
import { type DeleteCopiesDeps, onAllReplicas } from "./delete-copies.ts";
import { Evictions } from "./evictions.ts";
import type { ProbedStore } from "./required-commands.ts";
import { assertRequiredCommands } from "./required-commands.ts";
import type { ServerCommands } from "./server-commands.ts";
import { type ServerHealth, ServerHealthWatch } from "./server-health.ts";
import { slotOf } from "./slot.ts";
import { type MarkIds, namesOf, type RedisLayout, StoreMarks, type StoreMarksReport } from "./store-marks.ts";
import { SurplusMarks } from "./surplus-marks.ts";
import { WriteGuard, type WriteGuardDeps, type WritePolicy } from "./write-guard.ts";
import { describeGap, type LastWrites, touches, WriteMarks } from "./write-marks.ts";

/** Receives the warnings of the store's background checks. A pino logger implements this interface. */
export interface RedisStoreLogger {
  warn(facts: object, message: string): void;
}

/** What a store of either layout needs to detect that its servers have lost data, or belong to another cluster. */
export interface ServerWatchDeps {
  /** The clock, milliseconds since the Unix epoch. */
  readonly now: () => number;
  readonly logger?: RedisStoreLogger;
  /**
   * Returns the name of the broker cluster that uses the store, or an empty string if there is none, which is the default. A
   * store that belongs to another cluster is refused, and an unclaimed store is claimed. Call the store's `claim` when the name
   * changes.
   */
  readonly cluster?: () => string;
  /**
   * Called when primaries have come back without their data (R27). The store keeps working, and registers each host again on its
   * next write.
   */
  readonly onEmptied?: (report: StoreMarksReport) => void;
  /**
   * Called when a standalone process has deleted samples. The handler should call the store's `forgetSeries`, and clear any cache
   * of reports that were already written.
   */
  readonly onDeleted?: () => void;
  /** The store's `storeId` as the previous process knew it. If it has changed, the data is gone as well. */
  readonly lastStoreId?: string | undefined;
  /**
   * The last value that the previous process received from `onLastWrites`. It reveals data that servers have lost since. Without
   * `lastStoreId`, a value from another store is ignored.
   */
  readonly lastWrites?: LastWrites | undefined;
  /** Called with the time of this process's last write, once a second while it writes, and before it closes. */
  readonly onLastWrites?: (last: LastWrites) => void;
}

/** The store that is watched. */
export interface WatchedStore extends Pick<WriteGuardDeps, "isPrimary">, Pick<DeleteCopiesDeps, "discover"> {
  readonly servers: ServerCommands;
  readonly keys: Pick<KeySpace, "mark" | "written" | "gaps" | "probe">;
  readonly layout: RedisLayout;
  /** False if the keys of hosts have no hash tags, so that any server may have samples of any host. Default true. */
  readonly hashTags?: boolean;
  readonly policy: WritePolicy;
  /** Returns `ServersStatus.topologyRefusal`. */
  readonly topologyRefusal: () => string | undefined;
}

/** The most reports of emptied or evicting servers that are kept. */
const emptiedMax = 20;
/** How long the start waits for the check of a primary's commands. The health checks repeat it. */
const probeMsMax = 1_000;

/** Watches the servers of a store: whose data they hold, whether they accept writes, and whether they have lost data. */
export class ServerWatch {
  readonly guard: WriteGuard;
  readonly #store: WatchedStore & ProbedStore;
  readonly #evictions = new Evictions();
  readonly #deps: ServerWatchDeps;
  readonly #marks: StoreMarks;
  readonly #writeMarks: WriteMarks;
  readonly #surplus: SurplusMarks;
  readonly #health: ServerHealthWatch;
  #emptied: Loss[] = [];
  /** The store marks that the previous process knew. */
  #expected: MarkIds = {};
  /** The lost store marks that {@link takeLosses} has not returned yet. The next process must find them missing again. */
  #untaken: MarkIds = {};
  /** The tags whose write marks are missing, each with the store marks' count of misses from before. */
  readonly #unexplained = new Map<string, number>();
  #isWatching = false;

  constructor(store: WatchedStore, deps: ServerWatchDeps) {
    const { servers, keys, layout, hashTags = true } = store;
    this.guard = new WriteGuard(store.policy, {
      servers,
      isPrimary: store.isPrimary,
      // The replica lacks this mark, so a failover to it is recorded as a loss however soon it follows.
      onReplicaLost: async () => {
        if (this.#isWatching) await this.#writeMarks.look();
      },
      onEvictedKeys: (server, runId, count) => this.#noteEvicted(server, runId, count),
    });
    this.#evictions.resume(deps.lastWrites?.evictedKeys ?? {});
    this.#store = { ...store, copies: this.guard.copies };
    this.#deps = deps;
    this.#marks = new StoreMarks({
      servers,
      layout,
      hashTags,
      keyOf: (tag) => keys.mark(tag),
      newStoreId: () => randomBytes(8).toString("hex"),
      cluster: deps.cluster ?? (() => ""),
      onNewTag: (tag) => this.#writeMarks.refer(tag),
      onEmptied: (report, lost) => {
        const isEarlier = Object.entries(lost).some(([tag, id]) => this.#expected[tag] === id);
        this.#untaken = { ...lost, ...this.#untaken };
        this.#noteEmptied(report, (isEarlier && deps.lastStoreId) || report.store);
      },
    });
    this.#writeMarks = new WriteMarks({
      servers,
      marksKey: (tag) => keys.written(tag),
      gapsKey: (tag) => keys.gaps(tag),
      now: deps.now,
      onMarked: (last) => {
        const storeMarks = { ...this.#marks.ids, ...this.#untaken };
        deps.onLastWrites?.({
          ...last,
          storeId: this.storeId,
          storeMarks,
          evictedKeys: this.#evictions.counts,
        });
        // After a failure, the next mark starts another attempt.
        if (this.#unexplained.size > 0) this.#checkStoreMarks().catch(() => {});
        else if (this.#isWatching) void this.#surplus.sweep();
      },
      misses: () => this.#marks.misses,
      // FLUSHALL, or a restart behind a proxy, empties a server without closing a connection.
      onMarkMissing: (tag, missesBefore) => this.#unexplained.set(tag, missesBefore),
      onDeleted: () => deps.onDeleted?.(),
      onGap: (gap) => deps.logger?.warn({ server: gap.server }, describeGap(gap)),
    });
    this.#surplus = new SurplusMarks({
      servers,
      keys,
      storeMarks: this.#marks,
      writeMarks: this.#writeMarks,
      check: () => this.check(),
      isEvidence: (tag) => tag in this.#untaken || this.#unexplained.has(tag),
    });
    this.#health = new ServerHealthWatch(this.#store);
  }

  /** @throws {StoreError} as {@link assertRequiredCommands} and {@link StoreMarks.start} do */
  async start(): Promise<void> {
    await this.guard.look();
    await this.checkCommands();
    const { store } = await this.#marks.start();
    this.#resume(store);
    // A check that fails, as when a primary is away, is repeated in the background.
    await this.#checkStoreMarks().catch(() => {});
    await this.#writeMarks.start();
    if (this.#unexplained.size > 0) await this.#checkStoreMarks().catch(() => {});
    this.#isWatching = true;
    await this.guard.start();
  }

  /** Changes nothing. @throws {StoreError} as {@link assertRequiredCommands} does */
  async checkCommands(): Promise<void> {
    await Promise.all(
      this.#store.servers
        .primaries()
        .map((primary) => assertRequiredCommands(this.#store, primary, AbortSignal.timeout(probeMsMax))),
    );
  }

  /** Takes over what the previous process knew of the servers. */
  #resume(store: string): void {
    const { lastStoreId, lastWrites } = this.#deps;
    if (lastStoreId === undefined && (lastWrites?.storeId ?? store) !== store) return;
    if (lastWrites !== undefined) this.#writeMarks.resume(lastWrites);
    // If the ids of the marks are unknown, another id of the store still shows that all of them are gone.
    const replaced = (lastStoreId ?? store) === store ? [] : this.#store.servers.primaries();
    this.#expected =
      lastWrites?.storeMarks ?? Object.fromEntries(replaced.map(({ tag }) => [tag, "unknown"]));
    this.#marks.expect(this.#expected);
  }

  /** Records the losses that the servers have now, without waiting for the periodic checks. @throws {StoreError} STORE_UNAVAILABLE */
  async check(): Promise<void> {
    await this.guard.look();
    await this.#writeMarks.check();
    await this.#checkStoreMarks();
  }

  /**
   * Also accounts for the missing write marks. If no store mark was lost with one, the server has a copy from before this writer's
   * first mark, or the previous process did not save the ids. Either way, the age of the lost samples is unknown.
   */
  async #checkStoreMarks(): Promise<void> {
    const missing = [...this.#unexplained];
    await this.#marks.check();
    const tags = missing
      .filter(([tag, missesBefore]) => this.#unexplained.delete(tag) && missesBefore === this.#marks.misses)
      .map(([tag]) => tag);
    if (tags.length === 0) return;
    const store = this.storeId!;
    this.#noteEmptied({ store, emptied: namesOf(this.#store.servers.primaries(), tags), marked: [] }, store);
  }

  /** Records the time of the last write, and stops watching. */
  async close(): Promise<void> {
    this.#isWatching = false;
    this.guard.close();
    await this.#writeMarks.look();
    this.#writeMarks.close();
    this.#marks.close();
  }

  /** Identifies the content of the servers; undefined before {@link start}. */
  get storeId(): string | undefined {
    return this.#marks.store;
  }

  /** Marks the store as the cluster's. @throws {StoreError} as {@link StoreMarks.look} does */
  async claim(): Promise<void> {
    // A check that was already running may not have known the cluster's name.
    await this.#marks.look();
    await this.#marks.look();
  }

  /** Runs a delete, and waits until all replicas of some primaries have it. @throws {StoreError} as {@link onAllReplicas} does */
  deleteOnAllReplicas(
    isAffected: DeleteCopiesDeps["isAffected"],
    remove: () => Promise<void>,
  ): Promise<void> {
    // A service that hides its replicas or their offsets needs this setting.
    if (this.#store.policy.copies === 1) return remove();
    return onAllReplicas({ ...this.#store, isAffected }, remove);
  }

  /** Tells the other processes of a delete, unless a cluster does that. It may take 12 s. @throws {StoreError} STORE_UNAVAILABLE */
  async announceDelete(): Promise<void> {
    if (!this.#deps.cluster?.()) await this.#writeMarks.announceDelete();
  }

  /** Records the acknowledged part of a write. */
  written(fragments: readonly Fragment[], results: readonly WriteFate[]): void {
    let oldestMs = Number.POSITIVE_INFINITY;
    for (let i = 0; i < results.length; i++)
      if (results[i]!.status === "stored") oldestMs = Math.min(oldestMs, fragments[i]!.timestampMs);
    if (Number.isFinite(oldestMs)) this.noteWrite(oldestMs);
  }

  /** Records an acknowledged write by the timestamp of its oldest sample. */
  noteWrite(oldestMs: number): void {
    this.#writeMarks.written(oldestMs);
  }

  /** Describes the losses that may affect a range of one host or of all, except those that ended before `keptFromMs`. */
  lossesIn(request: TimeRange & { readonly hostId?: string }, keptFromMs: number): string[] {
    const { hostId } = request;
    const slot = this.#store.hashTags === false || hostId === undefined ? undefined : slotOf(hostId);
    return this.#writeMarks.gaps
      .filter((gap) => gap.endMs >= keptFromMs && touches(gap, slot, request))
      .map(describeGap);
  }

  /** The servers that came back empty or have evicted keys, and the writes that servers have lost. */
  get losses(): Loss[] {
    const gaps = this.#writeMarks.gaps.map((gap) => ({
      id: lossId(gap),
      reason: describeGap(gap),
      range: { startMs: gap.startMs, endMs: gap.endMs },
      copies: [{ storeId: this.storeId ?? "", brokerId: "", lastWriteMs: gap.endMs }],
      copiesNeeded: 1,
    }));
    return [...this.#emptied, ...gaps];
  }

  /** Returns {@link losses} to a caller that records them, so that the next process need not report them again. */
  takeLosses(): Loss[] {
    // The look passes the present marks to `onLastWrites`, a round trip after the caller has received the losses.
    if (Object.keys(this.#untaken).length > 0) void this.#writeMarks.look();
    this.#untaken = {};
    return this.losses;
  }

  /** Removes one of {@link losses}. @throws {StoreError} STORE_UNAVAILABLE */
  async endLoss(id: string): Promise<void> {
    this.#emptied = this.#emptied.filter((loss) => loss.id !== id);
    await this.#writeMarks.removeGaps((gap) => lossId(gap) === id);
  }

  async health(): Promise<readonly ServerHealth[]> {
    const primaries = await this.#health.look();
    const refusal = this.guard.refusals.join("; ") || undefined;
    return primaries.map((health) => ({
      ...health,
      // The server that has the problem may no longer be the primary.
      problem: health.problem === undefined ? refusal : (this.#store.topologyRefusal() ?? health.problem),
      ...(refusal === undefined && this.guard.hasOnlyCopy(health.name) && { hasOnlyCopy: true }),
    }));
  }

  /** Returns the statistics that concern the servers, within about a second. */
  async stats(): Promise<Pick<StoreStats, "bytes" | "damage" | "unavailable" | "unavailableShards">> {
    const primaries = await this.health();
    const problems = primaries.flatMap(({ problem }) => problem ?? []);
    const isDown = primaries.length > 0 && problems.length === primaries.length;
    return {
      bytes: primaries.reduce((sum, { usedBytes }) => sum + usedBytes, 0),
      damage: this.losses.map(({ reason }) => reason),
      ...(isDown ? { unavailable: [...new Set(problems)].join("; ") } : { unavailableShards: problems }),
    };
  }

  #noteEvicted(server: string, runId: string, count: number): void {
    // A loss needs the id of the store, so a rise is left to the first check after the start.
    if (!this.#isWatching) return;
    const keys = this.#evictions.note(runId, count, this.#deps.now());
    if (keys > 0) this.#noteLoss(server, `has evicted ${keys} keys at its maxmemory`, this.storeId ?? "");
  }

  /** @param storeId - the id that the store had before */
  #noteEmptied(report: StoreMarksReport, storeId: string): void {
    for (const name of report.emptied) this.#noteLoss(name, "came back without the data it had", storeId);
    this.#deps.onEmptied?.(report);
  }

  /** Records that a server may have lost samples of any age. */
  #noteLoss(server: string, event: string, storeId: string): void {
    const message = `redis at ${server} ${event}`;
    const nowMs = this.#deps.now();
    this.#emptied.push({
      id: lossId(server, nowMs),
      reason: message,
      range: { ...allTime, endMs: nowMs },
      copies: [{ storeId, brokerId: "", lastWriteMs: this.#writeMarks.writtenAtMs || nowMs }],
      copiesNeeded: 1,
    });
    if (this.#emptied.length > emptiedMax) this.#emptied.shift();
    this.#deps.logger?.warn({ server }, message);
  }
}
