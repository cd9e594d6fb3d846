/** What parsing a Unicode class such as `\pL` costs, in instructions: it lists hundreds of ranges. Repeating it costs no more. */
const unicodeClassSize = 100;

const repetition = /\{(\d+)(?:,(\d*))?\}/y;
/** A quotation, a character or a class by its name or number, or a single character. */
const escapeSequence = /\\(?:Q.*?(?:\\E|$)|[pPx]\{[^}]*\}|[pP].|.|$)/sy;
const groupHead = /\?(?:P?<[^>]*>|[A-Za-z-]*:?)/y;
const unicodeClass = /\\[pP]/g;

/**
 * How many instructions an expression compiles to, about, and never much less: counted without compiling it, because
 * counts in braces multiply, and a few characters can stand for a million.
 */
export function expressionSize(expression: string): number {
  /** Sizes of what stands before in the groups around. */
  const outer: number[] = [];
  let size = 0;
  /** Of what a quantifier would repeat. */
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

/** Where a class in brackets ends; a bracket that closes it does not do so in the first place. */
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
