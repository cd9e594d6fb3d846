import type { FormerRhythm, KeptRhythm } from "@mon/hostmgr/internal";
import { JsonFile, type Logger, Recurring } from "@mon/runtime";
import * as z from "zod";

/** Dependencies of {@link RhythmFile}. */
export interface RhythmFileDeps {
  readonly file: string;
  /** The rhythms of the hosts that the broker watches now. */
  readonly rhythms: () => Iterable<readonly [key: string, rhythm: KeptRhythm]>;
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
  readonly logger: Logger;
}

/** Minimum interval between writes, in milliseconds. With many hosts, the interval is `waitMsPerHost` times their number. */
const writeEveryMs = 5_000;
const waitMsPerHost = 2;
/** How long after the start the saved rhythms are kept, in milliseconds. A broker is assigned its hosts well within this time. */
const usedMs = 600_000;

const length = z.number().nonnegative();
const contentSchema = z.object({
  version: z.literal(1),
  atMs: z.number(),
  /** Key, interval, allowed silence, and time of the last report. */
  hosts: z.array(z.tuple([z.string(), length, length, z.number()])),
});

/**
 * Persists each host's rhythm, that is, how often it reports, so that a restarted broker soon notices which hosts stopped in
 * the meantime. The file is only a hint, and is not synced to disk. Without it the rhythms are learned again.
 *
 * created → open → running → stopped
 */
export class RhythmFile {
  readonly #deps: RhythmFileDeps;
  readonly #file: JsonFile;
  readonly #former = new Map<string, KeptRhythm>();
  readonly #writing: Recurring;
  #formerAtMs = 0;
  /** The start time; undefined unless the writer is running. */
  #startedMs: number | undefined;
  #written = { atMs: 0, hosts: 0 };

  constructor(deps: RhythmFileDeps) {
    this.#deps = deps;
    const { file: path, logger } = deps;
    this.#file = new JsonFile({ path, content: "how often hosts report", isSynced: false, logger });
    this.#writing = new Recurring(() => this.#writeIfDue(), writeEveryMs);
  }

  /** Reads the file. A missing or invalid file counts as empty. */
  async open(): Promise<void> {
    await this.#file.load((json) => {
      const { atMs, hosts } = contentSchema.parse(json);
      this.#formerAtMs = atMs;
      this.#written = { atMs: 0, hosts: hosts.length };
      for (const [key, intervalMs, silentAfterMs, lastMs] of hosts)
        this.#former.set(key, { intervalMs, silentAfterMs, lastMs });
    });
  }

  /** Removes and returns the rhythm that a host had before the restart. */
  take(key: string): FormerRhythm | undefined {
    const rhythm = this.#former.get(key);
    this.#former.delete(key);
    return rhythm && { ...rhythm, awayMs: Math.max(0, this.#deps.now() - this.#formerAtMs) };
  }

  /** Begins to write the file. Rhythms that have not been taken stay in it for ten minutes. */
  start(): void {
    this.#startedMs = this.#deps.now();
    this.#written.atMs = this.#startedMs;
    this.#writing.wake();
  }

  /** Writes the file a last time. Idempotent, and safe before the start. */
  async stop(): Promise<void> {
    await this.#writing.stop();
    if (this.#startedMs === undefined) return;
    this.#startedMs = undefined;
    await this.#write();
  }

  async #writeIfDue(): Promise<void> {
    const nowMs = this.#deps.now();
    if (nowMs - this.#startedMs! > usedMs) this.#former.clear();
    // The difference is absolute because the clock may have been set back.
    if (Math.abs(nowMs - this.#written.atMs) >= this.#written.hosts * waitMsPerHost) await this.#write();
  }

  async #write(): Promise<void> {
    const { rhythms, now } = this.#deps;
    const hosts: unknown[] = [];
    const add = ([key, { intervalMs, silentAfterMs, lastMs }]: readonly [string, KeptRhythm]): unknown =>
      hosts.push([key, Math.round(intervalMs), Math.round(silentAfterMs), Math.round(lastMs)]);
    // If a host is in both lists, the later entry is the one that is read.
    for (const entry of this.#former) add(entry);
    for (const entry of rhythms()) add(entry);
    if (hosts.length === 0 && this.#written.hosts === 0) return;
    const atMs = now();
    this.#written = { atMs, hosts: hosts.length };
    await this.#file.save({ version: 1, atMs, hosts });
  }
}
