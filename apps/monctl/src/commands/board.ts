import { toJson } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import {
  type Board,
  BoardLayoutSchema,
  type BoardVersion,
  type ConvertGrafanaDashboardResponse,
} from "@mon/proto";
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

/** The table names this many of the places that lack a style. */
const placesMax = 3;

/** Adds `board` and its subcommands. */
export function addBoard(program: Command, choose: Choose): void {
  const show = (view: (context: Context) => Promise<View>) =>
    choose(commonFormats, (context) => showOnce(context, () => view(context)));
  const board = program
    .command("board")
    .summary("boards: list, import from Grafana, export, undo, delete")
    .description("Lists, imports, exports and deletes the boards of the console, and undoes their edits.")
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
    .summary("import a Grafana dashboard or an exported board")
    .description(
      "Converts a Grafana dashboard to a board, and lists the changes of meaning and of style. It also reads exported boards.",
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
    .command("export")
    .summary("print a board as JSON")
    .description("Prints a board in the form that monctl board import reads.")
    .argument("<name>", "its name, as monctl board list shows it")
    .addHelpText("after", examples("monctl board export Redis > redis.json"))
    .action((name: string) => show(async (context) => exportView((await readBoard(context, name)).board)));
  board
    .command("history")
    .summary("list the earlier versions of a board")
    .description("Lists the versions of a board that monctl board undo can restore, newest first.")
    .argument("<name>", "its name, as monctl board list shows it")
    .addHelpText("after", examples("monctl board history Redis"))
    .action((name: string) => show(async (context) => historyView((await readBoard(context, name)).history)));
  board
    .command("undo")
    .summary("restore an earlier version of a board")
    .description(
      "Saves an earlier version of a board as the current one. The replaced version stays in the history.",
    )
    .argument("<name>", "its name, as monctl board list shows it")
    .option("--to <revision>", "a revision that monctl board history shows (default: the newest)")
    .addHelpText("after", examples("monctl board undo Redis", "monctl board undo Redis --to 7"))
    .action((name: string, { to }: { to?: string }) => show((context) => undo(context, name, to)));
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
  if (converted.panelsConverted === 0 && converted.omissions.length > 0)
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

async function readBoard(
  context: Context,
  name: string,
  revision?: number,
): Promise<{ board: Board; history: BoardVersion[] }> {
  const { boards, call } = await context.broker();
  const { board, history } = await boards.getBoard({ name, revision }, call);
  if (board === undefined) throw new ConnectError(`there is no board ${JSON.stringify(name)}`, Code.NotFound);
  return { board, history };
}

async function undo(context: Context, name: string, to: string | undefined): Promise<View> {
  const { board, history } = await readBoard(context, name);
  const version = history.find(({ revision }) => to === undefined || `${revision}` === to);
  if (version === undefined)
    throw new MonctlError(
      "MONCTL_USAGE",
      `the board ${JSON.stringify(name)} has no earlier version ${to ?? ""}`.trim(),
      {
        hint: "monctl board history lists the versions that are kept",
      },
    );
  const { layout } = (await readBoard(context, name, version.revision)).board;
  const { boards, call } = await context.broker();
  await boards.updateBoard({ name, revision: board.revision, layout }, call);
  const document = { name, restored: version.revision };
  return {
    document,
    rows: [document],
    ids: [printable(name)],
    notes: [],
    table: () => `${printable(name)}: restored revision ${version.revision}\n`,
  };
}

function exportView({ name, layout }: Board): View {
  const document = { name, layout: toJson(BoardLayoutSchema, layout!, { alwaysEmitImplicit: true }) };
  return {
    document,
    rows: [document],
    ids: [printable(name)],
    notes: [],
    table: () => `${JSON.stringify(document, undefined, 2)}\n`,
  };
}

function historyView(history: readonly BoardVersion[]): View {
  const rows = history.map(({ revision, panels, updatedAtMs, changedBy }) => ({
    revision,
    changedBy: changedBy || null,
    panels,
    updatedAtMs: Number(updatedAtMs),
  }));
  return {
    document: { history: rows },
    rows,
    ids: rows.map(({ revision }) => `${revision}`),
    notes: rows.length === 0 ? ["the board has no earlier versions"] : [],
    table: ({ headers }) =>
      formatTable(
        [{ title: "REVISION" }, { title: "PANELS", align: "right" }, { title: "SAVED" }, { title: "BY" }],
        rows.map(({ revision, panels, updatedAtMs, changedBy }) => [
          `${revision}`,
          `${panels}`,
          new Date(updatedAtMs).toISOString(),
          printable(changedBy ?? "-"),
        ]),
        { headers },
      ),
  };
}

function listView(boards: readonly Board[]): View {
  const rows = boards.map(({ name, charts, revision, updatedAtMs, changedBy }) => ({
    name,
    changedBy: changedBy || null,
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
        [{ title: "NAME" }, { title: "PANELS", align: "right" }, { title: "UPDATED" }, { title: "BY" }],
        rows.map(({ name, panels, updatedAtMs, changedBy }) => [
          printable(name),
          `${panels}`,
          new Date(updatedAtMs).toISOString(),
          printable(changedBy ?? "-"),
        ]),
        { headers },
      ),
  };
}

function importView(name: string, converted: ConvertGrafanaDashboardResponse, dryRun: boolean): View {
  const { panelsFound, panelsConverted } = converted;
  const omissions = converted.omissions.map(({ kind, detail, places }) => ({ kind, detail, places }));
  const panelsDiffering =
    converted.layout?.rows.flatMap(({ panels }) => panels).filter(({ differences }) => differences.length > 0)
      .length ?? 0;
  const differing =
    panelsDiffering === 0 ? "" : `, ${panelsDiffering} of them marked as different from Grafana`;
  const document = { name, dryRun, panelsFound, panelsConverted, panelsDiffering, omissions };
  const cells = omissions.flatMap(({ kind, detail, places }) => {
    if (kind !== "style") return places.map((place) => [kind, detail, place]);
    const more = places.length > placesMax ? ` and ${places.length - placesMax} more` : "";
    return [[kind, detail, places.slice(0, placesMax).join(", ") + more]];
  });
  const summary = `${printable(name)}: ${dryRun ? "would import" : "imported"} ${panelsConverted} of ${panelsFound} panels${differing}\n`;
  return {
    document,
    rows: [document],
    ids: [printable(name)],
    notes: [],
    table({ headers }) {
      const section = (title: string, isStyle: boolean): string => {
        const table = formatTable(
          [{ title: "LEFT OUT" }, { title: "DETAIL" }, { title: "WHERE" }],
          cells
            .filter(([kind]) => (kind === "style") === isStyle)
            .map((row) => row.map((cell) => printable(cell))),
          { headers },
        );
        return table === "" ? "" : `${headers ? `${title}:\n` : ""}${table}\n`;
      };
      // The list of styles is long, so it comes first and does not push the other off the screen.
      return section("Changes of style", true) + section("Changes of meaning", false) + summary;
    },
  };
}
