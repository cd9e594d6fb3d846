import { blockMs, StoreError } from "@mon/store";
import { HostBuckets } from "../keys/host-buckets.ts";
import { type HostKey, hostKeyFrom } from "../keys/host-key.ts";
import { ask, bytesOf, numberOf, textOf } from "../read/ask.ts";
import { lastSeenOf, readHostRecord } from "../read/host-record.ts";
import type { Mirror } from "../read/mirror.ts";
import { clockSkewMsMax, clockSkewOf, describeSkew, instantOfTime } from "../servers/clock-skew.ts";
import type { Primary } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import type { Retentions } from "../store-options.ts";
import type { Trimmer } from "../upkeep/trimmer.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { type Reply, ReplyError } from "../wire/reply.ts";
import { keepScript, unlinkOrphanScript } from "../write/scripts.ts";
import { createCleaningDutyCycle, finish, type RestoreSeriesDeps, restoreSeries } from "./restore-series.ts";
import { Restorer, type RestorerDeps } from "./restorer.ts";

/** How a cleaning goes about. */
export interface CleanOptions {
  /** Looks and counts, and changes nothing. */
  readonly isDry?: boolean;
  /** Has each server give memory back to its machine at the end. */
  readonly purgesMemory?: boolean;
  /** Called after every step. */
  readonly onProgress?: (progress: CleanResult) => void;
  /** Ends it with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** What a cleaning did; of one that is dry, what it would have done. */
export interface CleanResult {
  /** Keys looked at. */
  readonly keys: number;
  /** Keys that the servers had at the beginning, those of others included. */
  readonly keysTotal: number;
  /** Keys removed: of data past retention, or that nothing leads to. */
  readonly keysRemoved: number;
  /** Keys whose expiry was set, because they had none, or another than retention asks for now. */
  readonly expiriesSet: number;
  /** Blocks taken out of indexes. */
  readonly blocksRemoved: number;
  readonly seriesRemoved: number;
  readonly hostsRemoved: number;
  /** Hosts with data that the registry did not know, or whose series were lost. */
  readonly hostsFound: number;
  /** Blocks with data that indexes had lost. */
  readonly blocksFound?: number;
}

export interface CleanerDeps extends Retentions, RestorerDeps, RestoreSeriesDeps {
  readonly mirror: Mirror;
  readonly trimmer: Trimmer;
  readonly now: () => number;
}

type Counts = { -readonly [Name in keyof CleanResult]-?: CleanResult[Name] };

/** Keys that a server looks at in one step: less than a millisecond of its time. */
const keysPerStep = 250;
/** How far an expiry may be from where it belongs: buckets may have been shorter than an hour. */
const expiryToleranceMs = 2 * blockMs;

/**
 * Removes what expiry has missed, and mends what leads to data: one small step at a time on each primary in turn, with
 * rests. Whatever it does is right at any time, beside any writer, packer, and other cleaner.
 */
export class Cleaner {
  readonly #deps: CleanerDeps;
  #isRunning = false;

  constructor(deps: CleanerDeps) {
    this.#deps = deps;
  }

  /**
   * Cleans once.
   *
   * @throws {StoreError} STORE_UNAVAILABLE when one is under way, servers do not answer, or the clock of one is more than
   * {@link clockSkewMsMax} from this one; what was done stays done
   */
  async clean(options: CleanOptions = {}): Promise<CleanResult> {
    if (this.#isRunning) throw new StoreError("STORE_UNAVAILABLE", "another cleaning is under way");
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
    const { servers, mirror, trimmer, retentionMs, hostRetentionMs } = this.#deps;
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
      for (const hostId of restorer.nameless)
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
    if (purgesMemory && !isDry) await servers.forEachPrimary((primary) => call(primary, "MEMORY", "PURGE"));
    return counts;
  }

  /** The time that all primaries say it is at least. */
  async #agreedTime(): Promise<number> {
    return Math.min(...(await this.#deps.servers.forEachPrimary((primary) => this.#timeOf(primary))));
  }

  /**
   * The time by a server's clock, which decides expiry. When two clocks differ, either may be wrong, and by one that is days
   * ahead all data would be past retention: then it throws.
   */
  async #timeOf(primary: Primary): Promise<number> {
    const { now } = this.#deps;
    const askedAtMs = now();
    const reply = await call(primary, "TIME");
    const serverMs = instantOfTime(bytesOf(reply).map(textOf));
    const skewMs = clockSkewOf(serverMs, askedAtMs, now());
    if (Math.abs(skewMs) <= clockSkewMsMax) return serverMs;
    throw new StoreError(
      "STORE_UNAVAILABLE",
      `redis at ${primary.name} has a clock ${describeSkew(skewMs)} this one: nothing is cleaned until they agree within ${clockSkewMsMax / 1_000} s`,
    );
  }

  /** Looks at some keys of a server. @returns where to go on; "0" at the end */
  async #step(
    primary: Primary,
    cursor: string,
    restorer: Restorer,
    counts: Counts,
    isDry: boolean,
  ): Promise<string> {
    const { prefix } = this.#deps.keys;
    const match = `${escaped(prefix)}:*`;
    const reply = await call(primary, "SCAN", cursor, "MATCH", match, "COUNT", String(keysPerStep));
    if (!Array.isArray(reply)) throw new StoreError("STORE_CORRUPT", "the reply to SCAN is not an array");
    const [next, names] = reply as readonly Reply[];
    const found = bytesOf(names).flatMap((name) => {
      const key = textOf(name)!;
      const hostKey = hostKeyFrom(prefix, key);
      return hostKey === undefined ? [] : [{ key, hostKey }];
    });
    counts.keys += found.length;
    await restorer.restore(await this.#mend(found, await this.#timeOf(primary), counts, isDry));
    return textOf(next) ?? "0";
  }

  /** Removes what is past retention or belongs to nothing, and sets expiries. @returns the others */
  async #mend(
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
      const [ttl, besides] = replies[i]!;
      const ttlMs = numberOf(ttl);
      // It has gone by itself.
      if (ttlMs === -2) return [];
      const { hostId } = hostKey;
      const slot = slotOf(hostId);
      const expireAtMs = this.#expiryOf(hostKey, nowMs);
      if (expireAtMs <= nowMs)
        return [
          { slot, counts: "keysRemoved", encode: (commands) => commands.begin(2).text("UNLINK").text(key) },
        ];
      kept.push(hostKey);
      if (hostKey.kind === "columns" && besides === 0) {
        const chunksKey = keys.chunks(hostId, hostKey.startMs);
        const encode = (commands: CommandWriter): unknown =>
          commands.begin(5).text("EVALSHA").text(unlinkOrphanScript.sha).text("2").text(chunksKey).text(key);
        return [{ slot, counts: "keysRemoved", encode }];
      }
      if (hostKey.kind === "series" && ttlMs >= 0) {
        const atMs = this.#hostExpiryOf(hostId, lastSeenOf(readHostRecord(bytesOf(besides), seriesLists)));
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

  /** When what is known of a host expires, by when it was last seen: retention may have been raised since. */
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

/** A command that mends something. */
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

/** A text as a pattern of SCAN that stands for nothing else. */
function escaped(text: string): string {
  return text.replace(/[\\*?[\]^]/g, "\\$&");
}
