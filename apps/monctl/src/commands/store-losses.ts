import type { LossRecord } from "@mon/proto";
import type { Command } from "commander";
import { confirmed } from "../confirm.ts";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { groupLine, groupLosses, lossDocument, lossLine, lossRemedy } from "../loss-view.ts";
import { printable } from "../text.ts";
import type { View } from "../view.ts";

interface AcceptFlags {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

/** Adds `store losses` and `store accept-loss`. */
export function addLosses(store: Command, choose: Choose): void {
  store
    .command("losses")
    .summary("list the samples that are lost")
    .description(
      "Lists the open losses of all brokers, with their hosts, their time range and the ways to end them.",
    )
    .addHelpText(
      "after",
      examples("monctl store losses", "monctl store losses --json | jq '.losses[].reason'"),
    )
    .action(() => choose(commonFormats, list));
  store
    .command("accept-loss")
    .summary("give up lost samples, and end the warnings about them")
    .description(
      "Ends losses on all brokers although their samples stay missing. Queries, exports and backups count as complete again, and " +
        "damaged files are replaced by their readable part. This cannot be undone. On a terminal it asks first.",
    )
    .argument(
      "[id...]",
      "the losses, as store losses lists them; by default all, which needs --yes in a script",
    )
    .option("--dry-run", "say what would be accepted, and change nothing")
    .option("--yes", "do not ask")
    .addHelpText(
      "after",
      examples(
        "monctl store accept-loss --dry-run",
        "monctl store accept-loss 3fa85f645717",
        "monctl store accept-loss --yes",
      ),
    )
    .action((ids: string[], flags: AcceptFlags) =>
      choose(commonFormats, (context) => accept(context, ids, flags)),
    );
}

function list(context: Context): Promise<number> {
  return showOnce(context, async () => {
    const { admin, call } = await context.broker();
    const { losses } = await admin.getLosses({}, call);
    const lines = groupLosses(losses).flatMap((group) => [
      groupLine(group),
      `  hosts: ${printable(group[0].hostIds.join(", ")) || "any"}`,
      `  to end it: ${lossRemedy(group)}`,
    ]);
    return { ...listView(losses, lines), document: { losses: losses.map(lossDocument) }, notes: [] };
  });
}

async function accept(
  context: Context,
  ids: readonly string[],
  { dryRun = false, yes = false }: AcceptFlags,
): Promise<number> {
  const broker = await context.broker();
  const { losses } = await broker.admin.getLosses({}, broker.call);
  const unknown = ids.find((id) => !losses.some((loss) => loss.id === id));
  if (unknown !== undefined)
    throw new MonctlError(
      "MONCTL_NOT_FOUND",
      `there is no open loss ${unknown}: monctl store losses lists them`,
    );
  const chosen = losses.filter(({ id }) => ids.length === 0 || ids.includes(id));
  if (dryRun || chosen.length === 0)
    return await showOnce(context, async () => acceptedView(chosen, [], dryRun));
  if (!yes && !context.isInteractive && ids.length === 0)
    throw new MonctlError("MONCTL_USAGE", "name the losses to accept, or accept all of them with --yes");
  if (
    !yes &&
    context.isInteractive &&
    !(await confirmed(context, chosen.map(lossLine).join("; "), "give up these samples?"))
  )
    throw new MonctlError("MONCTL_CONFLICT", "no loss was accepted");
  const { accepted, absentBrokerIds } = await broker.admin.acceptLoss(
    { ids: chosen.map(({ id }) => id) },
    broker.call,
  );
  return await showOnce(context, async () => acceptedView(accepted, absentBrokerIds, false));
}

function acceptedView(
  losses: readonly LossRecord[],
  absentBrokerIds: readonly string[],
  dryRun: boolean,
): View {
  const lines = losses.map((loss) => `${dryRun ? "would accept" : "accepted"} ${lossLine(loss)}`);
  return {
    ...listView(losses, lines),
    document: { dryRun, accepted: losses.map(lossDocument), absentBrokerIds },
    notes: absentBrokerIds.map((id) => printable(`${id} does not respond, and is told when it is back`)),
  };
}

function listView(
  losses: readonly LossRecord[],
  lines: readonly string[],
): Pick<View, "rows" | "ids" | "table"> {
  return {
    rows: losses.map(lossDocument),
    ids: losses.map(({ id }) => printable(id)),
    table: () => `${lines.join("\n") || "no loss is recorded"}\n`,
  };
}
