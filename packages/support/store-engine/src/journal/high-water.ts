import type { Neighbour } from "../database/damage.ts";
import { getInteger, putInteger, viewOf } from "../database/key.ts";
import { sealed, unseal } from "../database/record.ts";
import type { MarkFile } from "./journals.ts";

/** A commit that is known to be durable. */
export interface Mark extends Neighbour {
  readonly sequence: number;
}

/** The last commit of each log that is known to be durable; absent if there was none. */
export interface HighWater {
  readonly level?: Mark;
  readonly journal?: Mark;
}

const key = new TextEncoder().encode("HIGHWATER");

/** Bytes of a mark. */
const markBytes = 32;

function encode({ level, journal }: HighWater): Uint8Array {
  const payload = new Uint8Array(2 * markBytes);
  putMark(viewOf(payload), 0, level);
  putMark(viewOf(payload), markBytes, journal);
  return sealed(key, payload);
}

function putMark(view: DataView, at: number, mark: Mark | undefined): void {
  putInteger(view, at, mark?.sequence ?? 0);
  putInteger(view, at + 8, mark?.wallMs ?? 0);
  putInteger(view, at + 16, mark?.recent.minMs ?? 0);
  putInteger(view, at + 24, mark?.recent.maxMs ?? 0);
}

function markAt(view: DataView, at: number): Mark | undefined {
  if (view.byteLength < at + markBytes || getInteger(view, at) === 0) return undefined;
  return {
    sequence: getInteger(view, at),
    wallMs: getInteger(view, at + 8),
    recent: { minMs: getInteger(view, at + 16), maxMs: getInteger(view, at + 24) },
  };
}

/** Reads the high-water marks. A damaged file gives none. */
export async function readHighWater(file: MarkFile): Promise<HighWater & { readonly isDamaged: boolean }> {
  const value = await file.read();
  const payload = unseal(key, value);
  // The file is empty until the first mark is written.
  if (payload === undefined) return { isDamaged: value.length > 0 };
  const view = viewOf(payload);
  const level = markAt(view, 0);
  const journal = markAt(view, markBytes);
  return {
    isDamaged: false,
    ...(level === undefined ? {} : { level }),
    ...(journal === undefined ? {} : { journal }),
  };
}

/**
 * Marks are written at most once in this interval. Each write enlarges the file system's next commit and so slows the log's
 * next sync: with an interval of 20 ms, writing was several times slower on ext4.
 */
const noteDelayMs = 1_000;

/**
 * The file with the high-water marks: the last durable commit of each log. A log that lost its end has no later commit to
 * show the gap; this file does. A mark is written after the commit, so it may be behind, never ahead.
 *
 * Marks are not synced, except by {@link sync}: a crash of the process does not lose them, a power cut may.
 */
export class HighWaterFile {
  readonly #file: MarkFile;
  #marks: HighWater;
  #isPending = false;
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<void> = Promise.resolve();

  /** @param marks - what is known to be durable already */
  constructor(file: MarkFile, marks: HighWater) {
    this.#file = file;
    this.#marks = marks;
  }

  /** Records a commit. The newest mark is written within {@link noteDelayMs}. */
  note(log: keyof HighWater, mark: Mark): void {
    this.#marks = { ...this.#marks, [log]: mark };
    this.#isPending = true;
    // It does not keep the process alive.
    this.#timer ??= setTimeout(() => {
      // The commit is durable anyway. A failure only means that a truncated log would go unnoticed, and sync() reports the
      // cause.
      this.#write().catch(() => {});
    }, noteDelayMs).unref();
  }

  #write(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#writing = this.#writing
      .catch(() => {})
      .then(async () => {
        if (!this.#isPending) return;
        this.#isPending = false;
        await this.#file.write(encode(this.#marks));
      });
    return this.#writing;
  }

  /** Makes the last note durable. */
  async sync(): Promise<void> {
    await this.#write();
    await this.#file.sync();
  }

  /** Writes and syncs the marks even if they have not changed, to test the disk. */
  async rewrite(): Promise<void> {
    this.#isPending = true;
    await this.sync();
  }

  /** Writes the last mark, even after a failure. */
  async close(): Promise<void> {
    await this.#write().catch(() => {});
  }
}
