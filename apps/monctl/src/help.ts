import { Option } from "commander";

/** Formats the examples at the end of a command's help. */
export function examples(...lines: string[]): string {
  return `\nExamples:\n${lines.map((line) => `  $ ${line}`).join("\n")}\n`;
}

/** The help text that lists the accepted time formats. */
export const instantHelp =
  'now-1h, 03:00, yesterday, 2026-11-23 or "2026-11-23 17:26" (local time), RFC 3339';

/** Creates `--watch[=interval]`. A bare `--watch` is expanded before parsing, so that it does not consume the next argument. */
export function watchOption(): Option {
  return new Option("--watch [interval]", `refresh until Ctrl-C, by default every ${watchDefault}`);
}

/** The interval of a bare `--watch`. */
export const watchDefault = "2s";

/** Collects the values of a repeatable option. */
export function gather(value: string, before: readonly string[] | undefined): string[] {
  return [...(before ?? []), value];
}
