import { expect, it, vi } from "vitest";
import { ConnectionRefusals } from "../src/ports/connection-refusals.ts";

it("logs each kind of refusal once a minute, and lists it until five minutes after the last one", () => {
  let nowMs = 0;
  const warn = vi.fn();
  const refusals = new ConnectionRefusals(() => nowMs, { warn });
  const write = {
    refused: "write",
    limit: "connectionsMax",
    max: 10,
    address: "127.0.0.1",
    port: 7480,
  } as const;
  refusals.add({ ...write, refused: "connection" });
  for (nowMs of [0, 59_999, 60_000]) refusals.add(write);
  expect(warn.mock.calls.map(([{ count }, message]) => [count, message])).toEqual([
    [1, "closed a connection at limits.connectionsMax"],
    [1, "refused a write near limits.connectionsMax"],
    [3, "refused a write near limits.connectionsMax"],
  ]);
  nowMs = 359_999;
  expect(refusals.facts).toEqual([{ ...write, count: 3 }]);
  nowMs = 360_000;
  expect(refusals.facts).toEqual([]);
  refusals.add(write);
  expect(refusals.facts).toEqual([{ ...write, count: 1 }]);
});
