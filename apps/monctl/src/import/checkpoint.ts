import { createHash } from "node:crypto";
import { mkdir, readFile, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { replaceFile } from "@mon/base/node";
import type { Context } from "../context.ts";
import type { TimeRange } from "./series-filters.ts";
import type { Step } from "./source.ts";
import { emptyTotals, type MetricCount } from "./totals.ts";

/** The progress of an import. Its totals cover all completed steps, and never include rejected or filtered samples. */
export interface Checkpoint extends Step {
  /** The range as it was resolved at the first start, so that `--start 30d` means the same when the import resumes. */
  readonly range: TimeRange;
}

/** The JSON format of the checkpoint file. */
interface SavedCheckpoint extends Omit<Checkpoint, "totals"> {
  readonly version: typeof version;
  readonly samples: number;
  /** How many of the samples were duplicates. Default: 0. */
  readonly duplicate?: number;
  readonly metrics: readonly [string, MetricCount][];
  readonly renamed: readonly [string, string][];
}

const version = 1;

/**
 * Keeps the checkpoint of one import in a file, so that the same command resumes it. An import works without the file, because it can
 * be repeated: a file that cannot be read is ignored, and one that cannot be written is reported once.
 */
export class CheckpointFile {
  readonly #context: Pick<Context, "output">;
  readonly #path: string | undefined;
  #state: "absent" | "present" | "failed" = "absent";

  /** @param identity - the source, target and options, whose hash names the file; undefined if the import cannot resume */
  constructor(context: Pick<Context, "output" | "env">, identity: unknown) {
    const { XDG_STATE_HOME, HOME } = context.env;
    const folder = join(XDG_STATE_HOME || join(HOME || homedir(), ".local", "state"), "monctl");
    const hash = createHash("sha256")
      .update(JSON.stringify([identity]))
      .digest("hex");
    this.#context = context;
    this.#path = identity === undefined ? undefined : join(folder, `import-${hash.slice(0, 16)}.json`);
  }

  /** Whether there is a checkpoint to resume from. */
  get isPresent(): boolean {
    return this.#state === "present";
  }

  async load(): Promise<Checkpoint | undefined> {
    if (this.#path === undefined) return undefined;
    try {
      const saved: SavedCheckpoint = JSON.parse(await readFile(this.#path, "utf8"));
      if (saved.version !== version) return undefined;
      const { range, position, fraction, samples, duplicate = 0 } = saved;
      const counts = {
        read: samples,
        stored: samples - duplicate,
        duplicate,
        metrics: new Map(saved.metrics),
        renamed: new Map(saved.renamed),
      };
      this.#state = "present";
      return { range, position, fraction, totals: { ...emptyTotals(), ...counts } };
    } catch {
      // The import starts from the beginning.
      return undefined;
    }
  }

  async save({ range, position, fraction, totals }: Checkpoint): Promise<void> {
    const path = this.#path;
    if (path === undefined || this.#state === "failed") return;
    const counts = {
      samples: totals.read,
      duplicate: totals.duplicate,
      metrics: [...totals.metrics],
      renamed: [...totals.renamed],
    };
    const saved: SavedCheckpoint = { version, range, position, fraction, ...counts };
    try {
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await replaceFile(path, JSON.stringify(saved), { isSynced: false });
      this.#state = "present";
    } catch (error) {
      this.#state = "failed";
      this.#context.output.note(
        `this import cannot resume after an interruption: ${(error as Error).message}; set XDG_STATE_HOME to a writable folder`,
      );
    }
  }

  async remove(): Promise<void> {
    // Errors are ignored: a leftover file only makes the next run skip samples that are already stored.
    if (this.#path !== undefined) await rm(this.#path, { force: true }).catch(() => {});
    this.#state = "absent";
  }
}
