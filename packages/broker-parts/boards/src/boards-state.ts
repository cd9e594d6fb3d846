import { asNewerVersion, InvalidInputError } from "@mon/base/internal";
import { z } from "zod";
import { type Board, type BoardContent, boardLimits, contentProblem, contentSchema } from "./board.ts";
import type { BoardsCommand } from "./boards-command.ts";
import { historyAfter, withBoundedHistory } from "./history.ts";
import { layoutLimits } from "./layout.ts";
import { layoutBytes } from "./layout-schema.ts";

/** All boards. */
export interface BoardsState {
  /** The last revision that was assigned. */
  readonly revision: number;
  /** Sorted by name. */
  readonly boards: readonly Board[];
}

/** Why a command was not applied. */
export interface BoardsRefusal {
  readonly code: "BOARD_INVALID" | "BOARD_NOT_FOUND" | "BOARD_EXISTS" | "BOARD_CHANGED" | "BOARDS_FULL";
  readonly reason: string;
}

/** The initial state. */
export const noBoards: BoardsState = { revision: 0, boards: [] };

/** Returns the state after a command, or why the command is refused. */
export function applyBoardsCommand(
  state: BoardsState,
  { atMs, changedBy, change }: BoardsCommand,
): BoardsState | BoardsRefusal {
  const last = { updatedAtMs: atMs, ...(changedBy !== undefined && { changedBy }) };
  if (change.type === "create") return add(state, change.content, last);
  const board = state.boards.find(({ name }) => name === change.name);
  const quoted = JSON.stringify(change.name.slice(0, boardLimits.nameCharacters));
  if (board === undefined) return { code: "BOARD_NOT_FOUND", reason: `there is no board ${quoted}` };
  if (board.revision !== change.revision) {
    const reason = `the board ${quoted} has revision ${board.revision}, not ${change.revision}: read it again and repeat the change`;
    return { code: "BOARD_CHANGED", reason };
  }
  const others = { ...state, boards: state.boards.filter((other) => other !== board) };
  if (change.type === "delete") return others;
  return add(
    others,
    change.content,
    last,
    change.keepsHistory ? historyAfter(board, change.content) : board.history,
  );
}

function add(
  state: BoardsState,
  content: BoardContent,
  last: Pick<Board, "updatedAtMs" | "changedBy">,
  history?: Board["history"],
): BoardsState | BoardsRefusal {
  const { name, charts, layout } = content;
  const problem = contentProblem(content);
  if (problem !== undefined) return { code: "BOARD_INVALID", reason: problem };
  if (state.boards.some((board) => board.name === name))
    return { code: "BOARD_EXISTS", reason: `the board ${JSON.stringify(name)} already exists` };
  if (state.boards.length >= boardLimits.boards)
    return {
      code: "BOARDS_FULL",
      reason: `there are already ${boardLimits.boards} boards: delete one first`,
    };
  const bytes = [...state.boards, content].reduce((sum, board) => sum + layoutBytes(board.layout), 0);
  if (bytes > layoutLimits.totalBytes)
    return {
      code: "BOARDS_FULL",
      reason: `all boards may take ${layoutLimits.totalBytes} bytes, and would take ${bytes}: delete one first`,
    };
  const revision = state.revision + 1;
  const boards = withBoundedHistory([
    ...state.boards,
    { name, charts, ...(layout && { layout }), revision, ...last, history },
  ]);
  return { revision, boards: boards.sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

const formatVersion = 2;

const versionSchema = contentSchema.and(
  z.object({ revision: z.int().min(1), updatedAtMs: z.int(), changedBy: z.string().optional() }),
);
const stateSchema = z.object({
  version: z.literal([1, formatVersion]),
  revision: z.int().min(0),
  boards: z.array(versionSchema.and(z.object({ history: z.array(versionSchema).optional() }))),
});

/** Returns the JSON that snapshots, backups and a standalone broker's file contain. Equal states give equal strings. */
export function encodeBoards({ revision, boards }: BoardsState): string {
  // Without layouts, the string and its hash are those of format 1, as on the other members.
  const version = boards.some(({ layout }) => layout !== undefined) ? formatVersion : 1;
  return JSON.stringify({ version, revision, boards });
}

/** Reads the result of {@link encodeBoards}. @throws {RangeError} if it is malformed or of a newer version */
export function decodeBoards(text: string): BoardsState {
  let json: { readonly version?: unknown };
  try {
    json = Object(JSON.parse(text));
  } catch (cause) {
    throw new InvalidInputError("the boards are not valid JSON", { cause });
  }
  if (typeof json.version === "number" && json.version > formatVersion) {
    throw asNewerVersion(
      new InvalidInputError(
        `the boards have format ${json.version}, and this broker reads ${formatVersion}: upgrade this broker`,
      ),
    );
  }
  const { data, error } = stateSchema.safeParse(json);
  if (data !== undefined) return { revision: data.revision, boards: data.boards };
  const { path, message } = error.issues[0]!;
  throw new InvalidInputError(`the boards are malformed at ${path.join(".")}: ${message}`);
}
