import { describe, expect, it } from "vitest";
import { format, PromqlError, parse, queryInstant } from "../src/index.ts";
import { parseSelector } from "../src/syntax/parse.ts";
import { MemorySource } from "./support/memory-source.ts";

/** An expression with every operator in parentheses. */
function grouped(query: string): string {
  const shown = (part: ReturnType<typeof parse>): string => {
    if (part.kind === "binary") return `(${shown(part.left)} ${part.operator} ${shown(part.right)})`;
    if (part.kind === "unary") return `(${part.operator}${shown(part.body)})`;
    return format(part);
  };
  return shown(parse(query));
}

function errorOf(query: string): PromqlError {
  try {
    parse(query);
  } catch (error) {
    if (error instanceof PromqlError) return error;
    throw error;
  }
  throw new Error(`${query.slice(0, 80)} is valid`);
}

describe("precedence", () => {
  it.each([
    ["a + b * c", "(a + (b * c))"],
    ["a ^ b ^ c", "(a ^ (b ^ c))"],
    ["-2 ^ 2", "(-(2 ^ 2))"],
    ["2 * -a ^ 2", "(2 * (-(a ^ 2)))"],
    ["-a * b", "((-a) * b)"],
    ["a or b and c == d", "(a or (b and (c == d)))"],
    ["a + b offset 5m * c", "(a + (b offset 5m * c))"],
    ["-a @ 5", "(-a @ 5.000)"],
    ["a / b @ end() - c", "((a / b @ end()) - c)"],
  ])("of %s", (query, expected) => {
    expect(grouped(query)).toBe(expected);
  });
});

describe("an error names the place, and what to write", () => {
  it.each([
    ["sum(rate(x[5m])", "1:4", "unclosed left parenthesis"],
    ["a{b='c}", "1:5", "unterminated quoted string"],
    ["up\n  && down", "2:3", "PromQL writes and"],
    ["up = 1", "1:4", "PromQL writes =="],
    ["(a]", "1:3", "needs a closing )"],
    ["raet(x[5m])", "1:1", "did you mean rate()?"],
    ["rate(x)", "1:6", "expected type range vector, got instant vector"],
    ["sum(x)[5m]", "1:1", "write a subquery"],
    ["x offset 1m offset 2m", "1:1", "offset may not be set multiple times"],
    ["{a=''}", "1:1", "at least one non-empty matcher"],
    ["1 > 2", "1:1", "write > bool"],
    ["1 </ 2", "1:1", "its left side must be native histograms"],
    ["x anchored", "1:3", "newer than Prometheus 2.42"],
    ["", "1:1", "no expression found"],
  ])("%s", (query, place, message) => {
    expect(errorOf(query).message).toMatch(`${place}: parse error: `);
    expect(errorOf(query).message).toContain(message);
  });
});

it("shows how to write a bare label condition as a selector", () => {
  expect(() => parseSelector("region=eu")).toThrow('needs braces and quotes: {region="eu"}');
  expect(() => parseSelector('job=~"api.*"')).toThrow('{job=~"api.*"}');
});

describe("a query that is too large", () => {
  it("has more than 250 levels", async () => {
    const nested = `${"abs(".repeat(240)}vector(-1)${")".repeat(240)}`;
    expect(await queryInstant(new MemorySource(), nested, 0)).toMatchObject({ samples: [{ value: 1 }] });
    const chain = `vector(0)${" + vector(1)".repeat(240)}`;
    expect(await queryInstant(new MemorySource(), chain, 0)).toMatchObject({ samples: [{ value: 240 }] });
  });

  it.each([
    ["characters", "a".repeat(70_000)],
    ["strings outside of matchers", `label_join(a, "b", "${"c".repeat(70_000)}")`],
    ["matchers", `a{b=~"${"c".repeat(4_194_304)}"}`],
    ["parentheses", "(".repeat(30_000)],
    ["operators", `1${"+1".repeat(30_000)}`],
    ["operators that the grammar still takes", `1${"+1".repeat(300)}`],
    ["signs", `${"-".repeat(30_000)}1`],
    ["functions", `${"abs(".repeat(2_000)}x${")".repeat(2_000)}`],
  ])("is refused for its %s", (_, query) => {
    expect(errorOf(query).message).toMatch(/more than (?:250 levels|65536|4194304)/);
  });
});
