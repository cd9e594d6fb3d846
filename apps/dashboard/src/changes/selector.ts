const PAIR = /^([a-zA-Z_]\w*)(!?=)([^"'`{}=~]+)$/;

/** Converts pairs such as `region=eu role=db`, as the console's search fields accept them, to a PromQL selector. Other text stays. */
export function selectorFromText(text: string): string {
  const pairs = text
    .split(/[\s,]+/)
    .filter(Boolean)
    .map((word) => PAIR.exec(word));
  if (pairs.length === 0 || !pairs.every((pair) => pair !== null)) return text;
  return `{${pairs.map(([, name, operator, value]) => `${name}${operator}${JSON.stringify(value)}`).join(", ")}}`;
}
