import { confirmed } from "../confirm.ts";
import { type Context, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import type { Selector } from "../selector.ts";
import { printable } from "../text.ts";
import { type Checkpoint, CheckpointFile } from "./checkpoint.ts";
import { compareCounts } from "./compare-counts.ts";
import {
  type AcceptedRange,
  filteredLine,
  isComplete,
  resultView,
  surveyView,
  surveyWarnings,
} from "./import-view.ts";
import { Progress } from "./progress.ts";
import { type LabelChanges, outside, type TimeRange, withLabels } from "./series-filters.ts";
import type { ImportSource, TakeStep } from "./source.ts";
import { addTotals, counting, emptyTotals, type Totals } from "./totals.ts";
import { upload } from "./upload.ts";

/** An import as the command line describes it. */
export interface ImportJob {
  /** Identifies the source and its options for the checkpoint; undefined if the source cannot be reread, so it cannot resume. */
  readonly identity: unknown;
  /** Opens the source. @param resumed - the range of the run that is resumed */
  open(resumed: TimeRange | undefined): Promise<{ readonly source: ImportSource; readonly range: TimeRange }>;
  readonly labels: LabelChanges;
  readonly dryRun: boolean;
  readonly restart: boolean;
}

/** Checks a source against the retention, imports it, and compares the counts. @returns the exit code: 0 only if all is stored */
export async function runImport(context: Context, job: ImportJob): Promise<number> {
  const { output, now } = context;
  const beganMs = now();
  const accepted = await acceptedRange(context);
  const file = new CheckpointFile(
    context,
    job.identity && [context.settings.brokerUrl, job.labels.added, job.identity, ...job.labels.dropped],
  );
  const resumed = job.restart || job.dryRun ? undefined : await file.load();
  const { source, range } = await job.open(resumed?.range);

  if (resumed === undefined) {
    const check: TakeStep = (series, totals) => {
      const all = counting(withLabels(series, job.labels), totals);
      // A real import validates every sample as it stores it, so it only asks in advance about those outside the accepted range.
      return upload(context, job.dryRun ? all : outside(all, accepted), { dryRun: true, totals });
    };
    const survey = await source.survey(accepted, job.dryRun, check).finally(() => output.endProgress());
    const warnings = surveyWarnings(survey, accepted, now());
    if (job.dryRun) {
      if (survey.totals.read === 0) warnings.push(noSamples(source, survey.totals).message);
      await showOnce(context, async () => surveyView(source.name, survey, warnings));
      return warnings.length === 0 ? 0 : 1;
    }
    for (const warning of warnings.slice(0, -1)) output.note(warning);
    if (warnings.length > 0 && !(await confirmed(context, warnings.at(-1)!, "Import the other samples?")))
      return 1;
  } else output.note(`resuming at ${Math.floor(100 * resumed.fraction)}%; --restart begins again`);

  try {
    const start = resumed ?? { range, position: source.start, fraction: 0, totals: emptyTotals() };
    const totals = await copy(context, source, job.labels, start, file);
    const comparison =
      source.selector && (await compareCounts(context, storedSelector(source.selector, job.labels), totals));
    if (source.selector !== undefined && comparison === undefined)
      output.note(
        "the sample counts were not compared, because this token may not query; an admin's token may do both",
      );
    await file.remove();
    if (totals.read === 0) throw noSamples(source, totals);
    const result = { source: source.name, totals, comparison, durationMs: now() - beganMs };
    await showOnce(context, async () => resultView(result, accepted, now()));
    return isComplete(result) ? 0 : 1;
  } catch (error) {
    if (file.isPresent) output.note("the import is not finished; the same command resumes it");
    throw error;
  }
}

async function acceptedRange(context: Context): Promise<AcceptedRange> {
  const { imports, call } = await context.broker();
  const { oldestMs, newestMs, hasRetentionRules } = await imports.getImportRange({}, call);
  return { startMs: Number(oldestMs), endMs: Number(newestMs), hasRetentionRules };
}

/** Imports the source, starting at a checkpoint. @returns the totals, including those of the checkpoint */
async function copy(
  context: Context,
  source: ImportSource,
  labels: LabelChanges,
  start: Checkpoint,
  file: CheckpointFile,
): Promise<Totals> {
  const { totals, range } = start;
  using progress = new Progress(context, totals.read, start.fraction);
  const store: TakeStep = (series, ofStep) =>
    upload(context, counting(withLabels(series, labels), ofStep), {
      dryRun: false,
      totals: ofStep,
      answered: () => {
        const samples = ofStep.stored + ofStep.duplicate;
        progress.show(totals.stored + totals.duplicate + samples, source.fractionAfter(samples));
      },
    });
  for await (const step of source.steps(start.position, store)) {
    addTotals(totals, step.totals);
    progress.show(totals.stored + totals.duplicate, step.fraction);
    // Stop saving checkpoints after a rejection, so that a later run retries those samples once the cause is fixed.
    if (totals.rejected.size === 0) await file.save({ ...step, totals, range });
  }
  return totals;
}

/** Returns the selector that matches the series after their labels have been changed. */
function storedSelector({ name, matchers }: Selector, { added, dropped }: LabelChanges): Selector {
  const kept = matchers.filter(({ label }) => [...added, ...dropped].every(([changed]) => changed !== label));
  return {
    name,
    matchers: [...kept, ...added.map(([label, value]) => ({ label, operator: "=" as const, value }))],
  };
}

function noSamples({ name, selector }: ImportSource, { filtered }: Totals): MonctlError {
  const cause = filtered === 0 ? "" : `: ${filteredLine(filtered)}`;
  return new MonctlError("MONCTL_NOT_FOUND", `found no samples in ${printable(name)}${cause}`, {
    ...(selector !== undefined && { hint: "check --match, --start and --end" }),
  });
}
