import { expect, it } from "vitest";
import type { Rejection } from "../src/reason.ts";
import { RejectionLog } from "../src/rejection-log.ts";

function rejection(hostId: string, name: string, message = "expected a number"): Rejection {
  return { reportIndex: 0, hostId, name, reason: "value_nan", field: "", message };
}

const entriesOf = (log: RejectionLog, hostId: string) =>
  log.entries().filter((entry) => entry.hostId === hostId);

it("counts rejections by host and metric, and forgets them an hour after the last one", () => {
  let nowMs = 1_000;
  const log = new RejectionLog(() => nowMs);
  log.add([rejection("a", "x"), rejection("b", "x"), rejection("a", "y")]);
  nowMs = 2_000;
  log.add([rejection("a", "x", "again")]);
  expect(entriesOf(log, "a")).toMatchObject([
    { name: "x", cause: "value_nan", count: 2, firstMs: 1_000, lastMs: 2_000, message: "again" },
    { name: "y", count: 1 },
  ]);
  expect(log.entries()).toHaveLength(3);
  nowMs = 3_601_000;
  expect(log.entries()).toMatchObject([{ hostId: "a", name: "x" }]);
});

it("limits its groups without losing count, and evicts the host that was rejected longest ago", () => {
  const log = new RejectionLog(() => 0);
  log.add(Array.from({ length: 100 }, (_, i) => rejection("a", `metric_${i}`)));
  expect(entriesOf(log, "a")).toHaveLength(17);
  expect(entriesOf(log, "a").at(-1)).toMatchObject({ name: "", count: 84 });
  log.add(Array.from({ length: 500 }, (_, i) => rejection(`host-${i}`, "x")));
  expect(entriesOf(log, "a")).toEqual([]);
  expect(log.entries()).toHaveLength(500);
});

function refuse(log: RejectionLog, address: string, cause = "unauthenticated"): void {
  log.record(cause, 1, { protocol: "otlp", address, message: "" });
}

it("sums up thousands of senders under the same five names, and keeps other causes", () => {
  const log = new RejectionLog(() => 0);
  refuse(log, "::ffff:127.0.0.9", "malformed");
  for (let i = 0; i < 4_000; i++) refuse(log, `a${i % 2_000}`);
  expect(
    log
      .summary()
      .map(({ address, count }) => `${address}=${count}`)
      .join(" "),
  ).toBe("127.0.0.9=1 a0=2 a1=2 a2=2 a3=2 a4=2 =3990");
  expect(log.totals().map(({ count }) => count)).toEqual([1, 4_000]);
});

it("gives the place of an idle sender to a new one", () => {
  let nowMs = 0;
  const log = new RejectionLog(() => nowMs);
  for (const address of "abcde") refuse(log, address);
  nowMs = 601_000;
  for (const address of "af") refuse(log, address);
  expect(log.summary().map(({ address }) => address)).toEqual([..."acdef"]);
});

it("does not show a rejection as current after the clock was set back", () => {
  let nowMs = 86_400_000;
  const log = new RejectionLog(() => nowMs);
  refuse(log, "a");
  nowMs = 0;
  expect([log.summary(), log.entries()]).toEqual([[], []]);
});
