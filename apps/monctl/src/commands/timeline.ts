import { type ClusterEvent, ClusterEventKind, type ConfigEvent, type GetTimelineResponse } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples, instantHelp } from "../help.ts";
import { parseInterval } from "../instant.ts";
import { enumWord } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatInstant } from "../time.ts";
import type { View } from "../view.ts";

const rangeMsDefault = 86_400_000;

const descriptions: Readonly<Record<ClusterEventKind, (event: ClusterEvent) => string>> = {
  [ClusterEventKind.UNSPECIFIED]: ({ subject }) => subject,
  [ClusterEventKind.BROKER_STARTED]: ({ subject }) => `broker ${subject} started`,
  [ClusterEventKind.MEMBER_JOINED]: ({ subject }) => `member ${subject} joined`,
  [ClusterEventKind.MEMBER_LEFT]: ({ subject }) => `member ${subject} left`,
  [ClusterEventKind.MEMBER_UNREACHABLE]: ({ subject }) => `member ${subject} became unreachable`,
  [ClusterEventKind.MEMBER_RETURNED]: ({ subject }) => `member ${subject} is reachable again`,
  [ClusterEventKind.LEADER_ELECTED]: ({ subject, previous }) =>
    `${subject} was elected leader after ${previous}`,
  [ClusterEventKind.REDIS_FAILOVER]: ({ subject, previous }) =>
    `Redis primary ${subject} replaced ${previous}`,
  [ClusterEventKind.SCALED]: ({ subject, previous }) =>
    `desired brokers changed from ${previous} to ${subject}`,
};

/** Adds `timeline`. */
export function addTimeline(program: Command, choose: Choose): void {
  program
    .command("timeline")
    .summary("what changed in the cluster")
    .description(
      "Lists the changes of settings, scaling, members, leaders and Redis primaries, the latest first. A time with ~ is when the " +
        "change was first recorded, usually within a minute. Only administrators see authors.",
    )
    .option("--start <time>", `the start: ${instantHelp} (default: 24h before --end)`)
    .option("--end <time>", "the end (default: now)")
    .addHelpText(
      "after",
      examples(
        "monctl timeline",
        'monctl timeline --start "yesterday 20:00" --end 08:00',
        "monctl timeline --json",
      ),
    )
    .action((options: { start?: string; end?: string }) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const nowMs = context.now();
          const { endMs = nowMs, startMs = endMs - rangeMsDefault } = parseInterval(options, nowMs, (note) =>
            context.output.note(note),
          );
          if (startMs < 0 || startMs >= endMs)
            throw new MonctlError(
              "MONCTL_USAGE",
              `expected --start to be before --end, got ${formatInstant(startMs)} and ${formatInstant(endMs)}`,
            );
          const { fleet, call } = await context.broker();
          const range = { startMs: BigInt(startMs), endMs: BigInt(endMs) };
          return timelineView(await fleet.getTimeline({ ...range, omitsEpisodes: true }, call));
        }),
      ),
    );
}

function timelineView({ configEvents, clusterEvents, missing }: GetTimelineResponse): View {
  const events = [...configEvents.map(configRow), ...clusterEvents.map(clusterRow)].sort(
    (a, b) => b.atMs - a.atMs,
  );
  return {
    document: { events, partial: missing.length > 0, missing },
    rows: events,
    ids: events.map(({ kind }) => kind),
    notes: [
      ...missing.map((reason) => `the list may be incomplete: ${printable(reason)}`),
      ...(events.length === 0 ? ["no change was recorded in this time"] : []),
    ],
    table: ({ headers, style }) =>
      formatTable(
        [{ title: "TIME" }, { title: "AUTHOR" }, { title: "CHANGE" }],
        events.map(({ atMs, approximate, author, description }) => [
          `${formatInstant(atMs)}${approximate ? " ~" : ""}`,
          printable(author ?? "-"),
          printable(description),
        ]),
        { headers, styleHeader: (line) => style("dim", line) },
      ),
  };
}

function configRow({ atMs, version, keys, author }: ConfigEvent) {
  const change = version === 0 ? "configuration file edited" : `configuration version ${version}`;
  const description = `${change}: ${keys.join(", ")}`;
  return {
    atMs: Number(atMs),
    approximate: false,
    kind: "settings",
    author: author || null,
    description,
    version,
    keys,
  };
}

function clusterRow(event: ClusterEvent) {
  const { atMs, isApproximate, kind, subject, previous } = event;
  return {
    atMs: Number(atMs),
    approximate: isApproximate,
    kind: enumWord(ClusterEventKind, kind),
    author: null,
    description: (descriptions[kind] ?? descriptions[ClusterEventKind.UNSPECIFIED])(event),
    subject,
    previous: previous || null,
  };
}
