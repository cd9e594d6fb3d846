import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import { InvalidInputError, isInvalidDocument } from "@mon/base/internal";
import {
  type Board,
  type BoardChart,
  type BoardContent,
  type BoardsChange,
  chartsOf,
  contentFromLayout,
  convertGrafanaDashboard,
  layoutLimits,
  layoutOf,
  layoutWithCharts,
  parseLayout,
} from "@mon/boards";
import { parse } from "@mon/promql";
import type { BoardService } from "@mon/proto";
import { connectionKey } from "@mon/rpc";
import { answered, boardsPart, type SharedLog } from "@mon/shared-state";

/** Creates the handlers of `mon.v1.BoardService`. */
export function createBoardService(log: SharedLog, now: () => number): ServiceImpl<typeof BoardService> {
  const store = log.open(boardsPart);
  /** @param audited - what the audit log records; it has no queries, because they can be long */
  const commit = async (
    context: HandlerContext,
    audited: object,
    changeOf: () => BoardsChange,
  ): Promise<void> => {
    const { caller } = context.values.get(connectionKey);
    caller?.describe(audited);
    await answered(() => store.catchUp());
    const command = { atMs: now(), changedBy: caller?.identity, change: changeOf() };
    // Checking first keeps invalid commands out of the Raft log, and gives each refusal its own status code.
    boardsPart.apply(store.state, command);
    await answered(() =>
      store.propose(command).catch((error: unknown) => {
        // The command has passed the check, so a refusal means that a concurrent change came first.
        throw error instanceof InvalidInputError ? new ConnectError(error.message, Code.Aborted) : error;
      }),
    );
  };
  const find = (name: string): Board | undefined => store.state.boards.find((each) => each.name === name);
  const stored = (name: string, withLayout: boolean) => {
    const board = find(name);
    return board === undefined
      ? {}
      : { board: { ...messageOf(board, false), ...(withLayout && { layout: layoutOf(board) }) } };
  };
  return {
    listBoards: ({ omitQueries }) => ({
      boards: store.state.boards.map((board) => messageOf(board, omitQueries)),
    }),

    getBoard({ name, revision }) {
      const current = find(name);
      const history = current?.history ?? [];
      const board = revision ? [current, ...history].find((each) => each?.revision === revision) : current;
      return {
        ...(board && { board: { ...messageOf(board, false), layout: layoutOf(board) } }),
        history: history.map((each) => ({
          revision: each.revision,
          updatedAtMs: BigInt(each.updatedAtMs),
          changedBy: each.changedBy ?? "",
          panels: panelCount(each),
        })),
      };
    },

    async createBoard(request, context) {
      const { name, layout } = request;
      await commit(context, { name, charts: panelCount(request) }, () => ({
        type: "create",
        content: contentOf(name, request),
      }));
      return stored(name, layout !== undefined);
    },

    async updateBoard(request, context) {
      const { name, revision, layout } = request;
      const newName = request.newName || name;
      await commit(context, { name, revision, newName, charts: panelCount(request) }, () => ({
        type: "update",
        name,
        revision,
        content: contentOf(newName, request, find(name)),
        keepsHistory: true,
      }));
      return stored(newName, layout !== undefined);
    },

    async deleteBoard({ name, revision }, context) {
      await commit(context, { name, revision }, () => ({ type: "delete", name, revision }));
      return {};
    },

    convertGrafanaDashboard({ json }, context) {
      context.values.get(connectionKey).caller?.describe({ characters: json.length });
      try {
        return convertGrafanaDashboard(json, syntaxProblem);
      } catch (error) {
        throw isInvalidDocument(error) ? ConnectError.from(error, Code.InvalidArgument) : error;
      }
    },
  };
}

interface ContentRequest {
  readonly charts: readonly BoardChart[];
  readonly layout?: { readonly rows: readonly { readonly panels: readonly unknown[] }[] } | undefined;
}

function panelCount({ charts, layout }: ContentRequest): number {
  return (layout?.rows.flatMap(({ panels }) => panels) ?? charts).length;
}

function contentOf(name: string, { charts, layout }: ContentRequest, previous?: Board): BoardContent {
  // A client that only knows charts must not erase the settings that it cannot see.
  const keepsLayout = previous?.layout !== undefined && charts.length <= layoutLimits.panels;
  const wanted = layout ?? (keepsLayout ? layoutWithCharts(layoutOf(previous), charts) : undefined);
  if (wanted === undefined) return { name, charts: charts.map(({ title, query }) => ({ title, query })) };
  const parsed = parseLayout(wanted);
  if (typeof parsed === "string") throw new ConnectError(parsed, Code.InvalidArgument);
  return contentFromLayout(name, parsed);
}

function messageOf(board: Board, omitsQueries: boolean) {
  const { name, revision, updatedAtMs, changedBy = "" } = board;
  const charts = chartsOf(layoutOf(board)).map((chart) => (omitsQueries ? { title: chart.title } : chart));
  return { name, charts, revision, changedBy, updatedAtMs: BigInt(updatedAtMs) };
}

function syntaxProblem(promql: string): string | undefined {
  try {
    parse(promql);
    return undefined;
  } catch (error) {
    return Object(error).message;
  }
}
