import type { ListRejectionsResponse, RejectionGroup } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { examples } from "../help.ts";
import { jsonInteger } from "../json.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatInstant } from "../time.ts";
import type { View } from "../view.ts";

const columns = [
  ...["HOST", "ADDRESS", "PROTOCOL", "REASON", "METRIC"].map((title) => ({ title })),
  { title: "COUNT", align: "right" as const },
  ...["LAST", "MESSAGE"].map((title) => ({ title })),
];

/** Adds `rejections`. */
export function addRejections(program: Command, choose: Choose): void {
  program
    .command("rejections")
    .summary("list the writes that were refused, rejected or marked")
    .description(
      "Lists what all brokers have refused, rejected or marked as an outlier in the past hour, the latest first and at most 200 " +
        "entries, and says what to do. -q prints the senders.",
    )
    .argument("[host]", "only those of this host")
    .addHelpText(
      "after",
      examples("monctl rejections", "monctl rejections web-1", "monctl rejections --json | jq .rejections"),
    )
    .action((hostId = "") =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const broker = await context.broker();
          return listView(await broker.fleet.listRejections({ hostId }, broker.call), hostId);
        }),
      ),
    );
}

function listView({ groups, silentBrokerIds }: ListRejectionsResponse, host: string): View {
  const ofHost = host === "" ? "" : ` for the host ${printable(host)}`;
  const rejections = groups.map(documentOf);
  const remedies = new Set(
    groups.flatMap(({ cause, remedy }) => (remedy === "" ? [] : `${printable(`${cause}: ${remedy}`)}\n`)),
  );
  return {
    document: { rejections, partial: silentBrokerIds.length > 0, silentBrokerIds },
    rows: rejections,
    ids: [...new Set(groups.map(({ hostId, address }) => printable(hostId || address)))].filter(Boolean),
    notes: [
      ...silentBrokerIds.map((id) => `the list is incomplete: ${printable(id)} did not respond`),
      ...(groups.length === 0 ? [`nothing was refused, rejected or marked${ofHost} in the past hour`] : []),
    ],
    table: ({ headers, style }) => {
      if (groups.length === 0) return "";
      const table = formatTable(columns, groups.map(rowOf), {
        headers,
        styleHeader: (line) => style("dim", line),
      });
      return headers ? [table, "\n", ...remedies].join("") : table;
    },
  };
}

function documentOf(group: RejectionGroup): Record<string, unknown> {
  const { hostId, address, protocol, effect, name, message, remedy } = group;
  return {
    hostId,
    address,
    protocol,
    effect,
    reason: group.cause,
    metric: name,
    count: jsonInteger(group.count),
    firstMs: jsonInteger(group.firstMs),
    lastMs: jsonInteger(group.lastMs),
    message,
    remedy,
  };
}

function rowOf(group: RejectionGroup): string[] {
  const { hostId, address, protocol, name, count, lastMs, message } = group;
  const last = formatInstant(Number(lastMs - (lastMs % 1_000n)));
  return [hostId, address, protocol, group.cause, name, String(count), last, message].map(
    (cell) => printable(cell) || "-",
  );
}
