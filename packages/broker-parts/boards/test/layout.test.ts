import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import type { BoardContent } from "../src/board.ts";
import { encodeBoardsCommand } from "../src/boards-command.ts";
import { BoardsFsm } from "../src/boards-fsm.ts";
import { applyBoardsCommand, decodeBoards, encodeBoards } from "../src/boards-state.ts";
import { chartsOf, contentFromLayout, layoutOf, layoutWithCharts } from "../src/chart-list.ts";
import type { BoardLayout } from "../src/layout.ts";
import { parseLayout } from "../src/layout-schema.ts";

const panel = { title: "Up", queries: [{ expr: "up" }] };
const wordy = { ...panel, description: "d".repeat(4_000) };
const create = (content: BoardContent) => ({ atMs: 1, change: { type: "create", content } }) as const;

function layoutWith(panels: object[], variables: object[] = []): BoardLayout {
  const layout = parseLayout({ rows: [{ panels }], variables });
  if (typeof layout === "string") throw new Error(layout);
  return layout;
}

it.each([
  [panel, 1],
  [{ ...panel, differences: [], timing: {}, display: { mappings: [] } }, 1],
  [{ ...panel, display: { decimals: 0 } }, 2],
  [{ ...panel, unit: "bytes" }, 2],
  [{ queries: [{ expr: "rate(a[$__rate_interval])" }] }, 2],
])("stores %j with version %i, and loses nothing", (each, version) => {
  const layout = layoutWith([each]);
  const data = encodeBoardsCommand(create(contentFromLayout("a", layout)));
  const fsm = new BoardsFsm();
  fsm.apply([{ data }]);
  const stored = encodeBoards(fsm.state);
  expect([JSON.parse(Buffer.from(data).toString()).version, JSON.parse(stored).version]).toEqual([
    version,
    version,
  ]);
  expect(layoutOf(decodeBoards(stored).boards[0]!)).toEqual(layout);
});

it("reads the commands and the file of version 2 as they were first written", () => {
  const fixture = (name: string): string =>
    readFileSync(new URL(`fixtures/released/${name}`, import.meta.url), "utf8");
  const fsm = new BoardsFsm();
  fsm.apply(
    fixture("commands-2.log")
      .trimEnd()
      .split("\n")
      .map((line) => ({ data: Buffer.from(line) })),
  );
  const file = fixture("boards-2.txt");
  expect([encodeBoards(fsm.state), encodeBoards(decodeBoards(file))]).toEqual([file, file]);
});

it("keeps the settings of panels that a client retitles, reorders or changes as charts", () => {
  const layout = layoutWith(
    ["a", "b", "c"].map((expr, max) => ({
      title: expr,
      type: "gauge",
      max,
      queries: [{ expr }, { expr: "second" }],
    })),
  );
  expect(layoutWithCharts(layout, chartsOf(layout))).toEqual(layout);
  const charts = [
    { title: "c", query: "c + 1" },
    { title: "A", query: "a" },
    { title: "new", query: "d" },
  ];
  const edited = layoutWithCharts(layout, charts);
  expect(chartsOf(edited)).toEqual(charts);
  expect(edited.rows[0]!.panels.map(({ max, queries }) => [max, queries.length])).toEqual([
    [2, 2],
    [0, 2],
    [undefined, 1],
  ]);
});

it("names the field or the limit of a layout that it refuses", () => {
  expect(() => layoutWith([{ ...panel, type: "pie" }])).toThrow(
    /^layout.rows\[0\].panels\[0\].type: .*, got "pie"/,
  );
  expect(() => layoutWith([{ ...panel, max: Number.NaN }])).toThrow(".max");
  expect(() => layoutWith([{ queries: [{}] }])).toThrow("expected a query");
  expect(() => layoutWith([], Array(2).fill({ name: "a", label: "job" }))).toThrow(
    "two variables are named a",
  );
  expect(() => layoutWith(Array(140).fill(wordy))).toThrow("at most 524288 bytes");
});

it("limits the size of all boards together", () => {
  const content = contentFromLayout("large", layoutWith(Array(122).fill(wordy)));
  const boards = Array.from({ length: 16 }, (_, index) => ({
    ...content,
    name: `${index}`,
    revision: index + 1,
    updatedAtMs: 0,
  }));
  expect(applyBoardsCommand({ revision: 16, boards: boards.slice(1) }, create(content))).toMatchObject({
    revision: 17,
  });
  expect(applyBoardsCommand({ revision: 16, boards }, create(content))).toMatchObject({
    code: "BOARDS_FULL",
  });
});

it.each([
  [1, 10],
  [122, 8],
])(
  "keeps a bounded history of a board with %i panels, which has the same JSON after a snapshot",
  (panels, kept) => {
    const content = (decimals: number) =>
      contentFromLayout("a", layoutWith(Array(panels).fill({ ...wordy, display: { decimals } })));
    const fsm = new BoardsFsm();
    fsm.apply([{ data: encodeBoardsCommand(create(content(0))) }]);
    for (let revision = 1; revision <= 11; revision++) {
      const change = {
        type: "update",
        name: "a",
        revision,
        content: content(revision),
        keepsHistory: true,
      } as const;
      fsm.apply([{ data: encodeBoardsCommand({ atMs: 1, change }) }]);
    }
    expect(fsm.state.boards[0]!.history!.map(({ revision }) => revision)).toEqual(
      Array.from({ length: kept }, (_, age) => 11 - age),
    );
    const stored = encodeBoards(fsm.state);
    expect(encodeBoards(decodeBoards(stored)) === stored).toBe(true);
  },
);
