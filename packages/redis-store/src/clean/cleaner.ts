import { blockMs, StoreError } from "@mon/store";
import { escapeGlob } from "../keys/glob.ts";
import { HostBuckets } from "../keys/host-buckets.ts";
import { type HostKey, hostKeyFrom } from "../keys/host-key.ts";
import { ask, bytesOf, numberOf, textOf } from "../read/ask.ts";
import { lastSeenOf, readHostRecord } from "../read/host-record.ts";
import type { Mirror } from "../read/mirror.ts";
import { agreedTime, timeOf } from "../servers/agreed-time.ts";
import { commandsOf } from "../servers/server-commands.ts";
import type { Primary } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import type { Retentions } from "../store-options.ts";
import type { Trimmer } from "../upkeep/trimmer.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import { keepScript, unlinkOrphanScript } from "../write/scripts.ts";
import { createCleaningDutyCycle, finish, type RestoreSeriesDeps, restoreSeries } from "./restore-series.ts";
import { Restorer, type RestorerDeps } from "./restorer.ts";
import type { SeriesExpirer } from "./series-expirer.ts";

/** Options of a clean. */
export interface CleanOptions {
  /** Makes it a dry run, which counts what it would do and changes nothing. */
  readonly isDry?: boolean;
  /** Runs MEMORY PURGE on each server at the end, which returns free memory to the operating system. */
  readonly purgesMemory?: boolean;
  /** Called after every step. */
  readonly onProgress?: (progress: CleanResult) => void;
  /** Aborts the clean, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** What a clean did, or what a dry run would have done. */
export interface CleanResult {
  /** The number of keys examined. */
  readonly keys: number;
  /** The number of keys that the servers had at the start, including those of other applications. */
  readonly keysTotal: number;
  /** The number of keys removed because they were past retention or orphaned. */
  readonly keysRemoved: number;
  /** The number of keys whose expiry was set, because it was missing or did not match the current retention. */
  readonly expiriesSet: number;
  /** The number of blocks removed from indexes. */
  readonly blocksRemoved: number;
  readonly seriesRemoved: number;
  readonly hostsRemoved: number;
  /** The number of hosts that had data but were missing from the registry, or had lost their series. */
  readonly hostsFound: number;
  /** The number of blocks that had data but were missing from the indexes. */
  readonly blocksFound?: number;
}

export interface CleanerDeps extends Retentions, RestorerDeps, RestoreSeriesDeps {
  readonly mirror: Mirror;
  readonly trimmer: Trimmer;
  readonly expirer: SeriesExpirer;
  readonly now: () => number;
}

type Counts = { -readonly [Name in keyof CleanResult]-?: CleanResult[Name] };

/** The number of keys scanned in one step, which takes the server less than a millisecond. */
const keysPerStep = 250;
/** The tolerated error of an expiry. The key name does not give the bucket's length, which may be less than an hour. */
const expiryToleranceMs = 2 * blockMs;

/**
 * Removes keys that expiry has missed, corrects expiries, and repairs the indexes and the registry. It scans one primary after
 * another in small steps, with pauses. Every step is safe to run concurrently with writers, packers and other cleaners.
 */
export class Cleaner {
  readonly #deps: CleanerDeps;
  #isRunning = false;

  constructor(deps: CleanerDeps) {
    this.#deps = deps;
  }

