import type { HandlerContext, ServiceImpl } from "@connectrpc/connect";
import type { Board, BoardChart, BoardContent, BoardsChange } from "@mon/boards";
import type { BoardService } from "@mon/proto";
import { connectionKey } from "@mon/rpc";
import { type BoardStore, stateAfter } from "./board-store.ts";

/** Creates the handlers of `mon.v1.BoardService`. */
export function createBoardService(store: BoardStore, now: () => number): ServiceImpl<typeof BoardService> {
  const commit = async (change: BoardsChange, context: HandlerContext): Promise<void> => {
    context.values.get(connectionKey).caller?.describe(auditedOf(change));
    await store.catchUp();
    const command = { atMs: now(), change };
    // Checking first keeps invalid commands out of the Raft log, and gives each refusal its own status code.
    stateAfter(store.state, command);
    await store.propose(command);
  };
  const stored = (name: string) => {
    const board = store.state.boards.find((each) => each.name === name);
    return board === undefined ? {} : { board: messageOf(board) };
  };
  return {
    listBoards: () => ({ boards: store.state.boards.map(messageOf) }),

    async createBoard({ name, charts }, context) {
      await commit({ type: "create", content: contentOf(name, charts) }, context);
      return stored(name);
    },

    async updateBoard({ name, revision, newName, charts }, context) {
      const content = contentOf(newName || name, charts);
      await commit({ type: "update", name, revision, content }, context);
      return stored(content.name);
    },

    async deleteBoard({ name, revision }, context) {
      await commit({ type: "delete", name, revision }, context);
      return {};
    },
  };
}

function contentOf(name: string, charts: readonly BoardChart[]): BoardContent {
  return { name, charts: charts.map(({ title, query }) => ({ title, query })) };
}

function messageOf({ name, charts, revision, updatedAtMs }: Board) {
  return { name, charts: [...charts], revision, updatedAtMs: BigInt(updatedAtMs) };
}

/** Returns what the audit log records of a change. Queries are left out, because they can be long. */
function auditedOf(change: BoardsChange): object {
  if (change.type === "delete") return { name: change.name, revision: change.revision };
  const { name, charts } = change.content;
  return change.type === "create"
    ? { name, charts: charts.length }
    : { name: change.name, revision: change.revision, newName: name, charts: charts.length };
}
