import type { ApplyRetentionResponse } from "@mon/proto";
import type { Command } from "commander";
import { confirmed } from "../confirm.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { retentionDocument, retentionText } from "../retention-view.ts";
import { printable } from "../text.ts";
import type { View } from "../view.ts";

interface ApplyFlags {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

/** Adds `store apply-retention`. */
export function addApplyRetention(store: Command, choose: Choose): void {
  store
    .command("apply-retention")
    .summary("put a shorter retention in force now")
    .description(
      "Ends the grace period (store.retentionGraceMs) of a shorter retention on all brokers, and starts to delete the data " +
        "that is past it. This cannot be undone. On a terminal it says how much is deleted, and asks first.",
    )
    .option("--dry-run", "say what would be deleted, and change nothing")
    .option("--yes", "do not ask")
    .addHelpText(
      "after",
      examples(
        "monctl store apply-retention --dry-run",
        "monctl config set store.retentionMs=3d && monctl store apply-retention --yes",
      ),
    )
    .action((flags: ApplyFlags) => choose(commonFormats, (context) => apply(context, flags)));
}

async function apply(context: Context, { dryRun = false, yes = false }: ApplyFlags): Promise<number> {
  const broker = await context.broker();
  if (context.isInteractive && !dryRun && !yes) {
    const { applied } = await broker.admin.applyRetention({ dryRun: true }, broker.call);
    const warning = applied.map(retentionText).join("; ");
    if (applied.length > 0 && !(await confirmed(context, warning, "delete this data?")))
      throw new MonctlError("MONCTL_CONFLICT", "nothing was deleted");
  }
  return await showOnce(context, async () =>
    appliedView(await broker.admin.applyRetention({ dryRun }, broker.call), dryRun),
  );
}

function appliedView({ applied, absentBrokerIds }: ApplyRetentionResponse, isDry: boolean): View {
  const rows = applied.map(retentionDocument);
  const result = isDry
    ? "nothing was changed"
    : "the shorter retention is in force, and the deletion has started";
  const lines =
    applied.length === 0 ? ["no shorter retention is pending"] : [...applied.map(retentionText), result];
  const absent = `no answer from ${absentBrokerIds.join(", ")}: check monctl status when they are back`;
  return {
    document: { dryRun: isDry, applied: rows, absentBrokerIds },
    rows,
    ids: [],
    notes: absentBrokerIds.length === 0 ? [] : [printable(absent)],
    table: () => lines.map((line) => `${line}\n`).join(""),
  };
}
