/// <reference path="./grammar.d.ts" />
import { parser, type SyntaxNode } from "@prometheus-io/lezer-promql";
import { syntaxError } from "./syntax-error.ts";

const strictParser = parser.configure({ strict: true, top: "PromQL" });

/**
 * Replaces valid PromQL that the grammar lacks with text of the same length: the renamed `holt_winters` with another function, `2.` with
 * `20`, and `STEP(` with `step(`. Names and numbers are then read from the original query.
 */
function rewriteUnsupportedSyntax(text: string): string {
  return text
    .replace(/\bholt_winters(?=\s*\()/g, "day_of_month")
    .replace(/(?<=\d)\.(?![\d.])/g, "0")
    .replace(/\b(?:step|range|min_of|max_of)(?=\s*\()/gi, (keyword) => keyword.toLowerCase());
}

/** Limits of the syntax tree cache, which exists because dashboards repeat their queries. Longer queries are not cached. */
const cachedMax = { queries: 256, characters: 1_024 } as const;
const cachedTrees = new Map<string, SyntaxNode>();

/** Returns the grammar's tree of a query. @throws {PromqlError} PROMQL_INVALID */
export function syntaxTree(text: string): SyntaxNode {
  let tree = cachedTrees.get(text);
  if (tree !== undefined) return tree;
  tree = parseTree(text);
  if (text.length > cachedMax.characters) return tree;
  if (cachedTrees.size === cachedMax.queries) cachedTrees.delete(cachedTrees.keys().next().value!);
  // The text may be a slice of a large request, which the cache must not keep alive.
  cachedTrees.set(structuredClone(text), tree);
  return tree;
}

function parseTree(text: string): SyntaxNode {
  try {
    return childrenOf(strictParser.parse(rewriteUnsupportedSyntax(text)).topNode).at(-1)!;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw syntaxError(text, Number(/\d+$/.exec(error.message)?.[0] ?? 0));
  }
}

/** Returns the children of a node, without comments. */
export function childrenOf(node: SyntaxNode): SyntaxNode[] {
  const children: SyntaxNode[] = [];
  for (let child = node.firstChild; child !== null; child = child.nextSibling) {
    if (child.name !== "LineComment") children.push(child);
  }
  return children;
}
