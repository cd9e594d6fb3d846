import { expect, it } from "vitest";
import { alertsPart } from "../src/parts/alerts.ts";
import { boardsPart } from "../src/parts/boards.ts";
import { tokensPart } from "../src/parts/tokens.ts";

it("keeps authors in its files", () => {
  const rules = { atMs: 5, change: { type: "putRules", name: "a", text: "", changedBy: "ann" } } as const;
  const board = {
    atMs: 5,
    changedBy: "ann",
    change: { type: "create", content: { name: "a", charts: [] } },
  } as const;
  const alerts = alertsPart.create(() => {});
  const boards = boardsPart.create(() => {}).state;
  const textOf = <State>(part: { file: { encode(state: State): Iterable<string> } }, state: State) =>
    [...part.file.encode(state)].join("");
  const saved = [
    textOf(alertsPart, alertsPart.apply(alerts, rules)),
    textOf(boardsPart, boardsPart.apply(boards, board)),
  ];
  expect(alertsPart.file.decode(saved[0]!, () => {}).ruleChanges.get("a")).toEqual({
    changedBy: "ann",
    changedAtMs: 5,
  });
  expect(
    textOf(
      boardsPart,
      boardsPart.file.decode(saved[1]!, () => {}),
    ),
  ).toBe(saved[1]);
  expect(saved[1]).toContain('"changedBy":"ann"');
});

it("reads and writes format 2 of the tokens only for the token of a proxy", () => {
  const token = `"id":"0123456789abcdef","secretHash":"${"a".repeat(64)}","role":"reader"`;
  const rest = '"hostPattern":"*","createdAtMs":1,"note":""';
  for (const text of [
    `{"format":2,"tokens":[{${token},"userHeader":"x-user",${rest}}]}\n`,
    `{"format":1,"tokens":[{${token},${rest}}]}\n`,
  ])
    expect([...tokensPart.file.encode(tokensPart.file.decode(text, () => {}))]).toEqual([text]);
});
