import { blockStart, StoreError } from "@mon/store";
import type { TrimResult } from "@mon/store/internal";
import type { CleanOptions, CleanResult } from "../cleaning.ts";
import { clockSkewMsMax, describeSkew } from "../servers/clock-skew.ts";
import { type Command, pairsOf } from "../servers/server-commands.ts";
import type { PlainContext } from "./context.ts";
import { DutyCycle } from "./duty-cycle.ts";
import { expiryOf } from "./expiry.ts";
import { lastValueFrom } from "./last-values.ts";
import { hostIds } from "./plain-hosts.ts";
import { readIndex } from "./plain-reader.ts";
import { deleteFieldScript, deleteHostScript } from "./scripts.ts";

type Counts = { -readonly [Name in keyof CleanResult]-?: number };

/** Keys or fields that one step handles. */
const batchSize = 250;
/** An expiry that is closer than this to the right one is left alone, in milliseconds. */
const expiryToleranceMs = 2 * clockSkewMsMax;

/**
 * One run of the cleaner. Data keys expire by themselves; it removes their index entries, applies a changed retention, and restores
 * lost index entries. It works in small batches with pauses, and is safe beside writers and other cleaners.
 */
export class PlainCleaner {
  readonly #context: PlainContext;
  readonly #options: CleanOptions;
  /** Limits the cleaning to a fifth of the time. */
  readonly #dutyCycle = new DutyCycle({ restsPerWork: 4, restMsMax: 2_000 });
  readonly #counts: Counts = {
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

  constructor(context: PlainContext, options: CleanOptions = {}) {
    this.#context = context;
    this.#options = options;
  }

