import { parseSync, Visitor } from "oxc-parser";

/** The Vitest functions that declare a test. */
const testFunctions: ReadonlySet<string> = new Set(["it", "test"]);

/**
 * Returns the titles of a file's tests as written in the source, including forms such as `it.each(…)(title, …)`.
 *
 * @throws {Error} when the file has a syntax error
 */
export function testTitles(path: string, text: string): Set<string> {
  const { program, errors } = parseSync(path, text);
  if (errors[0] !== undefined) throw new Error(`${path}: ${errors[0].message}`);
  const titles = new Set<string>();
  new Visitor({
    CallExpression({ callee, arguments: [title] }) {
      const isText = title?.type === "Literal" || title?.type === "TemplateLiteral";
      if (isText && testFunctions.has(rootOf(callee))) titles.add(text.slice(title.start + 1, title.end - 1));
    },
  }).visit(program);
  return titles;
}

/** Returns the identifier at the start of a chain of calls and member accesses. */
function rootOf(node: object): string {
  // The parser's node types are a closed union, and following the chain is easier with an open type.
  const { type, name, object, callee } = node as Readonly<Record<string, unknown>>;
  if (type === "Identifier") return String(name);
  const next = object ?? callee;
  return typeof next === "object" && next !== null ? rootOf(next) : "";
}
