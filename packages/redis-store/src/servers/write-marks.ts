import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { TimeRange } from "@mon/store";
import { evenWhenFull } from "./script.ts";
import { pairsOf, type ServerCommands } from "./server-commands.ts";
import { slotOf } from "./slot.ts";

/** When a process last wrote to each server, as it noted there itself. Kept over restarts, it shows what was lost meanwhile. */
export interface LastWrites {
  /** Names the process and those before it in its place. */
  readonly writer: string;
  /** By hash tag, in milliseconds since the Unix epoch. */
  readonly marks: Readonly<Record<string, number>>;
}

/** A time of which a server has lost what was written then. */
export interface Gap extends TimeRange {
  /** The server's slots, as ranges. */
  readonly slots: readonly (readonly [first: number, last: number])[];
  readonly server: string;
}

export interface WriteMarksDeps {
  readonly servers: ServerCommands;
  /** The keys of the marks, and of the gaps that were found, with a hash tag. */
  readonly marksKey: (tag: string) => string;
  readonly gapsKey: (tag: string) => string;
  readonly now: () => number;
  readonly last: LastWrites | undefined;
  /** Whether each mark also says that this process reads segments. */
  readonly readsSegments?: boolean;
  /** Called with the value that the next process has to be given. */
  readonly onMarked: (last: LastWrites) => void;
  /** Called with each gap that this process has found. */
  readonly onGap: (gap: Gap) => void;
  /** Called when a process has announced a delete. */
  readonly onDeleted?: () => void;
}

/** How often a mark is set while there are writes, and while there are none, in milliseconds. */
const intervalMs = 1_000;
const idleIntervalMs = 10_000;
/** Gaps that a server keeps: one that crashes again and again needs no more. */
const gapsMax = 100;
/** A process that reads segments repeats its mark in a field with this prefix. */
const segmentsPrefix = "segments:";
/** The field that gets another value with each delete that is announced. */
const deletedField = "deleted";
/** How long a running process may take to set its next mark, and how often an announcement looks for that. */
const noticeMs = idleIntervalMs + 2 * intervalMs;
const noticePeriodMs = 100;
/** A process whose mark is this old has ended. */
const endedMs = 600_000;

/**
 * Detects a server that fell back to an older copy of its data: a snapshot after a crash, or a replica that lagged. While reports
 * are written, a mark on each primary has the time. A mark older than the last acknowledgement shows where the data ends; the gap
 * is stored on the server, for all readers.
 */
export class WriteMarks {
  readonly #deps: WriteMarksDeps;
  readonly #writer: string;
  readonly #marks: Map<string, number>;
  /** By hash tag, as each server has them. */
  readonly #gaps = new Map<string, readonly Gap[]>();
  /** By hash tag, the value of {@link deletedField} at the last look. */
  readonly #deleted = new Map<string, unknown>();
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
    this.#writer = deps.last?.writer ?? randomBytes(8).toString("hex");
    this.#marks = new Map(Object.entries(deps.last?.marks ?? {}));
    this.#writtenAtMs = Math.max(0, ...this.#marks.values());
  }

  /** All that are known: this process's finds and others'. */
  get gaps(): readonly Gap[] {
    return [...this.#gaps.values()].flat();
  }

  /** Looks for the first time, and goes on from then. */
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

  /** Something was written and acknowledged. */
  written(): void {
    this.#writtenAtMs = this.#deps.now();
    this.#isDue = true;
  }

  /** Whether a process that does not read segments has used a primary lately. @throws {ServerError} */
  async hasOlderProcesses(): Promise<boolean> {
    const { servers, now } = this.#deps;
    const all = await Promise.all(servers.primaries().map(({ tag }) => this.#marksOf(tag)));
    return all.some((marks) =>
      [...marks].some(
        ([writer, atMs]) =>
          !writer.startsWith(segmentsPrefix) &&
          marks.get(segmentsPrefix + writer) !== atMs &&
          now() - Number(atMs) < endedMs,
      ),
    );
  }

  /**
   * Tells the other processes of a delete, and waits until those that are running have set a mark since, and so have read it.
   *
   * @throws {ServerError}
   */
  async announceDelete(): Promise<void> {
    const { servers, marksKey, now } = this.#deps;
    const { tag } = servers.primaries()[0]!;
    const script = `${evenWhenFull("KEYS[1]")} redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])`;
    await servers.send(tag, [["EVAL", script, 1, marksKey(tag), deletedField, randomUUID()]]);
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

  /** Compares marks, and sets new ones; one look at a time. Servers that are away are looked at when they are there. Never rejects. */
  look(): Promise<void> {
    this.#looking ??= this.#look().finally(() => {
      this.#looking = undefined;
    });
    return this.#looking;
  }

  async #look(): Promise<void> {
    const { servers, marksKey, gapsKey, now } = this.#deps;
    this.#isDue = false;
    this.#lookedAtMs = performance.now();
    const tags = [...new Set([...this.#marks.keys(), ...servers.primaries().map(({ tag }) => tag)])];
    const endMs = this.#writtenAtMs;
    const marks = tags.map((tag) => Math.max(Math.floor(now()), (this.#marks.get(tag) ?? 0) + 1));
    const fields = this.#deps.readsSegments ? [this.#writer, segmentsPrefix + this.#writer] : [this.#writer];
    const signal = AbortSignal.timeout(intervalMs);
    const outcomes = await Promise.allSettled(
      tags.map((tag, i) =>
        servers.send(
          tag,
          [
            ["HGET", marksKey(tag), this.#writer],
            ["HSET", marksKey(tag), ...fields.flatMap((field) => [field, marks[i]!])],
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
      this.#marks.set(tag, marks[i]!);
      this.#gaps.set(tag, (gaps as readonly string[]).flatMap(gapFrom));
      // A server without any mark is empty, which the store's own marks show.
      if (before === null || known === undefined) continue;
      const beforeMs = Number(before);
      if (beforeMs < known) await this.#note(tag, { startMs: beforeMs, endMs: Math.max(endMs, known) });
    }
    this.#deps.onMarked({ writer: this.#writer, marks: Object.fromEntries(this.#marks) });
  }

  async #note(tag: string, range: TimeRange): Promise<void> {
    const { servers, gapsKey, onGap } = this.#deps;
    const slot = slotOf(tag);
    const primary = servers
      .primaries()
      .find(({ slots }) => slots.some(([first, last]) => first <= slot && slot <= last));
    const gap: Gap = { ...range, slots: primary?.slots ?? [], server: primary?.name ?? "" };
    const known = this.#gaps.get(tag) ?? [];
    onGap(gap);
    if (known.length >= gapsMax) return;
    this.#gaps.set(tag, [...known, gap]);
    // The gap has been logged, and a server that fails again here must not stop the checks.
    await servers.send(tag, [["SADD", gapsKey(tag), JSON.stringify(gap)]]).catch(() => {});
  }
}

/** Reads a gap as it stands on a server; none when it is none. */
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

/** Whether a gap may have data of a slot in a range. */
export function touches(gap: Gap, slot: number, { startMs, endMs }: TimeRange): boolean {
  return (
    gap.startMs <= endMs &&
    gap.endMs >= startMs &&
    gap.slots.some(([first, last]) => first <= slot && slot <= last)
  );
}

export function describeGap({ startMs, endMs, server }: Gap): string {
  const [from, to] = [startMs, endMs].map((ms) => new Date(ms).toISOString());
  return `redis at ${server} came back with an older copy of its data: what was written from ${from} to ${to} is missing`;
}
