import { parseSync, Visitor } from "oxc-parser";

/** Vitest's waits that give up after a second unless they are told otherwise; `expect.poll` has a bound for all tests. */
const waits: ReadonlySet<string> = new Set(["waitFor", "waitUntil"]);

/**
 * The lines on which a test waits by `vi.waitFor` or `vi.waitUntil` without saying how long: a second, which a busy machine
 * may take for anything.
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
