/**
 * Named boards of charts, as a state machine. A cluster replicates it with Raft, and a standalone broker keeps it in a file.
 *
 * @packageDocumentation
 */
export { type Board, type BoardChart, type BoardContent, boardLimits } from "./board.ts";
export { type BoardsChange, type BoardsCommand, encodeBoardsCommand } from "./boards-command.ts";
export { BoardsFsm, type BoardsOutcome } from "./boards-fsm.ts";
export {
  applyBoardsCommand,
  type BoardsRefusal,
  type BoardsState,
  decodeBoards,
  encodeBoards,
  noBoards,
} from "./boards-state.ts";
export {
  type BoardDisplay,
  type BoardLayout,
  type BoardMapping,
  type BoardPanel,
  type BoardQuery,
  type BoardRow,
  type BoardThreshold,
  type BoardTiming,
  type BoardUnit,
  type BoardVariable,
  boardUnits,
  layoutLimits,
} from "./layout.ts";