  /** @throws {StoreError} STORE_UNAVAILABLE when a server does not respond, or its clock differs from this one */
  async clean(): Promise<CleanResult> {
    const { servers, options, now } = this.#context;
    await servers.refreshFacts();
    for (const { name, clockSkewMs } of servers.facts()) {
      if (Math.abs(clockSkewMs) <= clockSkewMsMax) continue;
      const message = `redis at ${name} has a clock ${describeSkew(clockSkewMs)} this one: nothing is cleaned until they agree`;
      throw new StoreError("STORE_UNAVAILABLE", message);
    }
    const nowMs = now();
    for (const { tag } of servers.primaries())
      this.#counts.keysTotal += Number((await servers.read(tag, [["DBSIZE"]]))[0]);
    for await (const hostId of hostIds(this.#context))
      await this.#trimHost(
        hostId,
        nowMs - options.retentionMs(hostId),
        nowMs - options.hostRetentionMs(hostId),
      );
    for (const { tag } of servers.primaries()) {
      await this.#scanKeys(tag, nowMs);
      if (this.#options.purgesMemory) await this.#change(tag, [["MEMORY", "PURGE"]]);
    }
    return { ...this.#counts };
  }

  /** Implements `Maintenance.trim`, which removes data by whole blocks. */
  async trim(beforeMs: number): Promise<TrimResult> {
    for await (const hostId of hostIds(this.#context))
      await this.#trimHost(
        hostId,
        Number.isFinite(beforeMs) ? blockStart(hostId, Math.floor(beforeMs)) : beforeMs,
        beforeMs,
      );
    return { beforeMs, hostsRemoved: this.#counts.hostsRemoved, seriesRemoved: this.#counts.seriesRemoved };
  }

  async #trimHost(hostId: string, dataBeforeMs: number, seriesBeforeMs: number): Promise<void> {
    const { servers, keys } = this.#context;
    await this.#trimIndex(hostId, dataBeforeMs);
    await this.#trimSeries(hostId, seriesBeforeMs);
    const [lastSeen] = await servers.read(hostId, [["HGET", keys.host(hostId), "last_seen"]]);
    if (typeof lastSeen === "string" && Number(lastSeen) < seriesBeforeMs)
      await this.#count("hostsRemoved", hostId, [["EVAL", deleteHostScript, 1, keys.host(hostId), lastSeen]]);
    if (await this.#hasKeys(hostId)) return;
    await this.#change(keys.hostList, [["ZREM", keys.hostList, hostId]]);
    // The host may have reported between the check and the removal.
    if (await this.#hasKeys(hostId)) await this.#change(keys.hostList, [["ZADD", keys.hostList, 0, hostId]]);
  }

  /** Removes the oldest index entries and their keys, and stops at the first entry that is within retention and has its key. */
  async #trimIndex(hostId: string, beforeMs: number): Promise<void> {
    const { servers, keys } = this.#context;
    const range = { startMs: Number.NEGATIVE_INFINITY, endMs: Number.POSITIVE_INFINITY };
    for (let isDone = false; !isDone; ) {
      isDone = await this.#step(async () => {
        const timestamps = await readIndex(this.#context, hostId, range, batchSize);
        const names = timestamps.map((timestampMs) => keys.metrics(hostId, timestampMs));
        const exists = await servers.read(
          hostId,
          names.map((key) => ["EXISTS", key]),
        );
        const firstKept = timestamps.findIndex(
          (timestampMs, i) => !(timestampMs < beforeMs) && exists[i] === 1,
        );
        const removed = firstKept < 0 ? names : names.slice(0, firstKept);
        await this.#count(
          "blocksRemoved",
          hostId,
          removed.map((key) => ["ZREM", keys.index(hostId), key]),
        );
        const tooOld = removed.filter((_, i) => exists[i] === 1);
        await this.#count(
          "keysRemoved",
          hostId,
          tooOld.map((key) => ["UNLINK", key]),
        );
        range.startMs = (timestamps.at(-1) ?? 0) + 1;
        return removed.length < batchSize;
      });
    }
  }

  async #trimSeries(hostId: string, beforeMs: number): Promise<void> {
    const key = this.#context.keys.latest(hostId);
    await this.#scan(hostId, ["HSCAN", key], async (page) => {
      const ended = pairsOf(page).filter(
        ([field, entry]) => (lastValueFrom(field, entry)?.timestampMs ?? Number.NEGATIVE_INFINITY) < beforeMs,
      );
      await this.#count(
        "seriesRemoved",
        hostId,
        ended.map((pair) => ["EVAL", deleteFieldScript, 1, key, ...pair]),
      );
    });
  }

  /** Checks every key of this store on the primary that owns a tag. */
  async #scanKeys(tag: string, nowMs: number): Promise<void> {
    const { keys } = this.#context;
    const seen = new Set<string>();
    await this.#scan(tag, ["SCAN"], async (page) => {
      this.#counts.keys += page.length;
      const checks = page.map(async (key) => {
        const { hostId, timestampMs } = keys.parse(key) ?? {};
        if (hostId === undefined) return;
        if (timestampMs !== undefined) await this.#checkDataKey(hostId, timestampMs, nowMs);
        if (seen.has(hostId)) return;
        seen.add(hostId);
        await this.#checkHost(hostId, nowMs);
      });
      await Promise.all(checks);
    });
  }

  /** Corrects the expiry of a data key, and makes sure that the index names it. */
  async #checkDataKey(hostId: string, timestampMs: number, nowMs: number): Promise<void> {
    const { servers, keys, options } = this.#context;
    const key = keys.metrics(hostId, timestampMs);
    const expireAtMs = expiryOf(timestampMs, options.retentionMs(hostId));
    const [ttlMs, score] = await servers.read(hostId, [
      ["PTTL", key],
      ["ZSCORE", keys.index(hostId), key],
    ]);
    if (ttlMs === noSuchKey) return;
    if (expireAtMs < nowMs) {
      // A key with an index entry has been counted with that entry.
      if (score === null) await this.#count("keysRemoved", hostId, [["UNLINK", key]]);
      return;
    }
    await this.#correctExpiry(hostId, key, Number(ttlMs), expireAtMs, expireAtMs);
    if (score !== null) return;
    const index = keys.index(hostId);
    await this.#count("blocksFound", hostId, [["ZADD", index, timestampMs, key]]);
    // A new index needs an expiry, and the scan may have checked its host already.
    const [indexTtlMs] = await servers.read(hostId, [["PTTL", index]]);
    if (indexTtlMs !== noExpiry) return;
    const indexExpiryMs = expiryOf(Math.max(nowMs, timestampMs), options.retentionMs(hostId));
    await this.#change(hostId, [["PEXPIREAT", index, indexExpiryMs]]);
  }

  /** Corrects the expiry of a host's other keys, and makes sure that the list of hosts names it. */
  async #checkHost(hostId: string, nowMs: number): Promise<void> {
    const { servers, keys, options } = this.#context;
    const [score] = await servers.read(keys.hostList, [["ZSCORE", keys.hostList, hostId]]);
    if (score === null) await this.#count("hostsFound", keys.hostList, [["ZADD", keys.hostList, 0, hostId]]);
    const [lastSeen] = await servers.read(hostId, [["HGET", keys.host(hostId), "last_seen"]]);
    if (lastSeen === null) return;
    const retentions = [
      [keys.index(hostId), options.retentionMs(hostId)],
      [keys.host(hostId), options.hostRetentionMs(hostId)],
      [keys.latest(hostId), options.hostRetentionMs(hostId)],
    ] as const;
    for (const [key, retentionMs] of retentions) {
      const [ttlMs] = await servers.read(hostId, [["PTTL", key]]);
      const earliestMs = expiryOf(Number(lastSeen), retentionMs);
      // A report may arrive at any moment, so a new expiry is the one that such a report would set.
      const latestMs = expiryOf(Math.max(nowMs, Number(lastSeen)), retentionMs);
      await this.#correctExpiry(hostId, key, Number(ttlMs), earliestMs, latestMs);
    }
  }

  /** Makes a key expire at `latestMs`, unless it expires between the two times already. */
  async #correctExpiry(
    hostId: string,
    key: string,
    ttlMs: number,
    earliestMs: number,
    latestMs: number,
  ): Promise<void> {
    const expireAtMs = this.#context.now() + ttlMs;
    const isRight =
      expireAtMs >= earliestMs - expiryToleranceMs && expireAtMs <= latestMs + expiryToleranceMs;
    if (ttlMs === noSuchKey || (ttlMs !== noExpiry && isRight)) return;
    await this.#count("expiriesSet", hostId, [["PEXPIREAT", key, latestMs]]);
  }

  async #hasKeys(hostId: string): Promise<boolean> {
    const { servers, keys } = this.#context;
    const names = [keys.index(hostId), keys.host(hostId), keys.latest(hostId)];
    return (
      await servers.read(
        hostId,
        names.map((key) => ["EXISTS", key]),
      )
    ).includes(1);
  }

  /** Runs SCAN or HSCAN to its end, one step for each page. */
  async #scan(tag: string, command: Command, visit: (page: string[]) => Promise<void>): Promise<void> {
    let cursor = "0";
    do {
      cursor = await this.#step(async () => {
        const [reply] = await this.#context.servers.read(tag, [[...command, cursor, "COUNT", batchSize]]);
        const [next, page] = reply as [string, string[]];
        await visit(page);
        return next;
      });
    } while (cursor !== "0");
  }

  async #step<T>(work: () => Promise<T>): Promise<T> {
    const result = await this.#dutyCycle.step(work, this.#options.signal);
    this.#options.onProgress?.({ ...this.#counts });
    return result;
  }

  /** Runs commands, and adds their changes to a count. Keys are checked concurrently, so the count is read only after the wait. */
  async #count(name: keyof Counts, tag: string, commands: readonly Command[]): Promise<void> {
    const changed = await this.#change(tag, commands);
    this.#counts[name] += changed;
  }

  /** Runs commands that each return 1 if they change something, and counts those. A dry run counts all and runs none. */
  async #change(tag: string, commands: readonly Command[]): Promise<number> {
    if (this.#options.isDry || commands.length === 0) return commands.length;
    return (await this.#context.servers.send(tag, commands)).filter((reply) => reply === 1).length;
  }
}

/** The special replies of PTTL. */
const noExpiry = -1;
const noSuchKey = -2;
