import { parseSync, Visitor } from "oxc-parser";

/**
 * Vitest's waits that time out after one second by default. `expect.poll` is not listed, because its timeout is set globally.
 */
const waits: ReadonlySet<string> = new Set(["waitFor", "waitUntil"]);

/**
 * Returns the lines that call `vi.waitFor` or `vi.waitUntil` without a timeout. The default of one second is too short on a
 * busy machine.
 */
export function hastyWaits(path: string, text: string): number[] {
  // Most files have no wait, and need not be parsed.
  if (![...waits].some((wait) => text.includes(wait))) return [];
  const lines: number[] = [];
  new Visitor({
    CallExpression({ callee, arguments: given, start }) {
      const isWait =
        callee.type === "MemberExpression" &&
        callee.object.type === "Identifier" &&
        callee.object.name === "vi" &&
        callee.property.type === "Identifier" &&
        waits.has(callee.property.name);
      if (isWait && given.length < 2) lines.push(text.slice(0, start).split("\n").length);
    },
  }).visit(parseSync(path, text).program);
  return lines;
}
