import { Code, ConnectError } from "@connectrpc/connect";
import {
  applyBoardsCommand,
  type BoardsCommand,
  BoardsFsm,
  type BoardsRefusal,
  type BoardsState,
  decodeBoards,
  encodeBoards,
  encodeBoardsCommand,
} from "@mon/boards";
import type { Collection, SharedPart } from "../part.ts";

const codes = {
  BOARD_INVALID: Code.InvalidArgument,
  BOARD_NOT_FOUND: Code.NotFound,
  BOARD_EXISTS: Code.AlreadyExists,
  BOARD_CHANGED: Code.Aborted,
  BOARDS_FULL: Code.ResourceExhausted,
} as const satisfies Record<BoardsRefusal["code"], Code>;

const boards: Collection<BoardsState, BoardsCommand> = {
  name: "boards",
  restoredWith: "samples",
  save: ({ revision, boards: all }) =>
    all.length > 0
      ? encodeBoards({ revision, boards: all.map(({ history: _, ...board }) => board) })
      : undefined,
  // A restore tries each command, so that its dry run fails at the limits too. An adoption must list boards that it will leave out.
  *additions(saved, state, { origin }) {
    let next = state;
    for (const { name, charts, layout, updatedAtMs: atMs, changedBy } of decodeBoards(saved).boards) {
      if (next.boards.some((own) => own.name === name)) continue;
      const command = {
        atMs,
        changedBy,
        change: { type: "create", content: { name, charts, layout } },
      } as const;
      if (origin === undefined) next = boardsPart.apply(next, command);
      yield { items: [name], command };
    }
  },
};

/** The boards of the console. */
export const boardsPart: SharedPart<BoardsFsm, BoardsState, BoardsCommand> = {
  number: 5,
  since: 8,
  create: () => new BoardsFsm(),
  encode: encodeBoardsCommand,
  stateOf: ({ state }) => state,
  apply(state, command) {
    const next = applyBoardsCommand(state, command);
    if ("code" in next) throw new ConnectError(next.reason, codes[next.code]);
    return next;
  },
  file: { name: "boards.json", encode: (state) => [encodeBoards(state)], decode: decodeBoards },
  collections: [boards],
  onJoin: "offer",
};
