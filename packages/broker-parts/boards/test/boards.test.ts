import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { type BoardChart, boardLimits } from "../src/board.ts";
import type { BoardsChange } from "../src/boards-command.ts";
import { BoardsFsm } from "../src/boards-fsm.ts";
import {
  applyBoardsCommand,
  type BoardsState,
  decodeBoards,
  encodeBoards,
  noBoards,
} from "../src/boards-state.ts";

const chart: BoardChart = { title: "Load", query: "load1" };

function create(name: string, charts: readonly BoardChart[] = [chart]): BoardsChange {
  return { type: "create", content: { name, charts } };
}

function update(name: string, revision: number, newName = name): BoardsChange {
  return { type: "update", name, revision, content: { name: newName, charts: [] } };
}

function stateOf(...changes: BoardsChange[]): BoardsState {
  return changes.reduce((state, change) => {
    const next = applyBoardsCommand(state, { atMs: 5, change });
    if ("code" in next) throw new Error(`${next.code}: ${next.reason}`);
    return next;
  }, noBoards);
}

describe("a change", () => {
  it("creates, renames and deletes boards, which stay sorted by name", () => {
    const deletion = { type: "delete", name: "c", revision: 3 } as const;
    expect(stateOf(create("b"), create("a"), create("c"), update("a", 2, "数据库"), deletion).boards).toEqual(
      [
        { name: "b", charts: [chart], revision: 1, updatedAtMs: 5 },
        { name: "数据库", charts: [], revision: 4, updatedAtMs: 5 },
      ],
    );
  });

  it("is refused if the board has changed, also if it was deleted and created again", () => {
    const deletion = { type: "delete", name: "a", revision: 1 } as const;
    expect(() => stateOf(create("a"), update("a", 1), update("a", 1))).toThrow("BOARD_CHANGED");
    expect(() => stateOf(create("a"), update("a", 1), deletion)).toThrow("has revision 2, not 1");
    expect(() => stateOf(create("a"), deletion, create("a"), update("a", 1))).toThrow("BOARD_CHANGED");
    expect(() => stateOf(create("a"), deletion, update("a", 1))).toThrow("BOARD_NOT_FOUND");
  });

  it("does not replace another board", () => {
    expect(() => stateOf(create("a"), create("a"))).toThrow("BOARD_EXISTS");
    expect(() => stateOf(create("a"), create("b"), update("b", 2, "a"))).toThrow("BOARD_EXISTS");
  });

  it.each([
    [create(""), "name to have 1 to 80 characters, got 0"],
    [create("a".repeat(81)), "got 81"],
    [create("a\nb"), "without control characters"],
    [create("a "), 'got "a "'],
    [create("a", Array(25).fill(chart)), "at most 24 charts"],
    [create("a", [chart, { title: "", query: " " }]), "charts[1].query is empty"],
    [create("a", [{ title: "t".repeat(201), query: "up" }]), "charts[0].title"],
    [create("a", [{ title: "", query: "q".repeat(4_001) }]), "got 4001"],
    [create("a", Array(3).fill({ title: "", query: "数".repeat(4_000) })), "at most 32768 bytes"],
  ])("is refused beyond a limit (%#)", (change, reason) => {
    expect(() => stateOf(change)).toThrow(reason);
  });

  it("can update a board, but not add one, at the limit of boards", () => {
    const full = Array.from({ length: boardLimits.boards }, (_, index) => create(`board ${index}`));
    expect(stateOf(...full, update("board 0", 1, "first")).boards).toHaveLength(boardLimits.boards);
    expect(() => stateOf(...full, create("more"))).toThrow("BOARDS_FULL");
  });
});

describe("the stored form", () => {
  it("gives the outcomes and hashes of commands that were written before, also after each snapshot", async () => {
    const log = readFileSync(new URL("fixtures/released/commands-1.log", import.meta.url), "utf8");
    let fsm = new BoardsFsm();
    for (const line of log.trimEnd().split("\n")) {
      const [hash, outcome, ...command] = line.split(" ");
      const [result] = fsm.apply([{ data: Buffer.from(command.join(" ")) }]);
      expect([fsm.hash(), result!.ok ? "ok" : "refused"]).toEqual([hash, outcome]);
      const snapshot = fsm.snapshot();
      fsm = new BoardsFsm();
      await fsm.restore(ReadableStream.from(snapshot.chunks()));
      expect(fsm.hash()).toBe(hash);
    }
    const file = readFileSync(new URL("fixtures/released/boards-1.txt", import.meta.url), "utf8");
    expect([decodeBoards(file), encodeBoards(fsm.state)]).toEqual([fsm.state, file]);
    await fsm.restore(ReadableStream.from([]));
    expect(fsm.state).toEqual(noBoards);
  });

  it("is refused if it is malformed or of a newer version", () => {
    expect(() => decodeBoards("{")).toThrow("not valid JSON");
    expect(() => decodeBoards('{"version":1,"revision":1,"boards":[{}]}')).toThrow("at boards.0.name");
    expect(() => decodeBoards('{"version":3}')).toThrow("upgrade this broker");
    expect(() => new BoardsFsm().apply([{ data: Buffer.from('{"version":3}') }])).toThrow(
      "upgrade this broker",
    );
  });
});
