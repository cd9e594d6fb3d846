import { describeSchema, type KeyDescription } from "./describe.ts";
import { isEntry, type Schema, type SchemaGroup, type SchemaKey } from "./schema.ts";
import { keyLines } from "./yaml-lines.ts";

const columns = 100;

const header = [
  "# All keys, with their defaults. To set one, remove the # before its name.",
  "# Durations: 500ms, 30s, 36h30m, 7d, 4w. Sizes: 512B, 128MB, 4MiB, 1.5GiB.",
];

/**
 * A YAML file that explains every key of a schema. It is valid as it is and sets nothing: each key is a comment with
 * its default, below the names of its groups. A secret appears as the reference to its file.
 */
export function exampleConfig<C>(schema: Schema<C>): string {
  const described = new Map(describeSchema(schema).map((key) => [key.path, key]));
  const groupLines = (group: SchemaGroup, indent: string): string[] =>
    [...group.children].flatMap(([name, member]) => {
      if (!isEntry(member)) return ["", `${indent}${name}:`, ...groupLines(member, `${indent}  `).slice(1)];
      if (member.secretFile) return [];
      const { schemaKey } = member;
      const explanation = wrapped(
        explained(schemaKey, described.get(schemaKey.path)!),
        columns - indent.length,
      );
      const lines = [...explanation.map((line) => ` ${line}`), ...settingLines(name, schemaKey)];
      return ["", ...lines.map((line) => `${indent}#${line}`)];
    });
  return `${[...header, ...groupLines(schema.root, "")].join("\n")}\n`;
}

function explained({ key }: SchemaKey, described: KeyDescription): string {
  const { description, secret, restart } = described;
  return [
    description,
    secret ? `Takes the path of a file with ${key.type.expected}.` : `Takes ${key.type.expected}.`,
    ...(key.absence.kind === "default" && !secret ? [] : [`Default: ${described.default}.`]),
    ...(restart ? ["A change needs a restart."] : []),
  ].join(" ");
}

function settingLines(name: string, { key: { absence, type, options } }: SchemaKey): string[] {
  if (options.secret === true) return [`${name}File:`];
  return absence.kind === "default" ? keyLines(name, type.toFile(absence.value)) : [`${name}:`];
}

function wrapped(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(/\s+/)) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + word.length < width) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}
