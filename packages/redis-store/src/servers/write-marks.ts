import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { StoreError, type TimeRange } from "@mon/store";
import { type LateWrite, LateWrites } from "./late-writes.ts";
import { evenWhenFull } from "./script.ts";
import { pairsOf, type ServerCommands } from "./server-commands.ts";
import { slotOf } from "./slot.ts";
import { hasSlot } from "./topology.ts";

/** The last write mark that a process has set on each server. The next process uses it to detect data lost in between. */
export interface LastWrites {
  /** The writer id, which stays the same across restarts. */
  readonly writer: string;
  /** The time of each mark by hash tag, in milliseconds since the Unix epoch. */
  readonly marks: Readonly<Record<string, number>>;
  /** The id of the store. This field and the following ones are absent before release 0.5.0. */
  readonly storeId?: string | undefined;
  /** The id of each primary's store mark by hash tag. It changes when the primary is emptied. */
  readonly storeMarks?: Readonly<Record<string, string>> | undefined;
  /** When samples with old timestamps were written. */
  readonly lateWrites?: readonly LateWrite[] | undefined;
  /** The `evicted_keys` of each server process, by its run id. Absent before release 0.6.0. */
  readonly evictedKeys?: Readonly<Record<string, number>> | undefined;
}

/** A time range in which a server may have lost samples. */
export interface Gap extends TimeRange {
  /** The server's slots, as ranges. */
  readonly slots: readonly (readonly [first: number, last: number])[];
  readonly server: string;
}

export interface WriteMarksDeps {
  readonly servers: ServerCommands;
  /** Return the key of the marks and the key of the gaps for a hash tag. */
  readonly marksKey: (tag: string) => string;
  readonly gapsKey: (tag: string) => string;
  readonly now: () => number;
  /** Called after each check with the state that the next process passes to `resume`. */
  readonly onMarked: (last: LastWrites) => void;
  /** Called with each gap that this process has found. */
  readonly onGap: (gap: Gap) => void;
  /** Returns how often a store mark has been found missing. */
  readonly misses: () => number;
  /** Called when a server has none of this writer's marks, with the value that `misses` had when the last one was set. */
  readonly onMarkMissing: (tag: string, missesBefore: number) => void;
  /** Called when a process has announced a delete. */
  readonly onDeleted?: () => void;
}

/** How often a mark is set while there are writes, and while there are none, in milliseconds. */
const intervalMs = 1_000;
const idleIntervalMs = 10_000;
/** How long a process that crashed may have gone on writing after the last mark that it saved. */
const unsavedMsMax = 15_000;
/** The maximum number of entries in {@link LastWrites.lateWrites}. */
const savedLateWritesMax = 32;
/** The maximum number of gaps stored for a server. It bounds the set if the server crashes repeatedly. */
const gapsMax = 100;
/** Begins the fields that are not the mark of a process. */
const segmentsPrefix = "segments:";
/** With the old packed layout, a process also had fields with these prefixes. Its successor has the same writer id. */
const formerPrefixes = [segmentsPrefix, `${segmentsPrefix}changes:`];
/**
 * A process of release 0.5.0 or later repeats its mark in a field with this prefix. It refers to each store mark that it knows.
 * Earlier releases skip the field because of its prefix.
 */
const referencesPrefix = `${segmentsPrefix}references:`;
/** The field whose value changes with each announced delete. */
const deletedField = "deleted";
/** How long a running process may take to set its next mark, and how often `announceDelete` polls for that. */
const noticeMs = idleIntervalMs + 2 * intervalMs;
const noticePeriodMs = 100;
/** A process whose mark is this old is assumed to have exited. */
const endedMs = 600_000;
/**
 * Sets the fields of a mark, unless the stored mark is newer. A command from a broken connection may arrive after later ones, and
 * an older mark would look like lost data.
 */
const advanceScript = `if (tonumber(redis.call('HGET', KEYS[1], ARGV[1])) or 0) <= tonumber(ARGV[2]) then
  redis.call('HSET', KEYS[1], unpack(ARGV))
end`;

/** Sets one field, even on a server that is out of memory. */
const setScript = `${evenWhenFull("KEYS[1]")} redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])`;

/**
 * Detects a server that fell back to an older copy of its data: a snapshot after a crash, or a replica that lagged.
 *
 * While reports are written, each process regularly stores the current time on each primary. This is its write mark. If it then
 * reads back an older mark than it wrote, the writes since that older mark are lost. The gap is stored on the server, so that all
 * readers see it.
 */
