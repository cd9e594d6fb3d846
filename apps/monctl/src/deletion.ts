import type { DeletePreview, DeleteSeriesResponse } from "@mon/proto";
import { eachMessageWithin } from "./broker.ts";
import { confirmed } from "./confirm.ts";
import type { Context } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { jsonInteger } from "./json.ts";
import { formatSeries } from "./selector.ts";
import { formatTable } from "./table.ts";
import { printable } from "./text.ts";
import { formatInstant } from "./time.ts";
import { counted } from "./units.ts";
import type { View } from "./view.ts";

/** The options of every command that deletes samples. */
export interface DeleteFlags {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

/** Which samples to delete. */
export interface DeleteTarget {
  readonly selectors?: string[];
  readonly hosts?: string[];
  readonly startMs?: bigint;
  readonly endMs?: bigint;
}

/** The result of a delete or its dry run. */
export interface DeleteOutcome {
  readonly preview: DeletePreview;
  readonly dryRun: boolean;
  /** The brokers that have yet to apply the delete; undefined if no delete was carried out. */
  readonly pendingBrokerIds: readonly string[] | undefined;
}

/**
 * Previews the samples that match, asks for confirmation, and deletes them.
 *
 * @param before - runs after the confirmation and before the delete
 * @throws {MonctlError} MONCTL_CONFLICT if the user declines; MONCTL_USAGE without a terminal and without `--yes`
 */
export async function deleteSamples(
  context: Context,
  target: DeleteTarget,
  { dryRun = false, yes = false }: DeleteFlags,
  before?: (preview: DeletePreview) => Promise<void>,
): Promise<DeleteOutcome> {
  const { output, isInteractive } = context;
  const preview = await call(context, { ...target, dryRun: true }, ({ preview: found }) => found);
  for (const reason of preview.missing) output.note(`more may match: ${printable(reason)}`);
  const isEmpty = preview.series === 0n && preview.missing.length === 0 && target.hosts === undefined;
  if (dryRun || (isEmpty && !yes && isInteractive)) return { preview, dryRun, pendingBrokerIds: undefined };
  if (!yes) {
    if (!isInteractive) {
      throw new MonctlError(
        "MONCTL_USAGE",
        `nothing was deleted: ${countsText(preview)} match, and there is no terminal to ask on`,
        {
          hint: "list them with --dry-run, and delete them with --yes",
        },
      );
    }
    const table = examplesTable(preview, true);
    for (const line of table.split("\n").filter(Boolean)) output.note(line);
    if (
      !(await confirmed(context, `${countsText(preview)} match; a delete cannot be undone`, "delete them?"))
    )
      throw new MonctlError("MONCTL_CONFLICT", "nothing was deleted");
  }
  await before?.(preview);
  try {
    const { pendingBrokerIds } = await call(context, target, ({ result }) => result);
    return { preview, dryRun, pendingBrokerIds };
  } catch (error) {
    throw withUnknownOutcome(MonctlError.from(error));
  }
}

/** Replaces the advice to retry if the delete may have been applied, because a repeat would also delete what was written since. */
function withUnknownOutcome(error: MonctlError): MonctlError {
  const { code, message, details, facts, cause } = error;
  if (code !== "MONCTL_UNREACHABLE" && code !== "MONCTL_TIMEOUT" && code !== "MONCTL_NOT_LEADER")
    return error;
  // A broker says so if it has refused the delete before it began.
  if (message.includes("nothing was deleted")) return error;
  const hint = "the delete may have been applied; check with --dry-run before you repeat it";
  return new MonctlError(code, message, { hint, details, facts, cause });
}

/** Calls `DeleteSeries`, and returns a part of its last message. */
async function call<Part>(
  context: Context,
  request: DeleteTarget & { readonly dryRun?: boolean },
  partOf: (response: DeleteSeriesResponse) => Part | undefined,
): Promise<Part> {
  const { admin } = await context.broker();
  const responses = eachMessageWithin(context.settings.timeoutMs, (silence) =>
    admin.deleteSeries(request, { signal: AbortSignal.any([silence, context.stop]) }),
  );
  let part: Part | undefined;
  for await (const response of responses) part = partOf(response);
  if (part === undefined)
    throw new MonctlError("MONCTL_FAILURE", "the broker ended the delete without a result");
  return part;
}

/** Shows the outcome of a delete. The counts are those of the preview. */
export function deleteView({
  preview,
  dryRun,
  pendingBrokerIds = [],
}: DeleteOutcome): View & { readonly document: object } {
  const examples = preview.examples.map(({ labels, samples, firstMs, lastMs }) => ({
    labels,
    samples: jsonInteger(samples),
    firstMs: jsonInteger(firstMs),
    lastMs: jsonInteger(lastMs),
  }));
  const { series, samples, missing } = preview;
  const document = {
    dryRun,
    series: jsonInteger(series),
    samples: jsonInteger(samples),
    examples,
    missing,
    pendingBrokerIds,
  };
  const done = dryRun
    ? `${countsText(preview)} match; nothing was deleted`
    : `deleted ${countsText(preview)}`;
  const pending = `${pendingBrokerIds.join(", ")} will apply the delete before serving again`;
  return {
    document,
    rows: [document],
    ids: preview.examples.map(({ labels }) => printable(seriesText(labels))),
    notes: pendingBrokerIds.length === 0 ? [] : [printable(pending)],
    table: ({ headers }) =>
      series === 0n ? "no sample matches\n" : `${dryRun ? examplesTable(preview, headers) : ""}${done}\n`,
  };
}

function examplesTable({ examples, series }: DeletePreview, headers: boolean): string {
  if (examples.length === 0) return "";
  const rows = examples.map(({ labels, samples, firstMs, lastMs }) => [
    seriesText(labels),
    String(samples),
    formatInstant(Number(firstMs)),
    formatInstant(Number(lastMs)),
  ]);
  const columns = [
    { title: "SERIES" },
    { title: "SAMPLES", align: "right" as const },
    { title: "FIRST" },
    { title: "LAST" },
  ];
  const more = series - BigInt(examples.length);
  return formatTable(columns, rows, { headers }) + (more > 0n ? `and ${more} more series\n` : "");
}

function seriesText({ __name__: name = "", ...labels }: Readonly<Record<string, string>>): string {
  const sorted = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1));
  return formatSeries(
    name,
    sorted.map(([label, value]) => ({ name: label, value })),
  );
}

function countsText({ series, samples }: DeletePreview): string {
  return `${counted(samples, "sample")} of ${series} series`;
}
