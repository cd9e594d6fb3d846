import { Code, ConnectError } from "@connectrpc/connect";
import { applyBoardsCommand, type BoardsCommand, type BoardsRefusal, type BoardsState } from "@mon/boards";

/**
 * Where boards are kept: in the Raft log of a cluster, or in a standalone broker's file. Every property and method may throw
 * `ConnectError`.
 */
export interface BoardStore {
  /** This broker's copy of the boards. Other members may be ahead of it. */
  readonly state: BoardsState;
  /** Resolves when {@link state} includes all changes that were completed before the call. */
  catchUp(): Promise<void>;
  /** Resolves when the command is durable and applied to {@link state}. */
  propose(command: BoardsCommand): Promise<void>;
}

const codes = {
  BOARD_INVALID: Code.InvalidArgument,
  BOARD_NOT_FOUND: Code.NotFound,
  BOARD_EXISTS: Code.AlreadyExists,
  BOARD_CHANGED: Code.Aborted,
  BOARDS_FULL: Code.ResourceExhausted,
} as const satisfies Record<BoardsRefusal["code"], Code>;

/** Returns the state after a command. @throws {ConnectError} if the command is refused */
export function stateAfter(state: BoardsState, command: BoardsCommand): BoardsState {
  const next = applyBoardsCommand(state, command);
  if ("code" in next) throw new ConnectError(next.reason, codes[next.code]);
  return next;
}
