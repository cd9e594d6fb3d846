import fc from "fast-check";
import { RE2JS } from "re2js";
import { expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { compileListExpression } from "../src/expression.ts";

const joined = (pieces: readonly string[], minLength: number, maxLength: number, separator = "") =>
  fc.array(fc.constantFrom(...pieces), { minLength, maxLength }).map((parts) => parts.join(separator));

it("matches and refuses what RE2 does, whatever surrounds a list", () => {
  const word = joined(["a", "a", "b", "K", ".", "\\.", "é", "😀"], 1, 3);
  const syntax = String.raw`a b | .* .+ * ? {2} (?i) (?-i) ^ $ \b [|(] []a] [[:alpha:]|] (a|b) \ ( )`;
  const other = fc.oneof(fc.constant(""), joined(syntax.split(" "), 0, 2));
  const separator = fc.constantFrom("|", "|", ".*|", "|.*", "b?|", "$|^");
  const list = fc
    .tuple(fc.array(word, { minLength: 10, maxLength: 16 }), separator)
    .map(([words, between]) => words.join(between));
  const group = fc.tuple(fc.constantFrom("(", "(?:", "(?i:"), other, list, fc.constant(")"));
  const expression = fc
    .array(fc.tuple(other, fc.oneof(list, group), other), { minLength: 1, maxLength: 2 })
    .map((parts) => parts.flat(2).join(""));
  const text = joined([..."aaAbkK\u212a.éÉ😀\n\0\u{100000}"], 0, 4);
  fc.assert(
    fc.property(expression, fc.array(text, { minLength: 20, maxLength: 20 }), (given, texts) => {
      let pattern: RE2JS;
      try {
        pattern = RE2JS.compile(given, RE2JS.DOTALL);
      } catch {
        expect(() => compileListExpression(given)).toThrow();
        return;
      }
      const compiled = compileListExpression(given);
      expect(texts.filter((one) => compiled.matches(one))).toEqual(
        texts.filter((one) => pattern.matches(one)),
      );
    }),
    { numRuns: seededCount(200, 5_000) },
  );
});

const names = Array.from({ length: 2_000 }, (_, i) => `web-${i}\\.example`);
const list = names.join("|");

it.each([
  ["alone", `(${list})`, "web-7.example"],
  ["with a suffix", `(${list})(:\\d+)?`, "web-7.example:9100"],
  ["within a value", `.*(${list}).*`, "http://web-7.example/"],
  ["in either case", `(?i)${list}`, "WEB-7.example"],
  ["twice", `(${list})/(${list})`, "web-1.example/web-7.example"],
  ["with unescaped dots", list.replaceAll("\\", ""), "web-7_example"],
  ["of prefixes", names.join(".*|"), "web-7.example:1"],
])("searches a long list %s in few steps", (_, expression, text) => {
  const compiled = compileListExpression(expression);
  expect([compiled.matches(text), compiled.matches(text.replace("7", "2000"))]).toEqual([true, false]);
  expect(compiled.lastSteps).toBeLessThan(500);
});

it("still limits size and steps", () => {
  expect(() => compileListExpression(`(${list}`)).toThrow("check its brackets");
  expect(() => compileListExpression(`((${list}){99}){99}`)).toThrow("instructions");
  const slow = compileListExpression("(a|aa|b|c|d|e|f|g|){900}");
  expect(() => slow.matches("a".repeat(1_500))).toThrow("more than 1000000 steps");
});
