/** The current value of a variable. */
export interface Binding {
  readonly values: readonly string[];
  /** Replaces the values in a query, without escaping. It comes from the board's author, and never from a label or the URL. */
  readonly verbatim?: string | undefined;
  readonly isAll?: boolean;
}

export type Bindings = ReadonlyMap<string, Binding>;

const REFERENCE = /\$(?:\{(\w+)\}|(\w+))/g;
/** A comment, a string with the operator before it, or a reference outside of both. */
const TOKEN = /#.*|(?:(=~|!~|!=|=)\s*)?("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`)|\$(?:\{\w+\}|\w+)/g;

/** Returns the names of the variables that a string mentions. */
export function referencesIn(text: string): string[] {
  return [...text.matchAll(REFERENCE)].map(([, braced, plain]) => (braced ?? plain)!);
}

function replaceReferences(
  text: string,
  bindings: Bindings,
  write: (binding: Binding, name: string) => string,
): string {
  return text.replace(REFERENCE, (reference, braced, name = braced) => {
    const binding = bindings.get(name);
    return binding === undefined ? reference : write(binding, name);
  });
}

function patternOf({ values, verbatim }: Binding): string {
  const pattern = verbatim ?? values.map((value) => value.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");
  return verbatim === undefined && values.length > 1 ? `(?:${pattern})` : pattern;
}

/** Writes the values of variables into a title or a legend. */
export function interpolateText(text: string, bindings: Bindings, allLabel: string): string {
  return replaceReferences(text, bindings, ({ values, isAll }) => (isAll ? allLabel : values.join(", ")));
}

/** Writes the values of variables into a regular expression. */
export function interpolatePattern(pattern: string, bindings: Bindings): string {
  return replaceReferences(pattern, bindings, patternOf);
}

/**
 * Writes the values of variables into PromQL, escaped for their position. Unknown names stay, such as `$__interval` and `$1`.
 *
 * @throws {RangeError} if a value outside a string is not a name, a number or a duration
 */
export function interpolateQuery(query: string, bindings: Bindings): string {
  return query.replace(TOKEN, (token, operator: string | undefined, literal: string | undefined) => {
    if (token.startsWith("#") || !referencesIn(token).some((name) => bindings.has(name))) return token;
    if (literal !== undefined) return interpolateString(operator ?? "", literal, bindings);
    return replaceReferences(token, bindings, ({ values, verbatim, isAll }, name) => {
      if (verbatim !== undefined && !isAll) return verbatim;
      const invalid = values.find((value) => !/^[\w:.]*$/.test(value));
      if (invalid === undefined) return values.join(",");
      throw new RangeError(
        `expected $${name} to be a name, a number or a duration, got ${JSON.stringify(invalid)}: put it in quotes`,
      );
    });
  });
}

function interpolateString(operator: string, literal: string, bindings: Bindings): string {
  // A raw string has no escapes, so it becomes an ordinary one.
  let quoted = literal.startsWith("`") ? JSON.stringify(literal.slice(1, -1)) : literal;
  const quote = quoted[0]!;
  const isList = referencesIn(quoted)
    .flatMap((name) => bindings.get(name) ?? [])
    .some(({ values, isAll }) => isAll || values.length > 1);
  // Equality with several values would match nothing, so it becomes a regular expression.
  const widens = isList && operator.endsWith("=");
  if (widens)
    quoted = quoted.replace(/\$\{\w+\}|\$\w+|(\\\\|[$^.*+?()[\]{}|])|\\./g, (text, special) =>
      special ? `\\\\${text}` : text,
    );
  const written = replaceReferences(quoted, bindings, (binding) =>
    (isList || operator.endsWith("~") ? patternOf(binding) : (binding.values[0] ?? ""))
      .replaceAll("\\", "\\\\")
      .replaceAll(quote, `\\${quote}`)
      .replaceAll("\n", "\\n")
      // The broker would expand `$__interval` in a value.
      .replace(/\$(?=\{?__)/g, "\\x24"),
  );
  return (widens ? `${operator[0]}~` : operator) + written;
}
