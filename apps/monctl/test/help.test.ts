import { expect, it } from "vitest";
import { commandGroups } from "../src/command-groups.ts";
import { createProgram } from "../src/program.ts";

const ignore = (): void => {};
const program = createProgram("0.0.0", ignore, ignore);
const parents = [
  { path: "monctl", command: program },
  ...program.commands.map((command) => ({ path: `monctl ${command.name()}`, command })),
]
  .map((parent) => ({ ...parent, names: parent.command.commands.map((command) => command.name()) }))
  .filter(({ names }) => names.length > 0);

it.each(parents)("$path lists each command once, before the options", ({ command, names }) => {
  const [start, options] = command.helpInformation().split("\nOptions:\n");
  const listed = start!.match(/(?<=^ {2})\S+/gm)!.filter((name) => names.includes(name));
  expect(listed.toSorted()).toEqual(names.toSorted());
  expect(options).toContain("--broker <address>");
});

it.each(parents.filter(({ names }) => names.length > 6))("$path groups its commands by task", (parent) => {
  const groups = commandGroups[parent.path] ?? {};
  expect(Object.values(groups).flat().sort()).toEqual(
    parent.names.filter((name) => name !== "completion").sort(),
  );
  for (const [heading, [first]] of Object.entries(groups))
    expect(parent.command.helpInformation()).toContain(`${heading}:\n  ${first} `);
});
