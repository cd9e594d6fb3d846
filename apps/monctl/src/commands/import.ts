import { isInvalidDocument } from "@mon/base/internal";
import type { LabelPair } from "@mon/prometheus/formats";
import { type Command, Option } from "commander";
import { type Choose, type Context, commonFormats } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, gather, instantHelp } from "../help.ts";
import { dateOrders } from "../import/csv/timestamps.ts";
import { type FileOptions, FileSource, fileFormats } from "../import/file-source.ts";
import { type InputFile, openInput, TemporaryCopies } from "../import/input-file.ts";
import { type ImportJob, runImport } from "../import/run-import.ts";
import type { LabelChanges, TimeRange } from "../import/series-filters.ts";
import { findStartMs, ServerSource } from "../import/server-source.ts";
import { type AccessOptions, sourceAccess } from "../import/source-access.ts";
import { shownUrl } from "../import/source-client.ts";
import { connectSource } from "../import/source-protocols.ts";
import { parseInterval } from "../instant.ts";
import { parseSelector } from "../selector.ts";

interface ImportOptions extends FileOptions, Partial<AccessOptions> {
  match?: string;
  start?: string;
  end?: string;
  label?: string[];
  dropLabel?: string[];
  dropExternalLabels?: string;
  dryRun?: boolean;
  restart?: boolean;
}

/** The parts of an import job that depend on whether the source is a server or files. */
type SourceJob = Pick<ImportJob, "identity" | "open">;

const allSeries = '{__name__=~".+"}';

/** Adds `import`: copies history from a server or from files. Exits 1 when any sample is rejected or missing. */
export function addImport(program: Command, choose: Choose): void {
  const ofFiles = (flags: string, description: string): Option =>
    new Option(flags, description).conflicts("from");
  program
    .command("import")
    .summary("copy history from Prometheus, VictoriaMetrics or files")
    .description(
      "Copies history from a server that has Prometheus's remote read or VictoriaMetrics's export, or from files of JSON lines, " +
        "Prometheus or OpenMetrics text, or CSV, which may be gzipped. It first says what is older than the retention, and exits " +
        "with 1 if a sample is rejected or missing. After an interruption the same command resumes. Importing twice changes nothing.",
    )
    .argument("[files...]", "files to read; - for standard input")
    .option("--start <when>", `the first time to import: ${instantHelp} (default: the oldest sample)`)
    .option("--end <when>", "the last time to import (default: now for a server)")
    .option("--label <name=value>", "a label that every series gets; may be repeated", gather)
    .option(
      "--drop-label <name[=value]>",
      "a label to remove, or only this value of it; may be repeated",
      gather,
    )
    .option("--drop-external-labels <file>", "remove the external_labels of this prometheus.yml")
    .option("--dry-run", "validate and count the samples, but store nothing")
    .option("--restart", "begin again instead of resuming")
    .optionsGroup("Options for a server:")
    .option("--from <url>", "the root of its API, or its endpoint for remote read or export")
    .option("--match <selector>", "the series to import (default: all)")
    .option("--from-token-file <file>", "file with a bearer token for it (env: MON_FROM_TOKEN has the token)")
    .option("--from-user <name>", "the user for basic authentication")
    .option(
      "--from-password-file <file>",
      "file with that user's password (env: MON_FROM_PASSWORD has the password)",
    )
    .option(
      "--from-header <header>",
      'a header for it, such as "X-Scope-OrgID: team-1"; may be repeated',
      gather,
    )
    .option("--from-ca <file>", "PEM file of the CA that signed its certificate")
    .optionsGroup("Options for files:")
    .addOption(ofFiles("--format <format>", "their format, if it is not recognised").choices(fileFormats))
    .addOption(
      ofFiles(
        "--encoding <name>",
        "their encoding, such as utf-16le, gbk or windows-1252, unless it is UTF-8",
      ),
    )
    .addOption(ofFiles("--metric <name>", "CSV: the metric's name, if the file does not have it"))
    .addOption(ofFiles("--time-column <title>", "CSV: the column with the timestamps"))
    .addOption(
      ofFiles(
        "--label-column <title>",
        "CSV: a column of numbers that is a label; may be repeated",
      ).argParser(gather),
    )
    .addOption(
      ofFiles("--ignore-column <title>", "CSV: a column to leave out; may be repeated").argParser(gather),
    )
    .addOption(
      ofFiles("--decimal <mark>", "CSV: the decimal mark, if the file is ambiguous").choices([
        "point",
        "comma",
      ]),
    )
    .addOption(
      ofFiles(
        "--date-order <order>",
        "CSV: the order of day, month and year, if the file is ambiguous",
      ).choices(dateOrders),
    )
    .addOption(
      ofFiles(
        "--timezone <zone>",
        "CSV: the zone of times without one: UTC, +02:00, Europe/Berlin (default: local)",
      ),
    )
    .addHelpText(
      "after",
      examples(
        "monctl import --from http://prometheus:9090 --dry-run",
        "monctl import --from http://prometheus:9090 --drop-external-labels prometheus.yml",
        `monctl import --from http://victoria:8428 --match '{job="node"}' --start 30d`,
        "monctl import history.jsonl.gz",
        "monctl import meter.csv --label instance=basement --timezone Europe/Berlin",
        "monctl import readings.csv --metric temperature --ignore-column id",
      ),
    )
    .action((names: string[], options: ImportOptions) =>
      choose(commonFormats, async (context) => {
        await using copies = new TemporaryCopies();
        const { from, dryRun = false, restart = false } = options;
        assertOneSource(names, options);
        const labels = {
          added: (options.label ?? []).map(parseLabel),
          dropped: await droppedLabels(context, options),
        };
        const job = await (from === undefined
          ? fileJob(context, names, options, copies)
          : serverJob(context, { ...options, from }));
        return await runImport(context, { ...job, labels, dryRun, restart });
      }),
    );
}

