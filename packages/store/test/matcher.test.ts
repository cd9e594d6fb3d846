import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compileMatchers, type Matcher } from "../src/index.ts";
import { compileShortMatchers, type MatchType, matcherLimits } from "../src/matcher/matcher.ts";
import { check } from "./support/check.ts";

const series = {
  name: "node_cpu_seconds_total",
  labels: [
    { name: "cpu", value: "0" },
    { name: "mode", value: "user" },
  ],
};

function matches(label: string, type: MatchType, value: string, of = series): boolean {
  const compiled = compileMatchers([{ label, type, value }]);
  return compiled.matchesSeries(of);
}

describe("matchers", () => {
  it.each<[label: string, type: MatchType, value: string, expected: boolean]>([
    ["mode", "=", "user", true],
    ["mode", "=", "use", false],
    ["mode", "!=", "user", false],
    ["mode", "!=", "idle", true],
    ["mode", "=~", "user|system", true],
    ["mode", "=~", "us.*", true],
    ["mode", "!~", "us.*", false],
    ["mode", "!~", "idle", true],
    ["__name__", "=", "node_cpu_seconds_total", true],
    ["__name__", "=~", "node_(cpu|disk)_.+", true],
    ["__name__", "!~", "up", true],
  ])("compare labels and names: {%s%s%j} is %s", (label, type, value, expected) => {
    expect(matches(label, type, value)).toBe(expected);
  });

  it("compare a label that a series does not have as the empty text", () => {
    expect(matches("device", "=", "")).toBe(true);
    expect(matches("device", "=~", ".*")).toBe(true);
    expect(matches("device", "=~", "sda|")).toBe(true);
    expect(matches("device", "!=", "")).toBe(false);
    expect(matches("device", "=~", ".+")).toBe(false);
    expect(matches("device", "!~", ".+")).toBe(true);
    expect(matches("mode", "=", "")).toBe(false);
  });

  it.each([
    ["a part", "se", false],
    ["a part with anchors of its own", "^se$", false],
    ["alternatives of which one is a part", "us|zzz", false],
    ["the whole with anchors of its own", "^user$", true],
  ])("match whole values only: %s", (_what, value, expected) => {
    expect(matches("mode", "=~", value)).toBe(expected);
  });

  it("tell whether they run an expression", () => {
    const [texts, expression] = ["user|system", "us.*r"].map((value) =>
      compileMatchers([{ label: "mode", type: "=~", value }]),
    );
    expect(texts!.onSeries).toMatchObject([{ size: 0 }]);
    expect(expression!.onSeries[0]!.size).toBeGreaterThan(0);
  });

  it("let a dot stand for a line break, and a flag in the expression change case", () => {
    const of = { name: "a", labels: [{ name: "x", value: "One\ntwo" }] };
    expect(matches("x", "=~", "One.two", of)).toBe(true);
    expect(matches("x", "=~", "(?i)ONE\\ntwo", of)).toBe(true);
    expect(matches("x", "=~", "\\pL+\\s\\pL+", of)).toBe(true);
  });

  it("keep conditions on the host apart", () => {
    const compiled = compileMatchers([
      { label: "__host__", type: "=~", value: "web-.*" },
      { label: "__host__", type: "!=", value: "web-2" },
      { label: "mode", type: "=", value: "user" },
    ]);
    expect(["web-1", "web-2", "db-1"].map((hostId) => compiled.matchesHost(hostId))).toEqual([
      true,
      false,
      false,
    ]);
    expect(compiled.matchesSeries(series)).toBe(true);
  });

  it("must all hold", () => {
    const condition = fc.record<Matcher>({
      label: fc.constantFrom("cpu", "mode", "device", "__name__"),
      type: fc.constantFrom<MatchType>("=", "!=", "=~", "!~"),
      value: fc.constantFrom("0", "user", "", ".*", "us.r", series.name),
    });
    check(
      fc.property(fc.array(condition, { maxLength: 5 }), (matchers) => {
        const each = matchers.map(({ label, type, value }) => matches(label, type, value));
        expect(compileMatchers(matchers).matchesSeries(series)).toBe(each.every(Boolean));
      }),
    );
  });

  it.each([
    ["an expression that is none", "("],
    ["a look-ahead, which RE2 does not have", "(?=a)"],
    ["a back-reference, which RE2 does not have", "(a)\\1"],
    ["a repeat beyond RE2's limit", "a{1001}"],
    ["repeats of repeats that grow beyond all bounds", "((a{100}){100}){100}"],
  ])("refuse %s, naming it", (_what, value) => {
    const compile = (): unknown => compileMatchers([{ label: "mode", type: "=~", value }]);
    expect(compile).toThrow(expect.objectContaining({ code: "STORE_MATCHER_INVALID" }));
    expect(compile).toThrow(`expected a regular expression of RE2 for mode, got ${value}: `);
  });

  it("share a bound on what their expressions compile to", () => {
    const large: Matcher = { label: "mode", type: "=~", value: "[ab]{900}" };
    expect(compileMatchers(Array.from({ length: 11 }, () => large)).matchesSeries(series)).toBe(false);
    expect(() => compileMatchers(Array.from({ length: 12 }, () => large))).toThrow(
      "it compiles to about 900 instructions, more than the 78 left of 10000 for all expressions",
    );
  });

  it("refuse a series for whose label an expression takes too long, naming the expression", () => {
    const of = { name: "a", labels: [{ name: "x", value: `${"a".repeat(2_000)}1` }] };
    expect(() => matches("x", "!~", "(a?){1000}a*", of)).toThrow(
      expect.objectContaining({
        code: "STORE_MATCHER_INVALID",
        message: expect.stringContaining("for x, got (a?){1000}a*: with 4004 instructions after compilation"),
      }),
    );
  });

  it("refuse a type that is none", () => {
    // A JavaScript caller can pass any string.
    const type = "<" as MatchType;
    expect(() => matches("mode", type, "a")).toThrow(
      expect.objectContaining({
        code: "STORE_MATCHER_INVALID",
        message: "expected =, !=, =~ or !~ for mode, got <",
      }),
    );
  });

  it("refuse more conditions, and longer ones, than their limits", () => {
    const matcher: Matcher = { label: "mode", type: "=", value: "user" };
    const many = (count: number): Matcher[] => Array.from({ length: count }, () => matcher);
    const long = (length: number): Matcher[] => [{ ...matcher, value: "a".repeat(length) }];
    expect(compileMatchers(many(matcherLimits.matchers)).matchesSeries(series)).toBe(true);
    expect(compileMatchers(long(2_097_152)).matchesSeries(series)).toBe(false);
    for (const [matchers, message] of [
      [many(matcherLimits.matchers + 1), "expected at most 65 matchers, got 66"],
      [long(2_097_153), "expected a value of at most 2097152 characters for mode, got 2097153"],
    ] as const) {
      expect(() => compileMatchers(matchers)).toThrow(
        expect.objectContaining({ code: "STORE_MATCHER_INVALID", message }),
      );
    }
  });

  it("answer a pattern that takes a backtracking engine for ever in time linear in the value", () => {
    const of = (length: number): typeof series => ({
      name: "a",
      labels: [{ name: "x", value: `${"a".repeat(length)}!` }],
    });
    const compiled = compileMatchers([{ label: "x", type: "=~", value: "(a+)+|(a|a)*|(a*)*b" }]);
    // A backtracking engine would take 2^2048 steps here.
    expect(compiled.matchesSeries(of(2_048))).toBe(false);
  });
});

describe("a long list", () => {
  const list = Array.from({ length: 2_000 }, (_, i) => `pod-${i}`).join("|");
  const matching = (value: string): Matcher[] => [{ label: "pod", type: "=~", value }];

  it("is compiled once, until others replace it", () => {
    const literals = (value: string) => compileMatchers(matching(value)).onSeries[0]!.literals;
    const first = literals(list);
    expect(first?.size).toBe(2_000);
    expect(literals(list)).toBe(first);
    for (let i = 0; i < 64; i++) literals("a".repeat(300 + i));
    expect(literals(list) === first).toBe(false);
  });

  it("is not accepted for storage", () => {
    expect(() => compileShortMatchers(matching(list))).toThrow("at most 4096 characters");
  });

  it("is not quoted whole in an error", () => {
    expect(() => compileMatchers(matching(`(${list}`))).toThrow(/^.{1,700}$/);
  });
});
