import { beforeEach, expect, it } from "vitest";
import type { HostEvent, HostEventOutcome } from "../src/host-event.ts";
import { HostOutbox } from "../src/host-outbox.ts";

let nowMs = 0;
let owner: string | undefined = "a";
let sent: [string, string][] = [];
/** What a broker does with an event; "silence" when it does not answer. */
let outcome: (nodeId: string, event: HostEvent) => HostEventOutcome | "silence" = () => "applied";
let outbox: HostOutbox;

const heartbeat = (key: string, atMs = nowMs): HostEvent => ({ key, is: "heartbeat", atMs });

beforeEach(() => {
  nowMs = 0;
  owner = "a";
  sent = [];
  outcome = () => "applied";
  outbox = new HostOutbox({
    ownerOf: () => owner,
    now: () => nowMs,
    eventsMax: 10,
    send: async (nodeId, events) => {
      const outcomes = events.map((event) => outcome(nodeId, event));
      if (outcomes.includes("silence")) throw new Error("no answer");
      for (const { key } of events) sent.push([nodeId, key]);
      return outcomes as HostEventOutcome[];
    },
  });
});

it("sends each event to the owner once, in order, and only the later of two of a kind", async () => {
  outbox.add(heartbeat("web-1", 1));
  outbox.add(heartbeat("web-2", 2));
  outbox.add(heartbeat("web-1", 3));
  await outbox.flush();
  await outbox.flush();
  expect(sent).toEqual([
    ["a", "web-2"],
    ["a", "web-1"],
  ]);
});

it("sends to the next owner what the last one did not receive, or does not own", async () => {
  outcome = (nodeId, { key }) => (nodeId !== "a" ? "applied" : key === "web-2" ? "not owner" : "applied");
  outbox.add(heartbeat("web-1"));
  outbox.add(heartbeat("web-2"));
  await outbox.flush();
  outcome = (nodeId) => (nodeId === "a" ? "silence" : "applied");
  outbox.add(heartbeat("web-3"));
  await outbox.flush();
  sent = [];
  owner = undefined;
  await outbox.flush();
  expect(sent).toEqual([]);
  owner = "b";
  await outbox.flush();
  expect(sent).toEqual([
    ["b", "web-2"],
    ["b", "web-3"],
  ]);
});

it("keeps an event that is added while an earlier one of its kind is being sent", async () => {
  outcome = (_, event) => {
    if (event.is === "heartbeat" && event.atMs === 1) outbox.add(heartbeat("web-1", 2));
    return "applied";
  };
  outbox.add(heartbeat("web-1", 1));
  await outbox.flush();
  expect(outbox.size).toBe(1);
  await outbox.flush();
  expect(outbox.size).toBe(0);
});

it("drops events that no broker applied for a minute, and the oldest when there are too many", async () => {
  outcome = () => "silence";
  outbox.add(heartbeat("web-1"));
  nowMs = 60_000;
  await outbox.flush();
  expect(outbox.size).toBe(1);
  nowMs++;
  await outbox.flush();
  expect(outbox.size).toBe(0);
  for (let i = 0; i <= 10; i++) outbox.add(heartbeat(`web-${i}`));
  expect(outbox.size).toBe(10);
  outcome = () => "applied";
  await outbox.flush();
  expect(sent[0]).toEqual(["a", "web-1"]);
});

it("puts no more into a message than its receiver accepts", async () => {
  const sizes: number[] = [];
  const send = async (_: string, events: readonly HostEvent[]): Promise<HostEventOutcome[]> => {
    sizes.push(events.length);
    return events.map(() => "applied");
  };
  const full = new HostOutbox({ ownerOf: () => "a", now: () => 0, send });
  for (let i = 0; i < 2_500; i++) full.add(heartbeat(`web-${i}`));
  await full.flush();
  expect(sizes).toEqual([1_000, 1_000, 500]);
});
