import path from "node:path";

/**
 * Compiles the last segment of a path as Go's `filepath.Match` does. Returns undefined if it is malformed. Node's `glob` is not used,
 * because it treats a folder that cannot be read as empty, which would remove its targets.
 */
export function filePatternOf(pattern: string): RegExp | undefined {
  const source = path.basename(pattern).replace(/\[.+?\]|\\.|\*+|[?.+^${}()|]/g, (part) => {
    if (part.startsWith("*")) return ".*";
    if (part === "?") return ".";
    return part.length === 1 ? `\\${part}` : part.replace(/\\(?=\w)/g, "");
  });
  try {
    return new RegExp(`^${source}$`, "s");
  } catch {
    // A character class is not closed, or has a reversed range.
    return undefined;
  }
}
