import fc from "fast-check";
import { expect, it } from "vitest";
import { type BrokerView, decideDown, type Failure } from "../../src/decision/down-decision.ts";

const time = fc.nat(1_000_000);
const failures: fc.Arbitrary<Failure> = fc.record({
  kind: fc.constantFrom("unanswered", "silent"),
  sinceMs: time,
  intervalMs: time,
  isLocal: fc.constant(false),
});
const opinions = fc.constantFrom("up", "down", "pending", "unknown");
const views: fc.Arbitrary<BrokerView> = fc.record({
  nowMs: time,
  doubtTimeoutMs: time,
  isForced: fc.constant(false),
  isIsolated: fc.boolean(),
  rejoinedMs: time,
  reconnectedMs: time,
  explainedUntilMs: time,
  cutOffSinceMs: fc.option(time, { nil: undefined }),
  quietMs: time,
});

it("no doubt but isolation outlasts the deadline (P11)", () => {
  fc.assert(
    fc.property(failures, opinions, views, (failure, opinion, view) => {
      const atDeadline = { ...view, rejoinedMs: 0, nowMs: failure.sinceMs + view.doubtTimeoutMs };
      expect(decideDown(failure, opinion, atDeadline)).toBe(view.isIsolated ? "isolated" : "down");
    }),
  );
});

it("a refused connection and an administrator are never doubted (P11)", () => {
  fc.assert(
    fc.property(failures, opinions, views, (failure, opinion, view) => {
      expect(decideDown({ ...failure, kind: "answered" }, opinion, view)).toBe("down");
      expect(decideDown(failure, opinion, { ...view, isForced: true })).toBe("down");
    }),
  );
});
