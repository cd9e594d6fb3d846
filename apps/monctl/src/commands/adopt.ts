import type { AdoptStateResponse } from "@mon/proto";
import type { Command } from "commander";
import { confirmed } from "../confirm.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { stateCall } from "../state-restore.ts";
import { printable } from "../text.ts";
import type { View } from "../view.ts";

interface AdoptFlags {
  readonly without?: readonly string[];
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

/** Adds `adopt`. */
export function addAdopt(program: Command, choose: Choose): void {
  program
    .command("adopt")
    .summary("add a broker's earlier rules, silences and boards")
    .description(
      "Adds the rules, silences and boards that a broker had before it joined its cluster, and those of a repaired state file. " +
        "Existing items stay as they are. The files are then renamed to *.adopted. On a terminal it lists the items and asks first.",
    )
    .option("--without <kind...>", "leave out rules, silences, acknowledgements or boards")
    .option("--dry-run", "list the items, and change nothing")
    .option("--yes", "do not ask; a script needs this")
    .addHelpText(
      "after",
      examples("monctl adopt --broker mon-4:7400 --dry-run", "monctl adopt --without silences --yes"),
    )
    .action((flags: AdoptFlags) => choose(commonFormats, (context) => adopt(context, flags)));
}

async function adopt(context: Context, flags: AdoptFlags): Promise<number> {
  const { admin } = await context.broker();
  const without = flags.without?.flatMap((kinds) => kinds.split(",")) ?? [];
  const { dryRun = false, yes = false } = flags;
  let response = await admin.adoptState({ without, dryRun: true }, stateCall(context));
  if (!dryRun && response.items.length > 0) {
    if (!yes && !context.isInteractive)
      throw new MonctlError("MONCTL_USAGE", "list the items with --dry-run, and adopt them with --yes");
    if (!yes && !(await confirmed(context, linesOf(response, without, true).join("\n"), "adopt these?")))
      throw new MonctlError("MONCTL_CONFLICT", "nothing was adopted");
    response = await admin.adoptState({ without }, stateCall(context));
  }
  const code = await showOnce(context, async () => adoptedView(response, without, dryRun));
  if (response.problems.length === 0) return code;
  throw new MonctlError("MONCTL_CONFLICT", `${printable(response.problems.join("; "))}; repair or delete it`);
}

function adoptedView(response: AdoptStateResponse, without: readonly string[], dryRun: boolean): View {
  const items = response.items.map(({ path, kind, added, skipped }) => ({ path, kind, added, skipped }));
  return {
    document: { dryRun, items },
    rows: items,
    ids: items.flatMap(({ added }) => added.map((item) => printable(item))),
    table: () => `${linesOf(response, without, dryRun).join("\n") || "this broker has nothing to adopt"}\n`,
    notes: [],
  };
}

function linesOf({ items }: AdoptStateResponse, without: readonly string[], dryRun: boolean): string[] {
  return items
    .flatMap(({ path, kind, added, skipped }) => [
      `${kind} in ${path}`,
      ...added.map((item) => `  ${dryRun ? "would add" : "added"}: ${item}`),
      ...skipped.map(
        (item) => `  ${without.includes(kind) ? "left out" : "exists, and is not replaced"}: ${item}`,
      ),
    ])
    .map((line) => printable(line));
}
