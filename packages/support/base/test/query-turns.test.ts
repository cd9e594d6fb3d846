import { describe, expect, it, vi } from "vitest";
import { QueryTurns, shortTurnsMax, turnsPerQuantum } from "../src/node/query-turns.ts";

function setUp() {
  let nowMs = 0;
  const immediates: (() => void)[] = [];
  const turns = new QueryTurns({ now: () => nowMs, setImmediate: (callback) => immediates.push(callback) });
  const ran: string[] = [];
  return {
    turns,
    ran,
    immediates,
    /** Starts a query that needs a number of turns. */
    async start(name: string, count: number, signal?: AbortSignal) {
      for (let i = 0; i < count; i++) {
        await turns.next(signal, 1);
        ran.push(name);
        nowMs += 1;
      }
    },
    async loop(count: number, otherWorkMs = 0) {
      for (let i = 0; i < count; i++) {
        nowMs += otherWorkMs;
        for (const callback of immediates.splice(0)) await callback();
      }
    },
  };
}

const newSignal = () => new AbortController().signal;

describe("QueryTurns", () => {
  it("resumes one query in each turn of the event loop, and then lets the loop sleep", async () => {
    const { start, loop, ran, immediates } = setUp();
    for (const name of "abc") void start(name, 2);
    await loop(4);
    expect(ran.join("")).toBe("abca");
    await loop(2);
    expect(immediates).toEqual([]);
  });

  it("lets other work go first, for a limited time", async () => {
    const { start, loop, ran } = setUp();
    void start("a", 100);
    await loop(3, 2);
    expect(ran).toHaveLength(0);
    await loop(9, 2);
    expect(ran).toHaveLength(3);
  });

  it("gives background work one turn in sixteen while a query waits, and otherwise all", async () => {
    const { turns, start, loop, ran } = setUp();
    const step = () => turns.nextInBackground().then(() => ran.push("b"));
    for (let i = 0; i < 3; i++) void step();
    void start("q", 18);
    await loop(21);
    expect(ran.join("")).toBe(`${"q".repeat(15)}bqqqbb`);
  });

  it("pauses only long queries, and lets the loop sleep meanwhile", async () => {
    const { turns, start, loop, ran, immediates } = setUp();
    const [query, rule] = [newSignal(), newSignal()];
    turns.register(query, {});
    turns.register(rule, { isRule: true });
    const count = 2 * shortTurnsMax;
    const turnsOf = (): number[] => [..."qrf"].map((name) => ran.filter((one) => one === name).length);
    const pause = turns.pause();
    void start("q", count, query);
    void start("r", count, rule);
    void start("f", count, newSignal());
    await loop(4 * count);
    expect([turnsOf(), immediates]).toEqual([[shortTurnsMax - 1, count, count], []]);
    pause[Symbol.dispose]();
    await loop(count);
    expect(turnsOf()).toEqual([count, count, count]);
  });

  it("pauses reads for other brokers too, if asked to, but no rules", async () => {
    const { turns, start, loop, ran } = setUp();
    const rule = newSignal();
    turns.register(rule, { isRule: true });
    const count = 2 * shortTurnsMax;
    const turnsOf = (): number[] => [..."ro"].map((name) => ran.filter((one) => one === name).length);
    const pause = turns.pause("work");
    void start("r", count, rule);
    void start("o", count, newSignal());
    await loop(4 * count);
    expect([turnsOf(), turns.isPaused]).toEqual([[count, shortTurnsMax - 1], false]);
    pause[Symbol.dispose]();
    await loop(count);
    expect(turnsOf()).toEqual([count, count]);
  });

  it("runs rules, then short queries, then long ones", async () => {
    const { turns, start, loop, ran } = setUp();
    void start("long", 100, newSignal());
    await loop(shortTurnsMax);
    const rule = newSignal();
    turns.register(rule, { isRule: true });
    void start("short", 2, newSignal());
    void start("rule", 2, rule);
    await loop(5);
    expect(ran.slice(-5)).toEqual(["rule", "rule", "short", "short", "long"]);
  });

  it("lets long queries alternate by quantum, and not by turn", async () => {
    const { start, loop, ran } = setUp();
    for (const name of "ab") void start(name, 4 * turnsPerQuantum, newSignal());
    const recentTurnsOf = (name: string) => ran.slice(-64).filter((one) => one === name).length;
    await loop(turnsPerQuantum - 32);
    expect(recentTurnsOf("a")).toBe(60);
    await loop(turnsPerQuantum);
    expect(recentTurnsOf("b")).toBe(60);
  });

  it("does not let a rule starve the other queries", async () => {
    const { turns, start, loop, ran } = setUp();
    const rule = newSignal();
    turns.register(rule, { isRule: true });
    void start("rule", 100, rule);
    void start("long", 100);
    await loop(80);
    expect(ran.filter((name) => name === "long")).toHaveLength(5);
  });

  it("reports once that a query is long, and does not count shared work", () => {
    const { turns } = setUp();
    const [signal, onLong] = [newSignal(), vi.fn()];
    turns.register(signal, { onLong });
    for (let i = 0; i < 2 * shortTurnsMax; i++) void turns.next(signal, 0);
    expect(onLong).not.toHaveBeenCalled();
    for (let i = 0; i < 2 * shortTurnsMax; i++) void turns.next(signal, 1);
    expect(onLong).toHaveBeenCalledOnce();
  });
});
