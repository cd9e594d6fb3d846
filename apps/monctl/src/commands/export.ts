import { stat } from "node:fs/promises";
import { Readable } from "node:stream";
import { createGzip } from "node:zlib";
import { ExportFormat } from "@mon/proto";
import { type Command, Option } from "commander";
import { assertAbsent, writeWhole } from "../backup-file.ts";
import { eachMessageWithin } from "../broker.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, instantHelp } from "../help.ts";
import { metricSuggestions, selectedMetrics } from "../metric-suggestions.ts";
import { resolveBounds } from "../range.ts";
import { printable } from "../text.ts";
import { counted, formatBytes } from "../units.ts";
import type { View } from "../view.ts";

const formats = {
  jsonl: ExportFormat.JSON_LINES,
  csv: ExportFormat.CSV,
  openmetrics: ExportFormat.OPEN_METRICS,
} as const;

type FormatName = keyof typeof formats;

interface ExportOptions {
  file?: string | undefined;
  format?: FormatName;
  start?: string;
  end?: string;
  force?: true;
  allowPartial?: true;
}

/** What has been exported so far. */
interface Totals {
  samples: number;
  /** The size before compression. */
  bytes: number;
  missing: readonly string[];
  warnings: readonly string[];
}

/** Adds `export`: stored samples as JSON lines, CSV or OpenMetrics. */
export function addExport(program: Command, choose: Choose): void {
  program
    .command("export")
    .summary("write samples as JSON lines, CSV or OpenMetrics")
    .description(
      "Writes the stored samples of the selected series to standard output or a file. The file appears when it is complete. " +
        "Exits 1 when some samples cannot be read.",
    )
    .argument("[selector...]", 'series like these: name{label="value"} (default: all)')
    .option(
      "-f, --file <file>",
      "where to write; a name that ends in .gz is compressed (default: standard output)",
    )
    .addOption(
      new Option(
        "--format <format>",
        "default: by the file's name (.csv, .om, .prom, .txt), else jsonl",
      ).choices(Object.keys(formats)),
    )
    .option("--start <time>", `the first timestamp: ${instantHelp} (default: the oldest sample)`)
    .option("--end <time>", "the last timestamp (default: the newest sample)")
    .option("--force", "replace an existing file")
    .option("--allow-partial", "keep what can be read when some samples cannot; still exits 1")
    .addHelpText(
      "after",
      examples(
        "monctl export --file all.jsonl.gz",
        `monctl export 'node_load1{instance="web-1"}' --start 7d --file load.csv`,
        "monctl export --start yesterday --end today --format openmetrics > day.om",
        "monctl export --file all.jsonl --force --json | jq .samples",
      ),
    )
    .action((selectors: string[], options: ExportOptions) =>
      choose([...commonFormats, "csv"], (context) => runExport(context, selectors, options)),
    );
}

async function runExport(context: Context, selectors: string[], options: ExportOptions): Promise<number> {
  const { output, settings } = context;
  const file = options.file === "-" ? undefined : options.file;
  const format = options.format ?? (settings.format === "csv" ? "csv" : formatOfFile(file ?? ""));
  assertNoFileNames(selectors);
  const totals: Totals = { samples: 0, bytes: 0, missing: [], warnings: [] };
  const chunks = fetchChunks(context, { ...options, selectors, file, format }, totals);
  try {
    if (file === undefined) for await (const chunk of chunks) await output.write(chunk);
    else await writeFile(file, chunks, options.force ?? false);
  } finally {
    output.endProgress();
  }
  for (const reason of totals.missing) output.note(`the export is incomplete: ${printable(reason)}`);
  for (const warning of totals.warnings) output.note(printable(warning));
  if (totals.samples === 0 && totals.warnings.length === 0) {
    output.note("no sample matches");
    for (const note of await metricSuggestions(context, selectedMetrics(selectors))) output.note(note);
  }
  if (file !== undefined) await showOnce(context, async () => exportView(file, format, totals));
  return totals.missing.length === 0 ? 0 : 1;
}

function formatOfFile(file: string): FormatName {
  if (/\.csv(?:\.gz)?$/i.test(file)) return "csv";
  return /\.(?:om|openmetrics|prom|txt)(?:\.gz)?$/i.test(file) ? "openmetrics" : "jsonl";
}

/** Catches `monctl export all.csv`, an easy mistake for which the PromQL parser's error would not help. */
function assertNoFileNames(selectors: readonly string[]): void {
  const name = selectors.find((text) =>
    /^[^{"]*\.(?:jsonl?|ndjson|csv|om|openmetrics|prom|txt|gz)$/i.test(text),
  );
  if (name !== undefined)
    throw new MonctlError("MONCTL_USAGE", `expected a selector, got "${name}"`, {
      hint: `name a file with --file ${name}`,
    });
}

async function writeFile(file: string, chunks: AsyncIterable<Uint8Array>, force: boolean): Promise<void> {
  const existing = await stat(file).catch(() => undefined);
  // The output is renamed into place, which would replace a device or a pipe.
  if (existing?.isFile() === false)
    throw new MonctlError("MONCTL_USAGE", `${file} is not a regular file`, {
      hint: "name a file, or leave out --file to write to standard output",
    });
  if (!force) await assertAbsent(file);
  await writeWhole(file, /\.gz$/i.test(file) ? gzipped(chunks) : chunks, async (written) => {
    for await (const _ of written);
  });
}

async function* gzipped(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* Readable.from(chunks, { objectMode: false }).compose(createGzip({ chunkSize: 131_072 }));
}

async function* fetchChunks(
  context: Context,
  {
    selectors,
    file,
    format,
    start,
    end,
    allowPartial,
  }: ExportOptions & { selectors: string[]; format: FormatName },
  totals: Totals,
): AsyncGenerator<Uint8Array> {
  const { output, settings, stop } = context;
  const request = {
    selectors,
    startMs: 0n,
    ...resolveBounds({ start, end }, context.now(), (note) => output.note(note)),
    format: formats[format],
    allowPartial: allowPartial ?? false,
  };
  const broker = await context.broker();
  const messages = eachMessageWithin(settings.timeoutMs, (silence) =>
    broker.export.export(request, { signal: AbortSignal.any([silence, stop]) }),
  );
  let isComplete = false;
  for await (const { chunk, samples, progress, summary } of messages) {
    totals.samples = Number(samples);
    totals.bytes += chunk.length;
    totals.missing = summary?.missing ?? [];
    totals.warnings = summary?.warnings ?? [];
    isComplete = summary !== undefined;
    if (chunk.length > 0) yield chunk;
    // Show no progress while samples are printed to the terminal, because the two would be mixed.
    if (file !== undefined || !context.terminal)
      output.progress(`exported ${Math.floor(100 * progress)}%: ${totalsText(totals)}`, context.now());
  }
  if (!isComplete)
    throw new MonctlError("MONCTL_FAILURE", "the export is incomplete: the broker ended it early");
}

function totalsText({ samples, bytes }: Totals): string {
  return `${counted(samples, "sample")}, ${formatBytes(bytes)}`;
}

function exportView(file: string, format: FormatName, totals: Totals): View {
  const document = { file, format, ...totals };
  return {
    document,
    rows: [document],
    ids: [printable(file)],
    notes: [],
    table: () => `Wrote ${printable(file)}: ${totalsText(totals)} as ${format}.\n`,
  };
}
