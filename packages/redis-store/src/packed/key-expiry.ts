import { blockMs } from "@mon/store";
import { type BinaryCommands, evaluate, textOf } from "../engine/binary-commands.ts";
import { type EngineKeys, manifestTag, placeOfBlob } from "../engine/engine-keys.ts";
import { Script } from "../servers/script.ts";

/** Retentions in milliseconds, which may be infinite. */
export interface Lifetimes {
  readonly samplesMs: number;
  readonly hostsMs: number;
}

export interface KeyExpiryDeps {
  readonly commands: BinaryCommands;
  readonly keys: EngineKeys;
  /** The hash with the recorded retentions, in the manifest's slot. */
  readonly key: string;
  /** Returns the longest retentions that this process gives any host. */
  readonly own: () => Lifetimes;
  /** Returns the time by the servers' clocks. */
  readonly serverNow: () => number;
}

/** Arguments: `raise` or `set`, and the two retentions. `shortest` is a lower bound on the retention that any blob has been given. */
const recordScript = new Script(`for i, field in ipairs({'samples', 'hosts'}) do
  if ARGV[1] == 'set' or tonumber(redis.call('HGET', KEYS[1], field) or '-1') < tonumber(ARGV[i + 1]) then
    redis.call('HSET', KEYS[1], field, ARGV[i + 1])
  end
end
local shortest = tonumber(redis.call('HGET', KEYS[1], 'shortest') or '0')
if shortest == 0 or (ARGV[1] == 'set' and tonumber(ARGV[2]) < shortest) then redis.call('HSET', KEYS[1], 'shortest', ARGV[2]) end
return redis.call('HMGET', KEYS[1], 'samples', 'hosts', 'shortest')`);

export const expiryScripts: readonly Script[] = [recordScript];

/** Stands for an infinite retention in Redis. */
const foreverMs = 2e15;
/** A segment's window has up to 24 hours, and its last block ends up to an hour later. */
const windowMsMax = 25 * blockMs;
/** Even a segment of expired samples must outlast the flush that writes it. */
const blobLifeMsMin = blockMs;
/** A segment leaves the list this long before its blob expires, so that no query finds it missing. */
const noticeMs = 600_000;
/** The tolerated error of an expiry. */
const toleranceMs = 60_000;

/**
 * Makes keys expire when no process runs. A blob expires when its window is past retention. The other keys last for the retention of hosts
 * after they were last renewed.
 *
 * The retentions are recorded in Redis. Any process raises them, and only a cleaning lowers them. A process with a short retention
 * could otherwise merge old segments into one that expires early.
 */
export class KeyExpiry {
  readonly #deps: KeyExpiryDeps;
  #recorded: Lifetimes = { samplesMs: 0, hostsMs: 0 };
  #shortestMs = Number.POSITIVE_INFINITY;
  /** Each part of a blob asks for its expiry, and `own` may visit every host. */
  #lastBlob: { readonly name: string; readonly ownMs: number } | undefined;

  constructor(deps: KeyExpiryDeps) {
    this.#deps = deps;
  }

  /** The longest retention of samples that any process has recorded. */
  get samplesMs(): number {
    return this.#recorded.samplesMs;
  }

  /** Raises the recorded retentions to those of this process, and reads them. @throws {StoreError} STORE_UNAVAILABLE */
  raise(): Promise<void> {
    return this.#record("raise", this.#deps.own());
  }

  /** Replaces the recorded retentions, and runs a task that corrects the expiry of all blobs. */
  async apply(lifetimes: Lifetimes, correctBlobs: () => Promise<void>): Promise<void> {
    const { commands, key } = this.#deps;
    await this.#record("set", lifetimes);
    await correctBlobs();
    await commands.send(manifestTag, ["HSET", key, "shortest", encoded(lifetimes.samplesMs)]);
  }

  async #record(mode: "raise" | "set", { samplesMs, hostsMs }: Lifetimes): Promise<void> {
    const { commands, key } = this.#deps;
    const command = evaluate(recordScript, [key], [mode, encoded(samplesMs), encoded(hostsMs)]);
    const [reply] = await commands.send(manifestTag, command);
    const [samples, hosts, shortest] = (reply as Uint8Array[]).map(decoded);
    this.#recorded = { samplesMs: samples!, hostsMs: hosts! };
    this.#shortestMs = shortest!;
  }

  /** Returns when a new blob expires, or infinity. */
  ofBlob(name: string): number {
    if (this.#lastBlob?.name !== name) this.#lastBlob = { name, ownMs: this.#deps.own().samplesMs };
    const samplesMs = Math.max(this.#recorded.samplesMs, this.#lastBlob.ownMs);
    return Math.ceil(Math.max(endOf(name) + samplesMs, this.#deps.serverNow() + blobLifeMsMin));
  }

  /** Returns when a blob should expire under a retention, or undefined if it does. @param ttlMs - the reply to PTTL */
  correctionOf(name: string, ttlMs: number, samplesMs: number): number | undefined {
    if (ttlMs === -2) return undefined;
    const nowMs = this.#deps.serverNow();
    const atMs = ttlMs === -1 ? Number.POSITIVE_INFINITY : nowMs + ttlMs;
    const earliestMs = endOf(name) + samplesMs;
    const latestMs = Math.ceil(Math.max(earliestMs, nowMs + blobLifeMsMin));
    return atMs < earliestMs - toleranceMs || atMs > latestMs + toleranceMs ? latestMs : undefined;
  }

  /** Returns how long the keys that describe some blobs and the journals must last from now on, or infinity. */
  lifetimeMs(blobNames: readonly string[]): number {
    const nowMs = this.#deps.serverNow();
    const endMs = blobNames.reduce((max, name) => Math.max(max, endOf(name)), nowMs + windowMsMax);
    return Math.ceil(endMs - nowMs + blockMs + Math.max(this.#recorded.hostsMs, this.#deps.own().hostsMs));
  }

  /** Selects the blobs that have expired, or are about to. One that is missing before its time is lost. */
  async expiredOf(names: readonly string[]): Promise<Set<string>> {
    const { commands, keys, serverNow } = this.#deps;
    const expired = new Set<string>();
    for (const name of names.filter((one) => endOf(one) + this.#shortestMs <= serverNow() + noticeMs)) {
      const [ttlMs] = (await commands.read(placeOfBlob(name), ["PTTL", keys.blobPart(name, 0)])) as [number];
      if (ttlMs !== -1 && ttlMs <= noticeMs) expired.add(name);
    }
    return expired;
  }
}

/** Returns an upper bound on the timestamps in a segment. Its name ends with the first hour of its window. */
function endOf(name: string): number {
  return Number(/_(-?\d+)\.seg$/.exec(name)?.[1] ?? Number.POSITIVE_INFINITY) * blockMs + windowMsMax;
}

function encoded(ms: number): number {
  return Math.min(Math.ceil(ms), foreverMs);
}

function decoded(reply: Uint8Array): number {
  const ms = Number(textOf(reply));
  return ms < foreverMs ? ms : Number.POSITIVE_INFINITY;
}
