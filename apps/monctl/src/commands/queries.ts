import { type ListQueriesResponse, type QueryActivity, QueryState } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { examples } from "../help.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import { formatDuration, formatInstant } from "../time.ts";
import { formatBytes, formatNumber } from "../units.ts";
import type { View } from "../view.ts";

const stateNames: ReadonlyMap<number, string> = new Map(
  Object.entries(QueryState).map(([name, state]) => [state, name.toLowerCase()]),
);
const tableMax = { recent: 20, textLength: 100 } as const;
const columns = [
  ...["ID", "BROKER", "STATE", "STARTED"].map((title) => ({ title })),
  ...["TIME", "WAITED", "SAMPLES", "MEMORY"].map((title) => ({ title, align: "right" as const })),
  ...["CALLER", "API", "QUERY"].map((title) => ({ title })),
];

/** Adds `queries` and `queries cancel`. */
export function addQueries(program: Command, choose: Choose): void {
  const queries = program
    .command("queries")
    .summary("list running and recent slow queries, and cancel one")
    .description(
      "Lists the running queries of all brokers, and then the recent ones that took a second or more, were refused memory, or were " +
        "cancelled. Only admins see the callers. --json adds the errors and shows more of long queries. -q prints the ids of running queries.",
    )
    .addHelpText(
      "after",
      examples("monctl queries", "monctl queries --json | jq .recent", "monctl queries cancel 3f9c01d27be4"),
    )
    .action(() =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const broker = await context.broker();
          return listView(await broker.queryActivity.listQueries({}, broker.call));
        }),
      ),
    );
  queries
    .command("cancel")
    .summary("cancel a running query")
    .description(
      "Cancels a query on any broker of the cluster. Its caller gets an error. This needs the role admin.",
    )
    .argument("<id>", "the id that `monctl queries` shows")
    .addHelpText("after", examples("monctl queries cancel 3f9c01d27be4"))
    .action((id: string) =>
      choose(commonFormats, (context) =>
        showOnce(context, async () => {
          const broker = await context.broker();
          const { query } = await broker.queryActivity.cancelQuery({ id }, broker.call);
          const document = query === undefined ? { id } : documentOf(query);
          return {
            document,
            rows: [document],
            ids: [printable(id)],
            notes: [],
            table: () => `${printable(id)}: cancelled\n`,
          };
        }),
      ),
    );
}

function listView({ running, recent, missing }: ListQueriesResponse): View {
  const document = {
    running: running.map(documentOf),
    recent: recent.map(documentOf),
    partial: missing.length > 0,
    missing,
  };
  const shown = [...running, ...recent.slice(0, tableMax.recent)];
  const omitted = recent.length - tableMax.recent;
  return {
    document,
    rows: [...document.running, ...document.recent],
    ids: running.map(({ id }) => printable(id)),
    notes: [
      ...missing.map((reason) => `the list is incomplete: ${printable(reason)}`),
      ...(shown.length === 0 ? ["no running or recent slow queries"] : []),
    ],
    table: ({ headers, style }) => {
      if (shown.length === 0) return "";
      const table = formatTable(columns, shown.map(rowOf), {
        headers,
        styleHeader: (line) => style("dim", line),
      });
      return headers && omitted > 0 ? `${table}\n--json shows ${omitted} more.\n` : table;
    },
  };
}

function documentOf(query: QueryActivity): Record<string, unknown> {
  const { $typeName, $unknown, ...fields } = query;
  return {
    ...fields,
    state: stateNames.get(query.state) ?? "unknown",
    startedAtMs: Number(query.startedAtMs),
    samplesRead: Number(query.samplesRead),
    peakBytes: Number(query.peakBytes),
  };
}

function rowOf(query: QueryActivity): string[] {
  const text = query.text.replace(/\s*\n\s*/g, " ").trim();
  return [
    query.id,
    query.brokerId,
    stateNames.get(query.state) ?? "unknown",
    formatInstant(Number(query.startedAtMs)).replace(/\.\d+Z$/, "Z"),
    formatDuration(query.durationMs),
    formatDuration(query.waitedMs),
    query.samplesRead === 0n ? "" : formatNumber(Number(query.samplesRead)),
    query.peakBytes === 0n ? "" : formatBytes(Number(query.peakBytes)),
    query.caller && `${query.caller}@${query.address}`,
    query.api,
    text.length > tableMax.textLength ? `${text.slice(0, tableMax.textLength)}…` : text,
  ].map((cell) => printable(cell) || "-");
}
