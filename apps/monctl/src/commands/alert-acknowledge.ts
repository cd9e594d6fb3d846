import type { Command } from "commander";
import { type AlertMatcher, parseAlertSelector } from "../alert-matchers.ts";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { defaultAuthor } from "../default-author.ts";
import { examples } from "../help.ts";
import { alertTableView, notesOf } from "./alert-lists.ts";

const selection =
  "Select them by name, by conditions as for `alert silence`, or by fingerprint. Exits 3 when no such alert is firing.";

/** Adds `alert ack` and `alert unack`. */
export function addAcknowledge(alert: Command, choose: Choose): void {
  alert
    .command("ack <matcher...>")
    .summary("stop the repeats of firing alerts until they resolve")
    .description(
      `Acknowledges alerts that are firing now. Their notifications are no longer repeated, but their end is sent. ${selection}`,
    )
    .option("--comment <text>", "a note for others", "")
    .option(
      "--by <name>",
      "who handles the alerts (default: the name of your token or certificate, or else your user name)",
    )
    .addHelpText(
      "after",
      examples(
        "monctl alert ack HostDown instance=db-7 --comment rebooting",
        "monctl alert ack 5f0c2a9d41b7e863 --json",
      ),
    )
    .action((args: string[], { comment, by }: { comment: string; by?: string }) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const request = { ...selectionOf(args), comment, createdBy: by ?? defaultAuthor(context.settings) };
          const { alerts, call } = await context.broker();
          const response = await alerts.acknowledgeAlerts(request, call);
          return alertTableView(response.alerts, notesOf(response), context.now());
        }),
      ),
    );
  alert
    .command("unack <matcher...>")
    .summary("undo an acknowledgement")
    .description(`Lets the notifications of acknowledged alerts repeat again. ${selection}`)
    .addHelpText(
      "after",
      examples("monctl alert unack HostDown instance=db-7", "monctl alert unack team=db --json"),
    )
    .action((args: string[]) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const request = selectionOf(args);
          const { alerts, call } = await context.broker();
          const response = await alerts.unacknowledgeAlerts(request, call);
          return alertTableView(response.alerts, notesOf({ ...response, problems: [] }), context.now());
        }),
      ),
    );
}

function selectionOf(args: readonly string[]): { fingerprint: string } | { matchers: AlertMatcher[] } {
  const [fingerprint = ""] = args;
  return args.length === 1 && /^[0-9a-f]{16}$/.test(fingerprint)
    ? { fingerprint }
    : { matchers: parseAlertSelector(args) };
}
