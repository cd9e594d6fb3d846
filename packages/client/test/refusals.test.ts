import { expect, test } from "vitest";
import { VirtualClock } from "../../../tools/harness/virtual-clock.ts";
import { createClient } from "../src/index.ts";
import { RefusalPatience } from "../src/refusal-patience.ts";
import { TestBroker } from "./broker.ts";

const none = { reports: 0, samples: 0 };
const refused = { acked: none, rejected: none, refused: [0], rejections: [] };
const stored = { acked: { reports: 1, samples: 1 }, rejected: none, refused: [1], rejections: [] };

test("a broker that answers and stores nothing is left for one that stores", async () => {
  const refusals = [{ reportIndex: 0, message: "expected 2 live members, got fewer" }];
  await using cutOff = await TestBroker.start({ outcome: () => ({ refusals, retryDelayMs: 1_000 }) });
  await using sound = await TestBroker.start();
  const clock = new VirtualClock();
  // All other timeouts are longer than the time that the test advances.
  const hour = 3_600_000;
  const patient = {
    silenceTimeoutMs: hour,
    connectTimeoutMs: hour,
    ackTimeoutMs: hour,
    pingIntervalMs: hour,
  };
  const client = createClient(
    { brokers: [cutOff.url, sound.url], ...patient, stopTimeoutMs: 0 },
    { clock, random: { next: () => 1 - Number.EPSILON } },
  );
  const codes: (string | undefined)[] = [];
  client.on("disconnected", ({ error }) => codes.push(error?.code));
  client.start();
  client.report({ hostId: "a", samples: [{ name: "m", value: 1 }] });
  for (let turn = 0; turn < 100_000 && client.ledger.reports.acked === 0; turn++) {
    clock.advanceSync(10);
    await new Promise(setImmediate);
  }
  expect(codes).toEqual(["CLIENT_REFUSED"]);
  expect(cutOff.requests.length).toBeGreaterThan(2);
  expect(sound.hostIds).toEqual(["a"]);
  await client.stop();
});

test("while all brokers refuse, a client moves ever more rarely, and soon again after one has stored something", () => {
  const patience = new RefusalPatience({ next: () => 0.5 });
  const moves: number[] = [];
  for (let nowMs = 0; nowMs < 300_000; nowMs += 500) if (patience.isOver(refused, nowMs)) moves.push(nowMs);
  expect(moves.length).toBeLessThan(12);
  expect(moves[0]).toBe(3_000);
  expect(patience.isOver(stored, 300_000)).toBe(false);
  expect(patience.isOver(refused, 301_000)).toBe(false);
  expect(patience.isOver(refused, 304_000)).toBe(true);
});
