import { type Command, Option } from "commander";
import { type ChangeGrouping, changeGroupings, changesView } from "../changes-view.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, instantHelp } from "../help.ts";
import { parseInterval } from "../instant.ts";
import { selectedMetrics, withSuggestions } from "../metric-suggestions.ts";
import { formatInstant, parseDuration } from "../time.ts";
import type { View } from "../view.ts";

interface ChangesOptions {
  readonly start?: string;
  readonly end?: string;
  readonly baseline?: string;
  readonly by: ChangeGrouping;
  readonly limit: string;
  readonly series: string;
}

const windowMsDefault = 3_600_000;
const limitMax = 100;
const seriesMax = 20;
/** A comparison may take longer than other calls. The broker ends it after `query.timeoutMs`. */
const timeoutMsMin = 120_000;

/** Adds `changes`: which series behaved differently in a window of time. */
export function addChanges(program: Command, choose: Choose): void {
  program
    .command("changes")
    .summary("what changed in a window of time")
    .description(
      "Ranks the hosts or metrics whose series behaved most differently in a window than in the period before it, the baseline. " +
        "Counters are compared by their rates, and gauges by their values. TREND shows the baseline, a bar, and the window. " +
        "ONSET is about when the change began, counted from the start of the window.",
    )
    .argument("[selector]", 'only series like these: name{label="value"}')
    .option("--start <time>", `the start of the window: ${instantHelp} (default: 1h before --end)`)
    .option("--end <time>", "the end of the window (default: now)")
    .option("--baseline <duration>", "the length of the baseline (default: that of the window, at least 1h)")
    .addOption(new Option("--by <what>", "what to rank").choices(changeGroupings).default("host"))
    .option("--limit <n>", "number of hosts or metrics to list", "10")
    .option("--series <n>", "number of series to list for each", "3")
    .addHelpText(
      "after",
      examples(
        "monctl changes --start 03:00 --end 04:00",
        "monctl changes --start now-15m --by metric",
        `monctl changes '{region="eu"}' --start "yesterday 22:00" --end 23:30 --baseline 6h`,
        "monctl changes --start now-1h --json | jq -r '.hosts[].name'",
      ),
    )
    .action((selector: string | undefined, options: ChangesOptions) =>
      choose(commonFormats, (context) => showOnce(context, () => fetchChanges(context, selector, options))),
    );
}

async function fetchChanges(
  context: Context,
  selector: string | undefined,
  options: ChangesOptions,
): Promise<View> {
  const request = {
    selector: selector ?? "",
    ...windowOf(context, options),
    baselineMs: BigInt(options.baseline === undefined ? 0 : parseDuration(options.baseline, "--baseline")),
    limit: parseCount(options.limit, "--limit", limitMax),
    seriesLimit: parseCount(options.series, "--series", seriesMax),
  };
  const broker = await context.broker();
  const timeoutMs = Math.max(context.settings.timeoutMs, timeoutMsMin);
  const response = await broker.changes.findChanges(request, { ...broker.call, timeoutMs });
  const view = changesView(response, options.by);
  return response.seriesExamined > 0
    ? view
    : await withSuggestions(context, selectedMetrics([selector]), view);
}

function windowOf({ now, output }: Context, options: ChangesOptions): { startMs: bigint; endMs: bigint } {
  const nowMs = now();
  const { endMs = nowMs, startMs = endMs - windowMsDefault } = parseInterval(options, nowMs, (note) =>
    output.note(note),
  );
  if (startMs > 0 && startMs < Math.min(endMs, nowMs))
    return { startMs: BigInt(startMs), endMs: BigInt(endMs) };
  throw new MonctlError(
    "MONCTL_USAGE",
    `expected --start to be in the past and before --end, got ${formatInstant(startMs)} and ${formatInstant(endMs)}`,
  );
}

function parseCount(text: string, field: string, max: number): number {
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max) return Number(text);
  throw new MonctlError("MONCTL_USAGE", `expected ${field} from 1 to ${max}, got "${text}"`);
}
