import type { Command, Help, Option } from "commander";
import { commandGroups } from "./command-groups.ts";

type Row = readonly [term: string, description: string];
type Section = readonly [heading: string, rows: readonly Row[]];

/** Formats a command's help with its subcommands first. Commander's own layout puts them after all options. */
export function formatHelp(command: Command, help: Help): string {
  const optionRow = (option: Option): Row => [help.optionTerm(option), help.optionDescription(option)];
  const argumentRows = help
    .visibleArguments(command)
    .map((argument): Row => [help.argumentTerm(argument), help.argumentDescription(argument)]);
  const parameters: Section[] = [
    ["Arguments", argumentRows],
    ["Options", help.visibleOptions(command).map(optionRow)],
    ["Global Options", help.visibleGlobalOptions(command).map(optionRow)],
  ];
  return [
    `Usage: ${help.commandUsage(command)}`,
    "",
    help.boxWrap(help.commandDescription(command), help.helpWidth ?? 80),
    "",
    ...formatSections(commandSections(command, help), help),
    ...formatSections(parameters, help),
  ].join("\n");
}

function commandSections(parent: Command, help: Help): Section[] {
  const rows = help
    .visibleCommands(parent)
    .map((command): Row => [command.name(), help.subcommandDescription(command)]);
  const groups = commandGroups[pathOf(parent)];
  if (groups === undefined) return [["Commands", rows]];
  const sections = Object.entries(groups).map(
    ([heading, names]): Section => [heading, names.flatMap((name) => rows.filter(([term]) => term === name))],
  );
  const grouped = new Set(Object.values(groups).flat());
  return [...sections, ["Other commands", rows.filter(([name]) => !grouped.has(name))]];
}

/** Aligns the descriptions of all sections in one column, and leaves out empty sections. */
function formatSections(sections: readonly Section[], help: Help): string[] {
  const width = Math.max(0, ...sections.flatMap(([, rows]) => rows.map(([term]) => term.length)));
  return sections.flatMap(([heading, rows]) => {
    const items = rows.map(([term, description]) => help.formatItem(term, width, description, help));
    return help.formatItemList(`${heading}:`, items, help);
  });
}

function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}
