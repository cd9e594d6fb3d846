import { Backoff } from "@mon/base/internal";
import { type Deletion, StoreError, type TimeRange } from "@mon/store";
import { allTime, DeletionFilter, type Loss, unmovedReason } from "@mon/store/internal";
import type { BinaryCommands } from "../engine/binary-commands.ts";
import type { KeySpace } from "../keys/key-space.ts";
import type { Script } from "../servers/script.ts";
import { commandsOf } from "../servers/server-commands.ts";
import type { RedisStoreLogger } from "../servers/server-watch.ts";
import type { Servers } from "../servers/servers.ts";
import type { MigrationTarget } from "./batch.ts";
import { MigrationState, migrationScripts as stateScripts } from "./migration-state.ts";
import { Mover } from "./mover.ts";
import { OldKeys, oldKeyScripts } from "./old-layout/old-keys.ts";
import { hasOldRegistry } from "./preconditions.ts";

export interface MigrationDeps {
  readonly servers: Servers;
  readonly commands: BinaryCommands;
  readonly keys: KeySpace;
  readonly stateKey: string;
  readonly target: MigrationTarget;
  /** Returns why the servers may not be written to, if so. */
  readonly refusal: () => string | undefined;
  readonly now: () => number;
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly logger: RedisStoreLogger | undefined;
}

export const migrationScripts: readonly Script[] = [...stateScripts, ...oldKeyScripts];

/** How often a process reads the progress, and renews its lock. */
const pollMs = 1_000;
/** After the migration, the old registry is checked at one interval, and all keys are scanned after some of these. */
const sweeps = { intervalMs: 60_000, checksPerScan: 10 } as const;
/** A server with `appendfsync everysec` may lose this much. Another server would still have deleted the old keys. */
const settleMs = 2_000;
/** How often a call polls for the hosts to move, or for a step to end, and how often it does so before it fails. */
const patience = { intervalMs: 100, forHosts: 100, forStep: 600 } as const;

/**
 * Moves a store from the old packed layout in the background, and tells its users what has not moved. Each process runs one, and the one
 * with the lock does the work. Afterwards it keeps looking for old keys, because a paused process of an earlier release may still write.
 */
export class Migration {
  readonly #deps: MigrationDeps;
  readonly #state: MigrationState;
  readonly #closed = new AbortController();
  readonly #finished = Promise.withResolvers<void>();
  #running: Promise<void> | undefined;
  #moving: Promise<void> | undefined;
  #failure: string | undefined;

  constructor(deps: MigrationDeps) {
    this.#deps = deps;
    this.#state = new MigrationState(deps.commands, deps.stateKey);
    this.#finished.promise.catch(() => {});
  }

  /** Records that nothing has moved. */
  begin(): Promise<void> {
    return this.#state.begin();
  }

  /** Reads the progress. */
  async load(): Promise<void> {
    await this.#state.read();
  }

