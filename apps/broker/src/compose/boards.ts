import { BoardBackup, BoardFile, type CallerServices, createBoardService } from "@mon/server";
import type { Context } from "./context.ts";

/** The boards of charts that the users of the console share. */
export interface Boards {
  readonly services: Pick<CallerServices, "boards">;
  readonly backup: BoardBackup;
}

export function composeBoards({ cluster, fileOf, clock, logger }: Context): Boards {
  const store = cluster?.boards ?? new BoardFile(fileOf("boards.json"));
  return {
    services: { boards: createBoardService(store, () => clock.now()) },
    backup: new BoardBackup(store, logger),
  };
}
