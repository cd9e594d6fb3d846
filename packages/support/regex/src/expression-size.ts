/** What parsing a Unicode class such as `\pL` costs, in instructions: it lists hundreds of ranges. Repeating it costs no more. */
const unicodeClassSize = 100;

const repetition = /\{(\d+)(?:,(\d*))?\}/y;
/** Matches a backslash sequence: quoted text, a named or numbered character or class, or a single character. */
const escapeSequence = /\\(?:Q.*?(?:\\E|$)|[pPx]\{[^}]*\}|[pP].|.|$)/sy;
const groupHead = /\?(?:P?<[^>]*>|[A-Za-z-]*:?)/y;
const unicodeClass = /\\[pP]/g;

/**
 * Estimates how many instructions an expression compiles to, and never underestimates by much. It avoids compiling, because
 * nested repetition counts multiply, and a few characters can expand to a million instructions.
 */
export function expressionSize(expression: string): number {
  /** The size so far of each enclosing group. */
  const outer: number[] = [];
  let size = 0;
  /** The size of the last item, which a quantifier would repeat. */
  let last = 0;
  const add = (own: number): void => {
    last = own;
    size += own;
  };
  for (let i = 0; i < expression.length; ) {
    const character = expression[i]!;
    const repeated = character === "{" ? matchAt(repetition, expression, i) : undefined;
    if (repeated !== undefined) {
      const least = Number(repeated[1]);
      const times = Math.max(1, least, Number(repeated[2] ?? 0));
      const repeatedSize = last * times + times - least;
      size += repeatedSize - last;
      last = repeatedSize;
      i += repeated[0].length;
    } else if (character === "(") {
      outer.push(size);
      size = 0;
      i += 1 + (matchAt(groupHead, expression, i + 1)?.[0].length ?? 0);
    } else if (character === ")") {
      const group = size + 2;
      size = outer.pop() ?? 0;
      add(group);
      i++;
    } else if (character === "[") {
      const end = endOfClass(expression, i);
      const listed = expression.slice(i, end).match(unicodeClass)?.length ?? 0;
      size += unicodeClassSize * listed;
      add(1);
      i = end;
    } else if (character === "\\") {
      const [escaped] = matchAt(escapeSequence, expression, i)!;
      if (escaped.startsWith("\\Q")) size += escaped.length;
      if (/^\\p/i.test(escaped)) size += unicodeClassSize;
      add(1);
      i += escaped.length;
    } else {
      // A quantifier adds a choice to what it repeats.
      if ("*+?".includes(character)) last++;
      else last = 1;
      size++;
      i++;
    }
  }
  return outer.reduce((sum, before) => sum + before, size);
}

function matchAt(pattern: RegExp, text: string, index: number): RegExpExecArray | undefined {
  pattern.lastIndex = index;
  return pattern.exec(text) ?? undefined;
}

/** Returns the end of a character class. A `]` at the start of the class is a literal. */
function endOfClass(expression: string, start: number): number {
  let i = start + 1;
  if (expression[i] === "^") i++;
  if (expression[i] === "]") i++;
  for (; i < expression.length && expression[i] !== "]"; i++) {
    if (expression[i] === "\\") i++;
    else if (expression.startsWith("[:", i)) i = Math.max(i, expression.indexOf(":]", i) + 1);
  }
  return i + 1;
}