  /**
   * Runs one clean.
   *
   * @throws {StoreError} STORE_UNAVAILABLE if a clean is already running, servers do not respond, or a server's clock differs
   * from the local one by more than 30 s; completed work is kept
   */
  async clean(options: CleanOptions = {}): Promise<CleanResult> {
    if (this.#isRunning) throw new StoreError("STORE_UNAVAILABLE", "another cleaning is already running");
    this.#isRunning = true;
    try {
      return await this.#clean(options);
    } finally {
      this.#isRunning = false;
    }
  }

  async #clean({
    isDry = false,
    purgesMemory = false,
    onProgress,
    signal,
  }: CleanOptions): Promise<CleanResult> {
    const { servers, mirror, trimmer, expirer, retentionMs, hostRetentionMs } = this.#deps;
    const dutyCycle = createCleaningDutyCycle();
    const counts: Counts = {
      keys: 0,
      keysTotal: 0,
      keysRemoved: 0,
      expiriesSet: 0,
      blocksRemoved: 0,
      seriesRemoved: 0,
      hostsRemoved: 0,
      hostsFound: 0,
      blocksFound: 0,
    };
    const progress = (): void => onProgress?.({ ...counts });
    await this.#agreedTime();
    const sizes = await servers.forEachPrimary((primary) => call(primary, "DBSIZE"));
    counts.keysTotal = sizes.reduce<number>((sum, size) => sum + numberOf(size), 0);
    await mirror.refresh();
    const registered = Array.from(mirror.registered(), ({ hostId }) => hostId);
    const restorer = new Restorer(this.#deps, registered, isDry);
    for (const primary of servers.primaries()) {
      let cursor = "0";
      do {
        cursor = await dutyCycle.step(() => this.#step(primary, cursor, restorer, counts, isDry), signal);
        counts.hostsFound = restorer.hosts;
        counts.blocksFound = restorer.blocks;
        progress();
      } while (cursor !== "0");
    }
    if (!isDry)
      for (const hostId of restorer.withoutSeries)
        await finish(restoreSeries(this.#deps, hostId), dutyCycle, signal);
    const nowMs = await this.#agreedTime();
    await trimmer.trim({
      blocksBefore: (hostId) => nowMs - retentionMs(hostId) - blockMs,
      seriesBefore: (hostId) => nowMs - hostRetentionMs(hostId),
      hasData: (hostId) => restorer.hasData(hostId),
      isDry,
      dutyCycle,
      signal,
      onPage: (page) => {
        counts.blocksRemoved += page.blocks;
        counts.seriesRemoved += page.series;
        counts.hostsRemoved += page.hosts;
        progress();
      },
    });
    if (!isDry) counts.seriesRemoved += await expirer.run(registered, dutyCycle, signal);
    if (purgesMemory && !isDry) await servers.forEachPrimary((primary) => call(primary, "MEMORY", "PURGE"));
    return counts;
  }

  #agreedTime(): Promise<number> {
    return agreedTime(commandsOf(this.#deps.servers), this.#deps.now);
  }

  /** Scans and repairs one page of a server's keys. Returns the next SCAN cursor, which is "0" at the end. */
  async #step(
    primary: Primary,
    cursor: string,
    restorer: Restorer,
    counts: Counts,
    isDry: boolean,
  ): Promise<string> {
    const { prefix } = this.#deps.keys;
    const match = `${escapeGlob(prefix)}:*`;
    const reply = await call(primary, "SCAN", cursor, "MATCH", match, "COUNT", String(keysPerStep));
    if (!Array.isArray(reply)) throw new StoreError("STORE_CORRUPT", "the reply to SCAN is not an array");
    const [next, names] = reply as readonly Reply[];
    const found = bytesOf(names).flatMap((name) => {
      const key = textOf(name)!;
      const hostKey = hostKeyFrom(prefix, key);
      return hostKey === undefined ? [] : [{ key, hostKey }];
    });
    counts.keys += found.length;
    await restorer.restore(
      await this.#repair(
        found,
        await timeOf(commandsOf(this.#deps.servers), primary, this.#deps.now),
        counts,
        isDry,
      ),
    );
    return textOf(next) ?? "0";
  }

  /** Removes keys that are past retention or orphaned, and corrects expiries. Returns the keys that are within retention. */
  async #repair(
    found: readonly { readonly key: string; readonly hostKey: HostKey }[],
    nowMs: number,
    counts: Counts,
    isDry: boolean,
  ): Promise<HostKey[]> {
    const { servers, keys, seriesLists } = this.#deps;
    const kept: HostKey[] = [];
    const replies = await ask(
      servers,
      found.map(({ key, hostKey }) => ({
        slot: slotOf(hostKey.hostId),
        encode: (commands) => {
          commands.begin(2).text("PTTL").text(key);
          if (hostKey.kind === "columns")
            commands.begin(2).text("EXISTS").text(keys.chunks(hostKey.hostId, hostKey.startMs));
          if (hostKey.kind === "series") commands.begin(2).text("HGETALL").text(keys.host(hostKey.hostId));
        },
      })),
    );
    const changes = found.flatMap(({ key, hostKey }, i): Change[] => {
      const [ttl, related] = replies[i]!;
      const ttlMs = numberOf(ttl);
      // The key no longer exists.
      if (ttlMs === -2) return [];
      const { hostId } = hostKey;
      const slot = slotOf(hostId);
      const expireAtMs = this.#expiryOf(hostKey, nowMs);
      if (expireAtMs <= nowMs)
        return [
          { slot, counts: "keysRemoved", encode: (commands) => commands.begin(2).text("UNLINK").text(key) },
        ];
      kept.push(hostKey);
      if (hostKey.kind === "columns" && related === 0) {
        const chunksKey = keys.chunks(hostId, hostKey.startMs);
        const encode = (commands: CommandWriter): unknown =>
          commands.begin(5).text("EVALSHA").text(unlinkOrphanScript.sha).text("2").text(chunksKey).text(key);
        return [{ slot, counts: "keysRemoved", encode }];
      }
      if (hostKey.kind === "series" && ttlMs >= 0) {
        const atMs = this.#hostExpiryOf(hostId, lastSeenOf(readHostRecord(bytesOf(related), seriesLists)));
        if (atMs - nowMs - ttlMs <= expiryToleranceMs) return [];
        return [
          { slot, counts: "expiriesSet", encode: (commands) => this.#keepHost(commands, hostId, atMs) },
        ];
      }
      const expires = Number.isFinite(expireAtMs);
      const isOff =
        ttlMs === -1
          ? expires
          : "endMs" in hostKey && Math.abs(nowMs + ttlMs - expireAtMs) > expiryToleranceMs;
      if (!isOff) return [];
      const encode = (commands: CommandWriter): unknown =>
        expires
          ? commands.begin(3).text("PEXPIREAT").text(key).integer(expireAtMs)
          : commands.begin(2).text("PERSIST").text(key);
      return [{ slot, counts: "expiriesSet", encode }];
    });
    for (const { counts: name } of changes) counts[name]++;
    if (!isDry) await this.#send(changes);
    return kept;
  }

  #expiryOf(hostKey: HostKey, nowMs: number): number {
    const { retentionMs, hostRetentionMs } = this.#deps;
    const { hostId } = hostKey;
    return "endMs" in hostKey ? hostKey.endMs + retentionMs(hostId) : nowMs + hostRetentionMs(hostId);
  }

  /** Computes a host's expiry from its last report and the current retention, which may have been raised since. */
  #hostExpiryOf(hostId: string, lastSeenMs = 0): number {
    return new HostBuckets(hostId, 1).blockOf(lastSeenMs) + blockMs + this.#deps.hostRetentionMs(hostId);
  }

  #keepHost(commands: CommandWriter, hostId: string, untilMs: number): void {
    const { keys } = this.#deps;
    const kept = [keys.host(hostId), keys.series(hostId), keys.index(hostId), keys.unpacked(hostId)];
    commands
      .begin(4 + kept.length)
      .text("EVALSHA")
      .text(keepScript.sha)
      .integer(kept.length);
    for (const key of kept) commands.text(key);
    commands.text(Number.isFinite(untilMs) ? String(untilMs) : "");
  }

  async #send(changes: readonly Change[]): Promise<void> {
    if (changes.length === 0) return;
    const outcomes = await this.#deps.servers.send(
      changes.map(({ slot, encode }) => {
        const commands = new CommandWriter();
        encode(commands);
        return { slot, commands: commands.take(), count: 1 };
      }),
    );
    for (const outcome of outcomes) if (outcome.error !== undefined) throw outcome.error;
  }
}

/** A repair command, and the counter that it increments. */
interface Change {
  readonly slot: number;
  readonly counts: "keysRemoved" | "expiriesSet";
  readonly encode: (commands: CommandWriter) => unknown;
}

async function call(primary: Primary, ...parts: readonly string[]): Promise<Reply> {
  const commands = new CommandWriter().begin(parts.length);
  for (const part of parts) commands.text(part);
  const [reply] = await primary.call(commands.take(), 1);
  if (reply instanceof ReplyError)
    throw new StoreError(
      "STORE_UNAVAILABLE",
      `redis at ${primary.name} refused ${parts[0]}: ${reply.message}`,
    );
  return reply!;
}