  /** Starts the work in the background. The new store must be open. */
  start(): void {
    if (this.#state.progress === undefined) this.#finished.resolve();
    else this.#running = this.#run();
  }

  async close(): Promise<void> {
    const closing = new StoreError("STORE_NOT_OPEN", "the store is closing");
    this.#closed.abort(closing);
    this.#finished.reject(closing);
    await this.#running;
    await this.#moving?.catch(() => {});
  }

  /** Resolves when all data has moved, and rejects if the store closes before. */
  get finished(): Promise<void> {
    return this.#finished.promise;
  }

  /** Describes the migration while it lasts. */
  get notice(): string | undefined {
    const reason = this.unmovedIn(allTime);
    if (reason === undefined) return undefined;
    return this.#failure === undefined ? reason : `${reason}; the last attempt failed: ${this.#failure}`;
  }

  /** Whether the metadata and last values of all hosts have moved. */
  get hasHosts(): boolean {
    return this.#state.progress?.hasHosts ?? true;
  }

  get losses(): readonly Loss[] {
    return this.#state.progress?.losses ?? [];
  }

  endLoss(id: string): Promise<void> {
    return this.#state.endLoss(id);
  }

  /** Returns a reason if samples of a range may not have moved. Call it before the read, because they may move meanwhile. */
  unmovedIn({ startMs }: TimeRange): string | undefined {
    const beforeMs = this.#state.progress?.unmovedBeforeMs;
    if (beforeMs === undefined || startMs >= beforeMs) return undefined;
    const which = beforeMs > allTime.endMs ? "" : ` before ${new Date(beforeMs).toISOString()}`;
    return unmovedReason(`the samples of an earlier release${which}`);
  }

  /** @throws {StoreError} STORE_UNAVAILABLE until all samples have moved */
  assertFinished(): void {
    const reason = this.unmovedIn(allTime);
    if (reason !== undefined) throw new StoreError("STORE_UNAVAILABLE", `${reason}: try again later`);
  }

  /** Waits until the metadata and last values of all hosts have moved. @throws {StoreError} STORE_UNAVAILABLE after ten seconds */
  async waitForHosts(): Promise<void> {
    if (!this.hasHosts) await this.#poll(() => this.hasHosts, patience.forHosts, "the hosts");
  }

  /** Makes a delete cover the old keys. Afterwards, no step brings samples of it to the new store (P9). @throws {StoreError} */
  async cover(deletion: Deletion): Promise<void> {
    const state = this.#state;
    if (state.progress === undefined) return;
    // An invalid matcher would stop all later steps.
    void new DeletionFilter(deletion);
    await this.waitForHosts();
    await state.addDeletion(deletion);
    const step = (await state.read())?.copyingStep;
    if (step !== undefined)
      await this.#poll(() => state.progress?.copyingStep !== step, patience.forStep, "the samples");
  }

  async #poll(isDone: () => boolean, times: number, what: string): Promise<void> {
    for (let i = 0; i < times; i++) {
      await this.#state.read();
      if (isDone()) return;
      await this.#deps
        .wait(patience.intervalMs, this.#closed.signal)
        .catch(() => this.#closed.signal.throwIfAborted());
    }
    throw new StoreError(
      "STORE_UNAVAILABLE",
      `${unmovedReason(`${what} of an earlier release`)}: try again later`,
    );
  }

  /** Moves the old keys that have appeared since the migration, unless another process does. @throws {StoreError} */
  async sweep(): Promise<void> {
    if (this.#state.progress !== undefined && this.unmovedIn(allTime) === undefined) await this.#move();
  }

  /** It never rejects. */
  async #run(): Promise<void> {
    const { servers, keys, wait, logger } = this.#deps;
    const { signal } = this.#closed;
    // A failed step may have left a copy, so a lasting failure must not be repeated often.
    const backoff = new Backoff({ msMin: pollMs, msMax: 5 * sweeps.intervalMs });
    for (let checks = 0; !signal.aborted; checks++) {
      let delayMs: number;
      try {
        await this.#state.read();
        const isDue = this.unmovedIn(allTime) !== undefined || checks % sweeps.checksPerScan === 0;
        if (isDue || (await hasOldRegistry(commandsOf(servers), keys))) await this.#move();
        const isFinished = this.unmovedIn(allTime) === undefined;
        if (isFinished) this.#finished.resolve();
        this.#failure = undefined;
        backoff.reset();
        delayMs = isFinished ? sweeps.intervalMs : pollMs;
      } catch (error) {
        if (signal.aborted) return;
        this.#failure = error instanceof Error ? error.message : String(error);
        logger?.warn({ err: error }, "could not move the data of an earlier release yet");
        delayMs = backoff.next();
      }
      await wait(delayMs, signal).catch(() => {});
    }
  }

  #move(): Promise<void> {
    this.#moving ??= this.#moveWithLock().finally(() => {
      this.#moving = undefined;
    });
    return this.#moving;
  }

  async #moveWithLock(): Promise<void> {
    const { servers, commands, keys, target, now, wait, refusal } = this.#deps;
    const { signal } = this.#closed;
    const state = this.#state;
    const reason = refusal();
    if (reason !== undefined) throw new StoreError("STORE_UNAVAILABLE", reason);
    if (!(await state.lock())) return;
    // A step notices a lost lock by itself.
    const renewal = setInterval(() => state.renew().catch(() => {}), pollMs).unref();
    try {
      const settle = async (): Promise<void> => {
        if (servers.primaries().length > 1) await wait(settleMs, signal);
      };
      await new Mover({
        old: new OldKeys(servers, commands, keys),
        state,
        target,
        now,
        settle,
        signal,
      }).run();
    } finally {
      clearInterval(renewal);
      // Otherwise the lock expires.
      await state.unlock().catch(() => {});
    }
  }
}
