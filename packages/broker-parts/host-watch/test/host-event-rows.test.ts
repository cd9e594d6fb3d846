import { create } from "@bufbuild/protobuf";
import { TellOfHostsRequestSchema } from "@mon/proto/internal";
import { expect, it } from "vitest";
import type { HostEvent } from "../src/host-event.ts";
import { eventMessage } from "../src/host-event-message.ts";
import { packEvents, unpackEvents } from "../src/host-event-rows.ts";

const key = "web-1";
const seen = { source: "report", hostId: key, kind: "sender", leaseMs: 9, atMs: 5 } as const;
const events: readonly HostEvent[] = [
  { key, is: "sighting", sighting: { ...seen, origin: "own", sender: "Prometheus" } },
  { key, is: "sighting", sighting: { ...seen, agentVersion: "0.6.0" } },
  { key, is: "report", report: { atMs: 5, delayMs: -2, known: { intervalMs: 15_000, ageMs: 60_000 } } },
  { key, is: "report", report: { atMs: 6, delayMs: 0, isLast: true } },
  { key, is: "heartbeat", atMs: 7 },
];

it("rows carry the same events as the messages that 0.5.0 sends, in the same order", () => {
  const packed = create(TellOfHostsRequestSchema, packEvents(events));
  const plain = create(TellOfHostsRequestSchema, { words: events.map(eventMessage) });
  const withoutFalse = (all: unknown): unknown =>
    JSON.parse(JSON.stringify(all, (_, value) => value || undefined));
  expect(packed.words).toHaveLength(2);
  expect(withoutFalse(unpackEvents(packed, 100))).toEqual(withoutFalse(unpackEvents(plain, 100)));
});

it("skips unknown rows, and rejects what is no list of rows", () => {
  expect(unpackEvents({ rows: '[[9,"a",1],null,7]', words: [] }, 0)).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
  expect(() => unpackEvents({ rows: "{", words: [] }, 0)).toThrow("rows: expected a JSON array");
});
