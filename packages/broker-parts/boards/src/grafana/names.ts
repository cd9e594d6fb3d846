/** Matches the names of series and columns. The broker never runs a regular expression from a file, so it reads only simple ones. */

/** Whether one of some names matches a pattern. Returns undefined unless the pattern consists of alternatives of literal text. */
export function matchesPattern(pattern: string, names: readonly string[]): boolean | undefined {
  if (pattern.length > 1_000) return undefined;
  // Grafana anchors a pattern that has no slashes.
  const [, body = `^${pattern}$`, flags = ""] = /^\/(.*)\/([a-z]*)$/s.exec(pattern) ?? [];
  const [, before = "", choices = body, after = ""] =
    /^([^()|]*)(?<!\\)\((?:\?:)?([^()]*)\)([^()|]*)$/.exec(body) ?? [];
  const alternatives = choices
    .split("|")
    .map((choice) => `${before}${choice}${after}`.replace(/^\^*\.\*|\.\*\$*$/g, ""));
  if (alternatives.some((each) => /[\\.*+?()[\]{}]/.test(each.replace(/\\\W/g, "")))) return undefined;
  const folded = (text: string): string => (flags.includes("i") ? text.toLowerCase() : text);
  const literals = alternatives.map((each) =>
    folded(
      each
        .replace(/\\(\W)/g, "$1")
        .replace(/^\^\^/, "^")
        .replace(/\$\$$/, "$"),
    ),
  );
  return literals.some((literal) => names.some((name) => folded(`^${name}$`).includes(literal)));
}

/** Like {@link matchesPattern}, for the options that hold either a name or a pattern between slashes. */
export function matchesNameOrPattern(text: string, names: readonly string[]): boolean | undefined {
  return /^\/.+\/[a-z]*$/s.test(text) ? matchesPattern(text, names) : names.includes(text);
}

/** Whether the names that a legend gives depend on labels or variables. */
export function isDynamic(legend: string): boolean {
  return legend === "" || /\{\{|\$/.test(legend);
}