function assertOneSource(names: readonly string[], options: ImportOptions): void {
  if (options.from === undefined && names.length === 0)
    throw new MonctlError("MONCTL_USAGE", "missing source: name files, or a server with --from", {
      hint: "see: monctl import --help",
    });
  if (options.from !== undefined && names.length > 0)
    throw new MonctlError("MONCTL_USAGE", "files cannot be combined with --from");
  const ofServer = Object.keys(options).find((key) => key === "match" || key.startsWith("from"));
  if (options.from === undefined && ofServer !== undefined)
    throw new MonctlError(
      "MONCTL_USAGE",
      `--${ofServer.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)} needs --from`,
    );
}

async function fileJob(
  context: Context,
  names: readonly string[],
  options: ImportOptions,
  copies: TemporaryCopies,
): Promise<SourceJob> {
  const given = rangeOf(context, options, Number.MAX_SAFE_INTEGER);
  assertEncoding(options.encoding);
  const files: InputFile[] = [];
  for (const name of names) files.push(await openInput(context, name, copies));
  return {
    identity: files.some(({ version }) => version === undefined)
      ? undefined
      : [files, { ...options, restart: undefined }],
    open: async (range = given) => ({ source: await FileSource.open(context, files, options, range), range }),
  };
}

async function serverJob(context: Context, options: ImportOptions & AccessOptions): Promise<SourceJob> {
  const given = rangeOf(context, options, context.now());
  const parsed = parseSelector(options.match ?? allSeries);
  const selector = parsed.name === "" && parsed.matchers.length === 0 ? parseSelector(allSeries) : parsed;
  const access = await sourceAccess(options, context.env);
  return {
    identity: [access.url.href, selector, options.fromUser, options.fromHeader, options.start, options.end],
    async open(resumed) {
      const read = await connectSource({ access, selector, signal: context.stop }, context.now());
      const range = resumed ?? { ...given, startMs: await findStartMs({ context, read }, given) };
      return {
        source: new ServerSource({ context, read, selector, range, name: shownUrl(access.url) }),
        range,
      };
    },
  };
}

function rangeOf({ now, output }: Context, { start, end }: ImportOptions, defaultEndMs: number): TimeRange {
  const given = parseInterval({ start, end }, now(), (note) => output.note(note));
  const { startMs = Number.MIN_SAFE_INTEGER, endMs = defaultEndMs } = given;
  if (startMs <= endMs) return { startMs, endMs };
  throw new MonctlError(
    "MONCTL_USAGE",
    `expected --start to be before --end, got "${start}" and "${end ?? "now"}"`,
  );
}

function parseLabel(text: string): LabelPair {
  const split = text.indexOf("=");
  if (split > 0 && !text.startsWith("__name__=")) return [text.slice(0, split), text.slice(split + 1)];
  throw new MonctlError(
    "MONCTL_USAGE",
    `expected --label name=value with another name than __name__, got "${text}"`,
  );
}

async function droppedLabels(
  { env, output }: Context,
  options: ImportOptions,
): Promise<LabelChanges["dropped"]> {
  const named = (options.dropLabel ?? []).map((text) => {
    const [name = "", ...value] = text.split("=");
    if (name !== "" && name !== "__name__")
      return value.length === 0 ? ([name] as const) : ([name, value.join("=")] as const);
    throw new MonctlError(
      "MONCTL_USAGE",
      `expected --drop-label with another name than __name__, got "${text}"`,
    );
  });
  if (options.dropExternalLabels === undefined) return named;
  const { loadPrometheusConfig } = await import("@mon/prometheus-config");
  try {
    const { externalLabels, findings } = loadPrometheusConfig(options.dropExternalLabels, { env });
    for (const { field, message } of findings)
      if (field.startsWith("global.external_labels."))
        output.note(`${field}: ${message}; set it, or use --drop-label`);
    return [...named, ...externalLabels];
  } catch (cause) {
    if (!isInvalidDocument(cause)) throw cause;
    throw new MonctlError("MONCTL_USAGE", `--drop-external-labels: ${cause.message}`, { cause });
  }
}

function assertEncoding(encoding: string | undefined): void {
  try {
    new TextDecoder(encoding);
  } catch (cause) {
    throw new MonctlError(
      "MONCTL_USAGE",
      `expected --encoding to be one such as windows-1252 or gbk, got "${encoding}"`,
      { cause },
    );
  }
}
