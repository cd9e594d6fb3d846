import { type Context, showOnce } from "./context.ts";
import { MonctlError } from "./errors.ts";
import { formatTable } from "./table.ts";
import { printable } from "./text.ts";

/** One part of a full backup. `run` saves or restores it, and resolves with a summary. */
export interface Part {
  readonly what: string;
  readonly file: string;
  readonly run: () => Promise<string>;
}

interface PartResult extends Omit<Part, "run"> {
  /** The summary, or null if the part failed. */
  readonly result: string | null;
  readonly error: string | null;
}

/**
 * Runs the parts in order, continues after a failure, and prints the results.
 *
 * @param facts - further fields of the JSON output
 * @returns the exit code: 1 if any part failed
 */
export async function runParts(
  context: Context,
  facts: Readonly<Record<string, unknown>>,
  parts: readonly Part[],
): Promise<number> {
  const { output, stop } = context;
  const results: PartResult[] = [];
  for (const [at, { what, file, run }] of parts.entries()) {
    output.note(printable(`${what} (${at + 1} of ${parts.length})`));
    try {
      results.push({ what, file, result: await run(), error: null });
    } catch (reason) {
      stop.throwIfAborted();
      results.push({ what, file, result: null, error: MonctlError.from(reason).message });
    }
  }
  const failed = results.filter(({ error }) => error !== null).length;
  await showOnce(context, async () => ({
    document: { ...facts, failed, parts: results },
    rows: results,
    ids: results.map(({ file }) => printable(file)),
    notes: failed === 0 ? [] : [`${failed} of ${results.length} parts failed`],
    table: ({ headers, style }) =>
      formatTable(
        ["WHAT", "FILE", "RESULT"].map((title) => ({ title })),
        results.map(({ what, file, result, error }) =>
          [what, file, result ?? `failed: ${error}`].map(printable),
        ),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  }));
  return failed === 0 ? 0 : 1;
}
