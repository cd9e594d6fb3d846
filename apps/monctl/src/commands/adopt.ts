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

/** The broker commits most items one by one. */
const manyItems = 500;
/** How many existing items of each kind are named. The JSON output has all. */
const existingMax = 10;

/** Adds `adopt`. */
export function addAdopt(program: Command, choose: Choose): void {
  program
    .command("adopt")
    .summary("add a broker's earlier rules, silences and boards")
    .description(
      "Adds the rules, silences and boards that a broker had before it joined its cluster, and those of a repaired state file. " +
        "Existing items stay as they are. The files are then renamed to *.adopted. On a terminal it lists the items and asks first.",
    )
    .option("--without <kind...>", "leave out rules, silences, acknowledgements, boards, hosts or elections")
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
    if (!yes && !(await confirmed(context, linesOf(response, true).join("\n"), "adopt these?")))
      throw new MonctlError("MONCTL_CONFLICT", "nothing was adopted");
    const count = response.items.flatMap(({ added }) => added).length;
    if (count >= manyItems) context.output.note(`adding ${count} items, which may take a few minutes`);
    response = await admin.adoptState({ without }, stateCall(context));
  }
  const code = await showOnce(context, async () => adoptedView(response, dryRun));
  if (response.problems.length === 0) return code;
  throw new MonctlError("MONCTL_CONFLICT", `${printable(response.problems.join("; "))}; repair or delete it`);
}

function adoptedView(response: AdoptStateResponse, dryRun: boolean): View {
  const items = response.items.map(({ $typeName: _, $unknown: __, ...fields }) => fields);
  return {
    document: { dryRun, items },
    rows: items,
    ids: items.flatMap(({ added }) => added.map((item) => printable(item))),
    table: () => `${linesOf(response, dryRun).join("\n") || "no readable file has anything to adopt"}\n`,
    notes: [],
  };
}

function linesOf({ items }: AdoptStateResponse, dryRun: boolean): string[] {
  return items
    .flatMap(({ path, kind, added, leftOut, existing }) => [
      `${kind} in ${path}: ${added.length} new, ${leftOut.length} left out, ${existing.length} existing`,
      ...added.map((item) => `  ${dryRun ? "would add" : "added"}: ${item}`),
      ...leftOut.map((item) => `  left out: ${item}`),
      ...existing.slice(0, existingMax).map((item) => `  exists, and is not replaced: ${item}`),
      ...(existing.length > existingMax ? ["  --json lists the other existing ones"] : []),
    ])
    .map((line) => printable(line));
}
