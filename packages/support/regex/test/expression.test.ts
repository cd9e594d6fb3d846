import fc from "fast-check";
import { RE2JS } from "re2js";
import { describe, expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { compileExpression, findsExpression } from "../src/expression.ts";
import { expressionSize } from "../src/expression-size.ts";

/** The full suite runs four times as many cases. */
const scale = seededCount(1, 4);

const pieces = [
  "a",
  "b",
  "ab",
  "A",
  "_",
  "-",
  "|",
  "|",
  "(",
  ")",
  "(?:",
  ".",
  ".*",
  ".+",
  "*",
  "+",
  "?",
  "{2}",
];
const rarePieces = [
  "[ab]",
  "[(]",
  "[|]",
  "^",
  "$",
  "\\",
  "\\.",
  "\\|",
  "\\\\",
  "\\d",
  "\\Qa|b\\E",
  "\\pL",
  "(?i)",
  "é",
  "\u{1f600}",
  "\n",
  "[^a]",
  ".*?",
  "\\b",
  "\\z",
];
const expression = fc
  .array(fc.oneof({ weight: 4, arbitrary: fc.constantFrom(...pieces) }, fc.constantFrom(...rarePieces)), {
    maxLength: 7,
  })
  .map((parts) => parts.join(""));
const text = fc
  .array(
    fc.constantFrom("a", "b", "ab", "A", "_", "-", ".", "|", "\\", "1", "é", "\u{1f600}", "\n", "(", "$"),
    {
      maxLength: 5,
    },
  )
  .map((parts) => parts.join(""));

function oracle(of: string): RE2JS | undefined {
  try {
    return RE2JS.compile(of, RE2JS.DOTALL);
  } catch {
    return undefined;
  }
}

describe("an expression", () => {
  it("matches what RE2 matches, refuses what RE2 refuses, and lists nothing but all that matches", () => {
    let compared = 0;
    fc.assert(
      fc.property(expression, fc.array(text, { minLength: 1, maxLength: 8 }), (given, texts) => {
        const pattern = oracle(given);
        if (pattern === undefined) {
          expect(() => compileExpression(given)).toThrow();
          return;
        }
        const compiled = compileExpression(given);
        for (const one of [...texts, ...(compiled.literals ?? [])]) {
          compared++;
          expect([one, compiled.matches(one)]).toEqual([one, pattern.matches(one)]);
          expect(compiled.lastSteps).toBeLessThanOrEqual(2 * compiled.size * ([...one].length + 1));
          if (compiled.literals !== undefined) expect(compiled.literals.has(one)).toBe(pattern.matches(one));
        }
      }),
      { numRuns: 750 * scale },
    );
    expect(compared).toBeGreaterThan(750 * scale);
  });

  it("may repeat what stands before its flags", () => {
    expect(compileExpression("ab(?i)*").matches("a")).toBe(true);
  });

  it("is found in what RE2 finds it in", () => {
    fc.assert(
      fc.property(expression, fc.array(text, { minLength: 1, maxLength: 8 }), (given, texts) => {
        let pattern: RE2JS;
        try {
          pattern = RE2JS.compile(given);
        } catch {
          expect(() => findsExpression(given, "")).toThrow();
          return;
        }
        for (const one of texts) expect([one, findsExpression(given, one)]).toEqual([one, pattern.test(one)]);
      }),
      { numRuns: 500 * scale },
    );
    expect(() => findsExpression("(a?){1000}b", "a".repeat(4_096))).toThrow("more than 1000000 steps");
  });

  it.each([
    ["user", ["user"]],
    ["user|system", ["user", "system"]],
    ["(user|system)", ["user", "system"]],
    ["^(?:user|system)$", ["user", "system"]],
    ["sda|", ["sda", ""]],
    ["a\\.b\\|c", ["a.b|c"]],
    ["", [""]],
  ])("that lists texts is not run: %s", (given, literals) => {
    const compiled = compileExpression(given);
    expect([...(compiled.literals ?? [])]).toEqual(literals);
    expect(compiled.size).toBe(0);
  });

  it.each(["web-.*", "web-.+", ".*", ".+", "web-.*|db-.*", "(web-.*|db)"])(
    "that gives the beginning of texts is not run: %s",
    (given) => {
      const compiled = compileExpression(given);
      expect([compiled.size, compiled.literals]).toEqual([0, undefined]);
    },
  );

  it.each(["[ab]", "a?", "a*", "a{2}", "\\d+", "(?i)a", "a.b", ".*a", "(a|b)c", "a(b|c)", "a.*?"])(
    "that says more than that is run: %s",
    (given) => {
      const { size, literals } = compileExpression(given);
      expect([size > 0, literals]).toEqual([true, undefined]);
    },
  );

  it("is refused before it is compiled when that would take long, and its size is told", () => {
    for (const [given, size] of [
      ["((a{30}){30})".repeat(300), "288600"],
      ["(?i)(\\w{1000}){9}x{1,900}", "10819"],
      ["\\pL".repeat(200), "20200"],
    ] as const) {
      const message = `it compiles to about ${size} instructions, more than the 10000 left of 10000`;
      expect(() => compileExpression(given)).toThrow(message);
    }
  });

  it("gives up on a text that takes it too long, and says what that costs", () => {
    const compiled = compileExpression("(a?){1000}a*");
    expect(compiled.matches("a".repeat(100))).toBe(true);
    expect(() => compiled.matches(`${"a".repeat(2_000)}1`)).toThrow(
      "with 4004 instructions after compilation it takes more than 1000000 steps for a value of 2001 characters",
    );
    expect(compiled.lastSteps).toBeLessThan(1_010_000);
  });

  it.each(["\\x{2028}[ab]", "\\Qa{900}{900}\\E[ab]", "[{900}]{9}", "\\{900}", "a{,900}b?"])(
    "is not taken for a large one: %s",
    (given) => {
      expect(expressionSize(given)).toBeLessThan(400);
    },
  );

  it("compiles to about as many instructions as are counted without compiling it", () => {
    fc.assert(
      fc.property(expression, fc.integer({ min: 1, max: 9 }), (given, times) => {
        const repeated = `(${given}){${times}}`;
        const pattern = oracle(repeated);
        if (pattern !== undefined)
          expect(2 * expressionSize(repeated) + 8).toBeGreaterThan(pattern.programSize());
      }),
      { numRuns: 500 * scale },
    );
  });
});
