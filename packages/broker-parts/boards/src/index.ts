/**
 * Named boards of charts, as a state machine. A cluster replicates it with Raft, and a standalone broker keeps it in a file.
 */

export type { Board, BoardChart, BoardContent } from "./board.ts";
export { type BoardsChange, type BoardsCommand, encodeBoardsCommand } from "./boards-command.ts";
export { BoardsFsm } from "./boards-fsm.ts";
export {
  applyBoardsCommand,
  type BoardsRefusal,
  type BoardsState,
  decodeBoards,
  encodeBoards,
} from "./boards-state.ts";
export { chartsOf, contentFromLayout, layoutOf, layoutWithCharts } from "./chart-list.ts";
export { convertGrafanaDashboard } from "./grafana/dashboard.ts";
export { layoutLimits } from "./layout.ts";
export { parseLayout } from "./layout-schema.ts";
