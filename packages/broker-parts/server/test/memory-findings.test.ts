import { describe, expect, it } from "vitest";
import type { MemoryFacts } from "../src/health/facts.ts";
import { memoryFindings } from "../src/health/memory-findings.ts";

const MiB = 2 ** 20;
const nowMs = Date.parse("2027-01-01T06:00:00Z");

function server(name: string, used: number, max: number, problem = ""): MemoryFacts["servers"][number] {
  return { name, bytes: used * MiB, bytesMax: max * MiB, problem };
}

/** A rule whose series grow by some MiB a day, from nothing up to a size. */
function rule(perDay: number, forecast: number): NonNullable<MemoryFacts["growth"]>[number] {
  return { bytes: 0, bytesPerDay: perDay * MiB, forecastBytes: forecast * MiB };
}

function linesOf(servers: MemoryFacts["servers"], growth: MemoryFacts["growth"]): string[] {
  return memoryFindings({ servers, growth }, nowMs).map(({ severity, summary }) => `${severity}: ${summary}`);
}

describe("the memory of Redis", () => {
  it("is no finding while the forecast fits, or without a limit", () => {
    expect(linesOf([server("a", 10, 100)], [rule(10, 80)])).toEqual([]);
    expect(linesOf([server("a", 10, 0)], [rule(10, 800)])).toEqual([]);
  });

  it("is a notice with the date when the forecast exceeds the limit", () => {
    expect(linesOf([server("a", 10, 100)], [rule(10, 200)])).toEqual([
      "notice: redis at a uses 10% of its maxmemory of 100 MiB, and is forecast to reach it on 2027-01-10",
    ]);
  });

  it("grows more slowly once a short retention is reached", () => {
    expect(linesOf([server("a", 10, 100)], [rule(1, 400), rule(10, 70)])[0]).toContain("on 2027-01-21");
  });

  it("names the shard that is full first, by its share of the growth", () => {
    expect(linesOf([server("a", 10, 100), server("b", 30, 90)], [rule(10, 1_000)])[0]).toMatch(
      /redis at b \(and 1 more\) .* on 2027-01-09/,
    );
  });

  it("keeps the notice about one server beside the warning about another", () => {
    expect(linesOf([server("a", 90, 100), server("b", 10, 20)], [rule(10, 1_000)])).toEqual([
      "warning: redis at a uses 90% of its maxmemory of 100 MiB, and is forecast to reach it on 2027-01-02",
      "notice: redis at b uses 50% of its maxmemory of 20 MiB, and is forecast to reach it on 2027-01-11",
    ]);
  });

  it("is a warning from 90%, also without a forecast, until the server refuses writes", () => {
    expect(linesOf([server("a", 89, 100)], undefined)).toEqual([]);
    expect(linesOf([server("a", 90, 100)], undefined)).toEqual([
      "warning: redis at a uses 90% of its maxmemory of 100 MiB",
    ]);
    expect(linesOf([server("a", 101, 100, "OOM")], [rule(10, 200)])).toEqual([]);
  });
});
