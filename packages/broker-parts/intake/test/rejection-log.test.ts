import { expect, it } from "vitest";
import type { Rejection } from "../src/reason.ts";
import { RejectionLog } from "../src/rejection-log.ts";

function rejection(hostId: string, name: string, message = "expected a number"): Rejection {
  return { reportIndex: 0, hostId, name, reason: "value_nan", field: "", message };
}

it("counts rejections by host and metric, and forgets them an hour after the last one", () => {
  let nowMs = 1_000;
  const log = new RejectionLog(() => nowMs);
  log.add([rejection("a", "x"), rejection("b", "x"), rejection("a", "y")]);
  nowMs = 2_000;
  log.add([rejection("a", "x", "again")]);
  expect(log.recent("a")).toMatchObject([
    { name: "x", count: 2, firstMs: 1_000, lastMs: 2_000, message: "again" },
    { name: "y", count: 1 },
  ]);
  expect(log.recent()).toHaveLength(3);
  nowMs = 3_601_000;
  expect(log.recent()).toMatchObject([{ hostId: "a", name: "x" }]);
});

it("limits its groups without losing count, and evicts the host that was rejected longest ago", () => {
  const log = new RejectionLog(() => 0);
  log.add(Array.from({ length: 100 }, (_, i) => rejection("a", `metric_${i}`)));
  expect(log.recent("a")).toHaveLength(17);
  expect(log.recent("a").at(-1)).toMatchObject({ name: "", count: 84 });
  log.add(Array.from({ length: 500 }, (_, i) => rejection(`host-${i}`, "x")));
  expect(log.recent("a")).toEqual([]);
  expect(log.recent()).toHaveLength(500);
});
