import { Code, ConnectError } from "@connectrpc/connect";
import type { Board, ConvertGrafanaDashboardResponse } from "@mon/proto";
import type { Command } from "commander";
import { type Choose, type Context, commonFormats, showOnce } from "../context.ts";
import { MonctlError } from "../errors.ts";
import { examples } from "../help.ts";
import { readTextFile } from "../named-file.ts";
import { formatTable } from "../table.ts";
import { printable } from "../text.ts";
import type { View } from "../view.ts";

interface ImportOptions {
  readonly name?: string;
  readonly replace?: boolean;
  readonly dryRun?: boolean;
}

/** The table names this many of the places that lack an option. */
const placesMax = 3;

/** Adds `board list`, `board import` and `board delete`. */
export function addBoard(program: Command, choose: Choose): void {
  const show = (view: (context: Context) => Promise<View>) =>
    choose(commonFormats, (context) => showOnce(context, () => view(context)));
  const board = program
    .command("board")
    .summary("boards: list, import from Grafana, delete")
    .description("Lists, imports and deletes the boards of the console.")
    .addHelpText("after", examples("monctl board list", "monctl board import node-exporter-full.json"));
  board
    .command("list", { isDefault: true })
    .summary("list boards")
    .description("Lists the boards with their numbers of panels.")
    .addHelpText("after", examples("monctl board list"))
    .action(() =>
      show(async (context) => {
        const { boards, call } = await context.broker();
        return listView((await boards.listBoards({ omitQueries: true }, call)).boards);
      }),
    );
  board
    .command("import")
    .summary("import a Grafana dashboard")
    .description(
      "Converts a Grafana dashboard to a board, and lists each panel, query, variable and option that was left out.",
    )
    .argument("<file>", "the dashboard's JSON")
    .option("--name <name>", "the board's name (default: the dashboard's title)")
    .option("--replace", "replace a board of that name")
    .option("--dry-run", "show what would be left out, and store nothing")
    .addHelpText(
      "after",
      examples(
        "monctl board import redis.json --dry-run",
        "monctl board import redis.json --name Redis --replace",
      ),
    )
    .action((file: string, options: ImportOptions) => show((context) => importBoard(context, file, options)));
  board
    .command("delete")
    .summary("delete a board")
    .description("Deletes a board for all users. The metrics stay.")
    .argument("<name>", "its name, as monctl board list shows it")
    .addHelpText("after", examples("monctl board delete Redis"))
    .action((name: string) => show((context) => deleteBoard(context, name)));
}

async function importBoard(context: Context, file: string, options: ImportOptions): Promise<View> {
  const json = await readTextFile("the dashboard", file);
  const { boards, call } = await context.broker();
  const converted = await boards.convertGrafanaDashboard({ json }, call);
  const { name = converted.name, dryRun = false } = options;
  const { layout } = converted;
  if (dryRun) return importView(name, converted, true);
  if (converted.panelsConverted === 0)
    throw new MonctlError("MONCTL_USAGE", `no panel of ${file} can be converted`, {
      hint: "add --dry-run to see the reasons",
    });
  const existing = options.replace ? (await boards.getBoard({ name }, call)).board : undefined;
  try {
    if (existing === undefined) await boards.createBoard({ name, layout }, call);
    else await boards.updateBoard({ name, revision: existing.revision, layout }, call);
  } catch (cause) {
    const { code, rawMessage } = ConnectError.from(cause);
    if (code !== Code.AlreadyExists) throw cause;
    throw new MonctlError("MONCTL_USAGE", rawMessage, {
      hint: "add --replace, or choose another name with --name",
      cause,
    });
  }
  return importView(name, converted, false);
}

async function deleteBoard(context: Context, name: string): Promise<View> {
  const { boards, call } = await context.broker();
  const { board } = await boards.getBoard({ name }, call);
  await boards.deleteBoard({ name, revision: board?.revision ?? 0 }, call);
  const document = { name, deleted: true };
  return {
    document,
    rows: [document],
    ids: [printable(name)],
    notes: [],
    table: () => `${printable(name)}: deleted\n`,
  };
}

function listView(boards: readonly Board[]): View {
  const rows = boards.map(({ name, charts, revision, updatedAtMs }) => ({
    name,
    panels: charts.length,
    revision,
    updatedAtMs: Number(updatedAtMs),
  }));
  return {
    document: { boards: rows },
    rows,
    ids: rows.map(({ name }) => printable(name)),
    notes: rows.length === 0 ? ["there are no boards"] : [],
    table: ({ headers }) =>
      formatTable(
        [{ title: "NAME" }, { title: "PANELS", align: "right" }, { title: "UPDATED" }],
        rows.map(({ name, panels, updatedAtMs }) => [
          printable(name),
          `${panels}`,
          new Date(updatedAtMs).toISOString(),
        ]),
        { headers },
      ),
  };
}

function importView(name: string, converted: ConvertGrafanaDashboardResponse, dryRun: boolean): View {
  const { panelsFound, panelsConverted } = converted;
  const omissions = converted.omissions.map(({ kind, detail, places }) => ({ kind, detail, places }));
  const document = { name, dryRun, panelsFound, panelsConverted, omissions };
  const cells = omissions.flatMap(({ kind, detail, places }) => {
    if (kind !== "option" && kind !== "style") return places.map((place) => [kind, detail, place]);
    const more = places.length > placesMax ? ` and ${places.length - placesMax} more` : "";
    return [[kind, detail, places.slice(0, placesMax).join(", ") + more]];
  });
  const summary = `${printable(name)}: ${dryRun ? "would import" : "imported"} ${panelsConverted} of ${panelsFound} panels\n`;
  return {
    document,
    rows: [document],
    ids: [printable(name)],
    notes: [],
    table({ headers }) {
      const table = formatTable(
        [{ title: "LEFT OUT" }, { title: "DETAIL" }, { title: "WHERE" }],
        cells.map((row) => row.map((cell) => printable(cell))),
        { headers },
      );
      return table === "" ? summary : `${table}\n${summary}`;
    },
  };
}
