/**
 * Returns the condition of the `runIf` or `skipIf` that declares a test or suite, as the source has it.
 *
 * @param line - where Vitest locates the declaration, counted from 1; a formatter may have put the condition a few lines earlier
 */
export function skipCondition(source: string, line: number): string | undefined {
  const lines = source.split("\n");
  const first = lines.findLastIndex((text, index) => index < line && /^\s*(it|test|describe)\b/.test(text));
  const declaration = lines.slice(Math.max(first, 0), line + 3).join(" ");
  const call = /^\s*\w+(?:\s*\.\w+)*?\s*\.(runIf|skipIf)\(/.exec(declaration);
  if (call === null) return undefined;
  let end = call[0].length;
  for (let depth = 1; depth > 0 && end < declaration.length; end++)
    depth += Number(declaration[end] === "(") - Number(declaration[end] === ")");
  const condition = declaration
    .slice(call[0].length, end - 1)
    .replaceAll(/\s+/g, " ")
    .trim();
  return `${call[1] === "runIf" ? "needs" : "not run if"} ${condition}`;
}
