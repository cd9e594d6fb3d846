import type { FindingKind } from "@mon/config-file/internal";
import type { Command } from "commander";
import type { CheckedFile } from "../config-check.ts";
import { type Choose, commonFormats, showOnce } from "../context.ts";
import { examples } from "../help.ts";
import type { Style } from "../output.ts";
import { printable } from "../text.ts";
import type { View } from "../view.ts";

/** The kinds of findings in the order of the output, each with its colour. */
const kinds = [
  ["works", "good"],
  ["differs", "strong"],
  ["warning", "strong"],
  ["unsupported", "bad"],
] as const;

/** Adds `check`. It exits with 1 for an invalid file or a lost feature. */
export function addCheck(program: Command, choose: Choose): void {
  program
    .command("check")
    .summary("check a prometheus.yml or alertmanager.yml before you switch")
    .description(
      "Reads configuration files of Prometheus and Alertmanager, and lists what works in mon, what differs and what is unsupported. " +
        "It makes no connection. It exits with 1 if a file is invalid or a feature would be lost; missing secret, rule and template " +
        "files are only warnings. -q prints the files that fail.",
    )
    .argument("<files...>", "the files; their kind is recognised by their content")
    .addHelpText(
      "after",
      examples(
        "monctl check prometheus.yml alertmanager.yml",
        "monctl check prometheus.yml --json | jq '.files[].unsupported'",
      ),
    )
    .action((files: string[]) =>
      choose(commonFormats, async (context) => {
        const { checkConfigFiles } = await import("../alert-engine.ts");
        const checked = checkConfigFiles(files, context.env);
        await showOnce(context, async () => viewOf(checked));
        return checked.every(passes) ? 0 : 1;
      }),
    );
}

function passes({ errors, findings }: CheckedFile): boolean {
  return errors.length === 0 && findings.every(({ kind }) => kind !== "unsupported");
}

function findingsOf({ findings }: CheckedFile, wanted: FindingKind): { field: string; message: string }[] {
  return findings.flatMap(({ kind, field, message }) => (kind === wanted ? [{ field, message }] : []));
}

function viewOf(checked: readonly CheckedFile[]): View {
  const files = checked.map((one) => ({
    file: one.file,
    kind: one.kind,
    ok: passes(one),
    errors: one.errors,
    works: findingsOf(one, "works"),
    differs: findingsOf(one, "differs"),
    unsupported: findingsOf(one, "unsupported"),
    warnings: findingsOf(one, "warning"),
  }));
  return {
    document: { ok: checked.every(passes), files },
    rows: files,
    ids: files.flatMap(({ ok, file }) => (ok ? [] : printable(file))),
    notes: [],
    table: ({ style }) => checked.map((one) => textOf(one, style)).join("\n"),
  };
}

function verdictOf(checked: CheckedFile): string {
  if (checked.errors.length > 0) return "invalid";
  if (!passes(checked)) return "some features would be lost";
  return checked.watchesReplacedServers
    ? "ok, but some rules or jobs watch the servers that mon replaces"
    : "ok, no feature is lost";
}

function textOf(checked: CheckedFile, style: Style): string {
  const { file, errors } = checked;
  const line = (colour: Parameters<Style>[0], label: string, text: string): string =>
    `  ${style(colour, label.padEnd(11))}  ${printable(text)}\n`;
  return [
    `${printable(file)}: ${verdictOf(checked)}\n`,
    ...kinds.flatMap(([kind, colour]) =>
      findingsOf(checked, kind).map(({ field, message }) => line(colour, kind, `${field}: ${message}`)),
    ),
    ...errors.map((error) => line("bad", "error", error)),
  ].join("");
}