export class WriteMarks {
  readonly #deps: WriteMarksDeps;
  #writer = randomBytes(8).toString("hex");
  readonly #marks = new Map<string, number>();
  /** The tags to which this process has sent a field. A command that has timed out may still have set it. */
  readonly #sent = new Set<string>();
  /** The value of `misses` when each mark was set. The marks of an earlier process have none. */
  readonly #missesAtMark = new Map<string, number>();
  /** The gaps that each server stores, by hash tag. */
  readonly #gaps = new Map<string, readonly Gap[]>();
  /** The value of {@link deletedField} at the last check, by hash tag. */
  readonly #deleted = new Map<string, unknown>();
  readonly #lateWrites = new LateWrites();
  #writtenAtMs = 0;
  #isDue = true;
  #lookedAtMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;
  #looking: Promise<void> | undefined;
  readonly #onChanged = (): void => {
    this.#isDue = true;
  };

  constructor(deps: WriteMarksDeps) {
    this.#deps = deps;
  }

  /** All known gaps, whether this process or another found them. */
  get gaps(): readonly Gap[] {
    return [...this.#gaps.values()].flat();
  }

  /** The time of this process's last acknowledged write, or of its predecessor's last mark; 0 if there was neither. */
  get writtenAtMs(): number {
    return this.#writtenAtMs;
  }

  /** Deletes gaps from their servers. @throws {ServerError} */
  async removeGaps(matches: (gap: Gap) => boolean): Promise<void> {
    const { servers, gapsKey } = this.#deps;
    for (const [tag, gaps] of this.#gaps) {
      const members = gaps.filter(matches).map((gap) => JSON.stringify(gap));
      if (members.length === 0) continue;
      await servers.send(tag, [["SREM", gapsKey(tag), ...members]]);
      // A check that is under way may have read them before.
      await this.#looking;
      this.#gaps.set(
        tag,
        this.#gaps.get(tag)!.filter((gap) => !matches(gap)),
      );
    }
  }

  /** The tags under which this process may have fields. */
  get tags(): string[] {
    return [...new Set([...this.#marks.keys(), ...this.#sent])];
  }

  /** Whether this process has a mark under a tag, which it checks. */
  has(tag: string): boolean {
    return this.#marks.has(tag);
  }

  /** Refers to a tag before its first mark is set, so that other processes keep its store mark. It never rejects. */
  async refer(tag: string): Promise<void> {
    // Before the start, the writer id is not final, and the first look follows at once.
    if (this.#timer === undefined || this.#marks.has(tag)) return;
    const { servers, marksKey } = this.#deps;
    this.#sent.add(tag);
    const command = ["EVAL", setScript, 1, marksKey(tag), referencesPrefix + this.#writer, 0] as const;
    await servers.send(tag, [command], { signal: AbortSignal.timeout(intervalMs) }).catch(() => {
      // The next look sets the same field.
    });
  }

  /** Moves the gaps of a tag to another one. @throws {ServerError} */
  async moveGaps(tag: string, successor: string): Promise<void> {
    const { servers, gapsKey } = this.#deps;
    const [members] = (await servers.read(tag, [["SMEMBERS", gapsKey(tag)]])) as [string[]];
    if (members.length === 0) return;
    await servers.send(successor, [["SADD", gapsKey(successor), ...members]]);
    // Readers must know them under the new tag before they disappear under the old one.
    await this.#looking;
    await this.look();
    await servers.send(tag, [["SREM", gapsKey(tag), ...members]]);
  }

  /** Stops setting and checking the marks of a tag. The next look follows within a second. */
  async forget(tag: string): Promise<void> {
    while (this.#looking !== undefined) await this.#looking;
    for (const known of [this.#marks, this.#sent, this.#missesAtMark, this.#gaps, this.#deleted])
      known.delete(tag);
    this.#isDue = true;
  }

  /** Removes this process's fields under a forgotten tag. @throws {ServerError} */
  async release(tag: string): Promise<void> {
    const { servers, marksKey } = this.#deps;
    const fields = ["", referencesPrefix, ...formerPrefixes].map((prefix) => prefix + this.#writer);
    await servers.send(tag, [["HDEL", marksKey(tag), ...fields]]);
  }

  /** Continues with the marks of an earlier process. Call it before {@link start}. */
  resume({ writer, marks, lateWrites = [] }: LastWrites): void {
    this.#writer = writer;
    for (const [tag, atMs] of Object.entries(marks)) this.#marks.set(tag, atMs);
    this.#writtenAtMs = Math.max(0, ...this.#marks.values());
    for (const { atMs, oldestMs } of lateWrites) this.#lateWrites.add(atMs, oldestMs);
  }

  /** Runs the first check, and starts the periodic ones. */
  async start(): Promise<void> {
    this.#deps.servers.on("changed", this.#onChanged);
    await this.look();
    this.#timer = setInterval(() => {
      if (this.#isDue || performance.now() - this.#lookedAtMs >= idleIntervalMs) void this.look();
    }, intervalMs).unref();
  }

  close(): void {
    clearInterval(this.#timer);
    this.#deps.servers.off("changed", this.#onChanged);
  }

  /** Records that a write was acknowledged, and the timestamp of its oldest sample. */
  written(oldestMs: number): void {
    this.#writtenAtMs = this.#deps.now();
    this.#lateWrites.add(this.#writtenAtMs, oldestMs);
    this.#isDue = true;
  }

  /** Whether a process of release 0.4.0 or earlier, which sets no references, has used a primary lately. @throws {ServerError} */
  async hasProcessesWithoutReferences(): Promise<boolean> {
    const { servers, now } = this.#deps;
    const all = await Promise.all(servers.primaries().map(({ tag }) => this.#marksOf(tag)));
    return all.some((marks) =>
      [...marks].some(
        ([writer, atMs]) =>
          !writer.startsWith(segmentsPrefix) &&
          marks.get(referencesPrefix + writer) !== atMs &&
          now() - Number(atMs) < endedMs,
      ),
    );
  }

  /**
   * Announces a delete to the other processes, and waits until each running process has set a new mark, which shows that it has
   * read the announcement.
   *
   * @throws {ServerError}
   */
  async announceDelete(): Promise<void> {
    const { servers, marksKey, now } = this.#deps;
    const { tag } = servers.primaries()[0]!;
    await servers.send(tag, [["EVAL", setScript, 1, marksKey(tag), deletedField, randomUUID()]]);
    let unaware = [...(await this.#marksOf(tag))].filter(
      ([writer, atMs]) => !writer.endsWith(this.#writer) && now() - Number(atMs) < noticeMs,
    );
    for (let waitedMs = 0; unaware.length > 0 && waitedMs < noticeMs; waitedMs += noticePeriodMs) {
      const marks = await this.#marksOf(tag);
      unaware = unaware.filter(([writer, atMs]) => marks.get(writer) === atMs);
      await delay(noticePeriodMs);
    }
  }

  async #marksOf(tag: string): Promise<Map<string, string>> {
    const [reply] = await this.#deps.servers.read(tag, [["HGETALL", this.#deps.marksKey(tag)]]);
    return new Map(pairsOf(reply).filter(([field]) => field !== deletedField));
  }

  /**
   * Compares the stored marks with the known ones and sets new marks, or joins a check that is already running. Unreachable
   * servers are retried by the next check. Never rejects.
   */
  look(): Promise<void> {
    this.#looking ??= this.#look().finally(() => {
      this.#looking = undefined;
    });
    return this.#looking;
  }

  /**
   * Finds the losses that the servers have now. Unless there is one, it only reads, so that it works on a server that is full.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  async check(): Promise<void> {
    const isIntact = await this.#hasAllMarks();
    // A look that is under way may have replaced the evidence, and not have recorded the loss yet.
    await this.#looking;
    if (isIntact) return;
    await this.look();
    if (!(await this.#hasAllMarks()))
      throw new StoreError("STORE_UNAVAILABLE", "redis has lost data, and accepts no writes to record that");
  }

  async #hasAllMarks(): Promise<boolean> {
    const { servers, marksKey } = this.#deps;
    const found = Array.from(this.#marks, async ([tag, known]) => {
      const [stored] = await servers.read(tag, [["HGET", marksKey(tag), this.#writer]]);
      return Number(stored) >= known;
    });
    return (await Promise.all(found)).every(Boolean);
  }

  async #look(): Promise<void> {
    const { servers, marksKey, gapsKey, now } = this.#deps;
    this.#isDue = false;
    this.#lookedAtMs = performance.now();
    const tags = [...new Set([...this.#marks.keys(), ...servers.primaries().map(({ tag }) => tag)])];
    for (const tag of tags) this.#sent.add(tag);
    const endMs = this.#writtenAtMs;
    const misses = this.#deps.misses();
    const marks = tags.map((tag) => Math.max(Math.floor(now()), (this.#marks.get(tag) ?? 0) + 1));
    const signal = AbortSignal.timeout(intervalMs);
    const outcomes = await Promise.allSettled(
      tags.map((tag, i) =>
        servers.send(
          tag,
          [
            ["HGET", marksKey(tag), this.#writer],
            ["EVAL", advanceScript, 1, marksKey(tag), ...this.#fieldsOf(marks[i]!)],
            ["SMEMBERS", gapsKey(tag)],
            ["HGET", marksKey(tag), deletedField],
          ],
          { signal },
        ),
      ),
    );
    for (const [i, tag] of tags.entries()) {
      const outcome = outcomes[i]!;
      if (outcome.status === "rejected") {
        this.#isDue = true;
        continue;
      }
      const [before, , gaps, deleted] = outcome.value;
      if (deleted !== (this.#deleted.get(tag) ?? null)) this.#deps.onDeleted?.();
      this.#deleted.set(tag, deleted);
      const known = this.#marks.get(tag);
      const missesBefore = this.#missesAtMark.get(tag);
      this.#missesAtMark.set(tag, misses);
      // The stored mark may be ahead after a restart with a clock that was set back. The next one must exceed it.
      this.#marks.set(tag, Math.max(marks[i]!, Number(before) || 0));
      this.#gaps.set(tag, (gaps as readonly string[]).flatMap(gapFrom));
      if (known === undefined) continue;
      if (before === null) {
        this.#deps.onMarkMissing(tag, missesBefore ?? 0);
        continue;
      }
      const beforeMs = Number(before);
      const lastMs = missesBefore === undefined ? Math.min(known + unsavedMsMax, marks[i]!) : known;
      if (beforeMs < known)
        await this.#note(tag, {
          startMs: this.#lateWrites.oldestSince(beforeMs),
          endMs: Math.max(endMs, lastMs),
        });
    }
    this.#deps.onMarked({
      writer: this.#writer,
      marks: Object.fromEntries(this.#marks),
      lateWrites: this.#lateWrites.summary(savedLateWritesMax),
    });
  }

  #fieldsOf(mark: number): (string | number)[] {
    const writer = this.#writer;
    return [writer, mark, referencesPrefix + writer, mark];
  }

  async #note(tag: string, range: TimeRange): Promise<void> {
    const { servers, gapsKey, onGap } = this.#deps;
    const slot = slotOf(tag);
    const primary = servers.primaries().find(({ slots }) => hasSlot(slots, slot));
    const gap: Gap = { ...range, slots: primary?.slots ?? [], server: primary?.name ?? "" };
    const known = this.#gaps.get(tag) ?? [];
    onGap(gap);
    if (known.length >= gapsMax) return;
    this.#gaps.set(tag, [...known, gap]);
    // The gap has been logged, and a server that fails again here must not stop the checks.
    await servers.send(tag, [["SADD", gapsKey(tag), JSON.stringify(gap)]]).catch(() => {});
  }
}

/** Returns the newest mark that any process has set on a primary, or 0 if there is none. @throws {ServerError} */
export async function newestMark(servers: ServerCommands, tag: string, marksKey: string): Promise<number> {
  const [reply] = await servers.send(tag, [["HGETALL", marksKey]]);
  return pairsOf(reply).reduce((newest, [, value]) => Math.max(newest, Number(value) || 0), 0);
}

/** Returns the mark of each process on a primary, by its writer id. @throws {ServerError} */
export async function readProcessMarks(
  servers: ServerCommands,
  tag: string,
  marksKey: string,
): Promise<Map<string, number>> {
  const [reply] = await servers.read(tag, [["HGETALL", marksKey]]);
  const marks = pairsOf(reply).filter(
    ([field]) => field !== deletedField && !field.startsWith(segmentsPrefix),
  );
  return new Map(marks.map(([writer, atMs]) => [writer, Number(atMs)]));
}

/** Parses a stored gap. Returns an empty array if it is malformed. */
function gapFrom(text: string): Gap[] {
  try {
    const { startMs, endMs, slots, server } = JSON.parse(text) as Gap;
    return Number.isFinite(startMs) && Number.isFinite(endMs) && Array.isArray(slots)
      ? [{ startMs, endMs, slots, server }]
      : [];
  } catch {
    return [];
  }
}

/** Whether a gap overlaps a time range of a slot. */
export function touches(gap: Gap, slot: number | undefined, { startMs, endMs }: TimeRange): boolean {
  return gap.startMs <= endMs && gap.endMs >= startMs && (slot === undefined || hasSlot(gap.slots, slot));
}

export function describeGap({ startMs, endMs, server }: Gap): string {
  const [from, to] = [startMs, endMs].map((ms) => new Date(ms).toISOString());
  return `redis at ${server} came back with an older copy of its data: samples from ${from} to ${to} may be missing`;
}
