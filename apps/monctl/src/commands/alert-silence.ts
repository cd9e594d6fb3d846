import type { Silence } from "@mon/proto";
import type { Command } from "commander";
import { parseAlertSelector } from "../alert-matchers.ts";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { defaultAuthor } from "../default-author.ts";
import { examples } from "../help.ts";
import { jsonInteger } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatInstant, parseDuration } from "../time.ts";
import type { View } from "../view.ts";

/** Adds `alert silence`, `alert silences` and `alert unsilence`. */
export function addSilence(alert: Command, choose: Choose): void {
  alert
    .command("silence <matcher...>")
    .summary("mute notifications for a time")
    .description(
      "Mutes the notifications of alerts whose labels match all given conditions, such as instance=db-7 or 'instance=~db-.*'. " +
        "The first argument can be just the name of an alert. One argument can hold several conditions separated by commas, as in PromQL. " +
        "The broker passes the silence on to its Alertmanagers.",
    )
    .option("--for <duration>", "how long the silence lasts", "1h")
    .option("--comment <text>", "the reason for the silence", "")
    .option(
      "--by <name>",
      "its author (default: the name of your token or certificate, or else your user name)",
    )
    .addHelpText(
      "after",
      examples(
        "monctl alert silence HostDown instance=db-7",
        "monctl alert silence instance=db-7 --for 12h --comment moving",
        "monctl alert silence alertname=HostDown 'instance=~rack7-.*' --for 30m",
        `monctl alert silence '{alertname="HostDiskFull", instance="db-7"}'`,
      ),
    )
    .action((matchers: string[], options: { for: string; comment: string; by?: string }) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const endsAtMs = BigInt(context.now() + parseDuration(options.for, "--for"));
          const { alerts, call } = await context.broker();
          const silence = {
            matchers: parseAlertSelector(matchers),
            endsAtMs,
            createdBy: options.by ?? defaultAuthor(context.settings),
            comment: options.comment,
          };
          const { silence: created, problems } = await alerts.createSilence({ silence }, call);
          return silencesView([created!], problems);
        }),
      ),
    );
  alert
    .command("silences")
    .summary("active and pending silences, and those that ended in the last day")
    .description(
      "Lists silences, including those of the broker's Alertmanagers; the one that ends last is first.",
    )
    .addHelpText("after", examples("monctl alert silences", "monctl alert silences --json"))
    .action(() =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { alerts, call } = await context.broker();
          const { silences, problems } = await alerts.listSilences({}, call);
          return silencesView(silences, problems);
        }),
      ),
    );
  alert
    .command("unsilence <id>")
    .summary("end a silence now")
    .description("Ends a silence now. Exits 3 when there is none with this id.")
    .addHelpText("after", examples("monctl alert unsilence 5f0c…", "monctl alert unsilence 5f0c… --json"))
    .action((id: string) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const { alerts, call } = await context.broker();
          const { silence, problems } = await alerts.endSilence({ id }, call);
          return silencesView([silence!], problems);
        }),
      ),
    );
}

function silencesView(silences: readonly Silence[], problems: readonly string[]): View {
  const rows = silences.map(
    ({ id, matchers, startsAtMs, endsAtMs, createdBy, comment, changedBy, changedAtMs }) => ({
      id,
      createdBy,
      changedBy: changedBy || null,
      changedAtMs: changedAtMs === 0n ? null : jsonInteger(changedAtMs),
      comment,
      matchers: matchers.map(({ label, type, value }) => `${label}${type}${value}`),
      startsAtMs: jsonInteger(startsAtMs),
      endsAtMs: jsonInteger(endsAtMs),
    }),
  );
  return {
    document: { silences: rows, ...(problems.length > 0 && { problems }) },
    rows,
    ids: rows.map(({ id }) => id),
    notes: [...(rows.length === 0 ? ["no silences"] : []), ...problems.map(printable)],
    table: ({ headers, style }) =>
      formatTable(
        [
          { title: "ID" },
          { title: "ALERTS" },
          { title: "UNTIL" },
          { title: "BY" },
          { title: "LAST CHANGE" },
          { title: "COMMENT" },
        ],
        rows.map(({ id, matchers, endsAtMs, createdBy, comment, changedBy, changedAtMs }) => [
          ...[id, matchers.join(" ")].map(printable),
          formatInstant(Number(endsAtMs)),
          ...[
            createdBy,
            changedBy === null ? "-" : `${changedBy}, ${formatInstant(Number(changedAtMs))}`,
            comment,
          ].map(printable),
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}
