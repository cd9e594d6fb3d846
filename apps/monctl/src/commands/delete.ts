import type { Command } from "commander";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { type DeleteFlags, deleteSamples, deleteView } from "../deletion.ts";
import { examples, instantHelp } from "../help.ts";
import { selectedMetrics, withSuggestions } from "../metric-suggestions.ts";
import { resolveBounds } from "../range.ts";
import type { View } from "../view.ts";

interface DeleteOptions extends DeleteFlags {
  readonly start?: string;
  readonly end?: string;
}

/** Adds `delete`: removes the samples of some series. */
export function addDelete(program: Command, choose: Choose): void {
  program
    .command("delete")
    .summary("delete the samples of some series")
    .description(
      "Shows the series and samples that match, asks, and deletes them on all brokers. This cannot be undone. Samples that are " +
        "written afterwards are kept, so a wrong value can be corrected. Without a terminal it needs --yes.",
    )
    .argument("<selector...>", 'series like these: name{label="value"}')
    .option("--start <time>", `the first timestamp: ${instantHelp} (default: the oldest sample)`)
    .option("--end <time>", "the last timestamp (default: the newest sample)")
    .option("--dry-run", "show what matches, and delete nothing")
    .option("--yes", "do not ask")
    .addHelpText(
      "after",
      examples(
        "monctl delete debug_requests_total --dry-run",
        `monctl delete 'queue_length{instance="web-1"}' --start "2026-11-23 17:00" --end "2026-11-23 17:30"`,
        `monctl delete '{job="loadtest"}' --yes --json | jq .samples`,
      ),
    )
    .action((selectors: string[], options: DeleteOptions) =>
      choose(commonFormats, (context) => showOnce(context, () => runDelete(context, selectors, options))),
    );
}

async function runDelete(context: Context, selectors: string[], options: DeleteOptions): Promise<View> {
  const bounds = resolveBounds(options, context.now(), (note) => context.output.note(note));
  const outcome = await deleteSamples(context, { selectors, ...bounds }, options);
  return await withSuggestions(context, selectedMetrics(selectors), deleteView(outcome));
}
