import { stringify } from "yaml";

/** The lines of YAML that give a key its value: one, or one more for each item of a list. */
export function keyLines(name: string, value: unknown, comment: string = ""): string[] {
  if (!Array.isArray(value) || value.length === 0) return [`${name}: ${inline(value)}${comment}`];
  return [`${name}:${comment}`, ...value.map((item) => `  - ${inline(item)}`)];
}

/** A value on one line. */
function inline(value: unknown): string {
  const options = { collectionStyle: "flow", lineWidth: 0, compat: "yaml-1.1" } as const;
  // Only the newline is removed, because a string may end with white space that YAML does not quote, such as U+00A0.
  const text = stringify(value, options).replace(/\n$/, "");
  // YAML writes a string with line breaks as a block. JSON, which is valid YAML, keeps it on one line.
  return text.includes("\n") ? JSON.stringify(value) : text;
}
