import { isSampleLine, readExposition, sampleCountOf } from "@mon/prometheus";
import { MalformedInput, readJsonLines, type SeriesSamples } from "@mon/prometheus/formats";
import type { Context } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { formatNumber } from "../units.ts";
import { type CsvOptions, openCsv } from "./csv/csv-file.ts";
import { contentOf, encodingRemedy, type InputFile } from "./input-file.ts";
import { type CountFiltered, type TimeRange, within } from "./series-filters.ts";
import type { ImportSource, Step, Survey, TakeStep } from "./source.ts";
import { emptyTotals } from "./totals.ts";

export const fileFormats = ["jsonl", "prometheus", "openmetrics", "csv"] as const;
type FileFormat = (typeof fileFormats)[number];

/** How files are read. */
export interface FileOptions extends CsvOptions {
  format?: FileFormat;
  encoding?: string;
}

type ReadFile = (filtered: CountFiltered) => AsyncIterable<SeriesSamples>;

const lineBytesMax = 268_435_456;
/** The number of samples between two checkpoints. */
const stepSamples = 8_000_000;

/** Reads files one after another. A position in this source is the number of samples read so far. */
export class FileSource implements ImportSource {
  readonly name: string;
  readonly selector: undefined;
  readonly start = 0;
  readonly #context: Context;
  readonly #files: ReadonlyMap<InputFile, ReadFile>;
  readonly #range: TimeRange;
  #samples: number | undefined;
  #position = 0;
  /** The samples that the current pass over the files has filtered. */
  #filtered = 0;

  private constructor(context: Context, files: ReadonlyMap<InputFile, ReadFile>, range: TimeRange) {
    this.name = Array.from(files.keys(), ({ name }) => name).join(", ");
    this.#context = context;
    this.#files = files;
    this.#range = range;
  }

  /** Detects the format of each file. @throws {MonctlError} MONCTL_USAGE, which names the file */
  static async open(
    context: Context,
    files: readonly InputFile[],
    options: FileOptions,
    range: TimeRange,
  ): Promise<FileSource> {
    const readers = new Map<InputFile, ReadFile>();
    for (const file of files)
      readers.set(
        file,
        await readerOf(context, file, options).catch((error: unknown) => rethrow(file, error)),
      );
    return new FileSource(context, readers, range);
  }

  /** Reads all files, so that a malformed line ends the import before it has stored anything. */
  async survey(_accepted: TimeRange, _isWhole: boolean, check: TakeStep): Promise<Survey> {
    const totals = emptyTotals();
    await check(this.#reporting(), totals);
    totals.filtered = this.#filtered;
    return { totals, isEstimate: false };
  }

  async *steps(position: number, take: TakeStep): AsyncGenerator<Step, void, void> {
    // A resumed import skips the survey, so the samples must be counted here for the progress display.
    if (this.#samples === undefined) for await (const _ of this.#reporting());
    const all = this.#series();
    let read = 0;
    let isDone = false;
    const step = async function* (end: number): AsyncGenerator<SeriesSamples, void, void> {
      while (read < end) {
        const next = await all.next();
        isDone = next.done === true;
        if (next.done) return;
        read += sampleCountOf(next.value);
        if (read > position) yield next.value;
      }
    };
    try {
      for (this.#position = position; !isDone; ) {
        const totals = emptyTotals();
        await take(step(this.#position + stepSamples), totals);
        this.#position = read;
        // A resumed import also reads the files from their start, so the last step has the whole count.
        if (isDone) totals.filtered = this.#filtered;
        yield { totals, position: read, fraction: this.fractionAfter(0) };
      }
    } finally {
      await all.return();
    }
  }

  fractionAfter(samples: number): number {
    return Math.min(1, (this.#position + samples) / (this.#samples || 1));
  }

  /** Yields all series while it shows a running count of their samples, and records the total. */
  async *#reporting(): AsyncGenerator<SeriesSamples, void, void> {
    const { output, now } = this.#context;
    let samples = 0;
    let shown = 0;
    for await (const series of this.#series()) {
      samples += sampleCountOf(series);
      if (samples - shown >= 10_000) {
        output.progress(`checking the input: ${formatNumber(samples)} samples`, now());
        shown = samples;
      }
      yield series;
    }
    this.#samples = samples;
  }

  async *#series(): AsyncGenerator<SeriesSamples, void, void> {
    this.#filtered = 0;
    const filtered: CountFiltered = (samples) => {
      this.#filtered += samples;
    };
    for (const [file, read] of this.#files) {
      try {
        yield* within(read(filtered), this.#range, filtered);
      } catch (error) {
        rethrow(file, error);
      }
    }
  }
}

async function readerOf(context: Context, file: InputFile, options: FileOptions): Promise<ReadFile> {
  const content = (): AsyncIterable<Buffer> => contentOf(file, options.encoding, context.stop);
  let head = "";
  for await (const chunk of content()) {
    head = chunk.toString().replace(/^\ufeff/, "");
    break;
  }
  const format = options.format ?? formatOf(file.name, head);
  if (format === "jsonl") return () => readJsonLines(content(), lineBytesMax);
  if (format !== "csv") return () => readExposition(content());
  return await openCsv(
    { content, nowMs: context.now(), note: (note) => context.output.note(`${file.name}: ${note}`) },
    options,
  );
}

/** Detects the format from the first bytes of a file and from its extension. */
function formatOf(name: string, head: string): FileFormat {
  if (/^\s*(\[\s*\{|\{\s*"[^"]*"\s*:|$)/.test(head) || /\.(json|jsonl|ndjson)(\.gz|\.zst)?$/i.test(name))
    return "jsonl";
  if (/\.[ct]sv(\.gz|\.zst)?$/i.test(name)) return "csv";
  if (/^# (HELP|TYPE|EOF)\b/m.test(head) || /\.(prom|om|openmetrics)(\.gz|\.zst)?$/i.test(name))
    return "prometheus";
  const lines = head.split(/[\r\n]+/, 50).filter((line) => !/^\s*(#|$)/.test(line));
  const isText = 2 * lines.filter(isSampleLine).length >= lines.length || !/[,;|\t]/.test(head);
  return isText ? "prometheus" : "csv";
}

/** Rethrows malformed input as a usage error that names the file. */
function rethrow(file: InputFile, error: unknown): never {
  if (!(error instanceof MalformedInput)) throw error;
  const remedy = error.suggestsEncoding ? `; ${encodingRemedy}` : "";
  throw new MonctlError("MONCTL_USAGE", `${file.name}: ${error.message}${remedy}`, { cause: error });
}
