import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { Host } from "@mon/hostmgr/hosts";
import type { HostHandover } from "@mon/hostmgr/internal";
import { AskForHostResponseSchema, HostWordSchema } from "@mon/proto/internal";
import fc, { type Arbitrary } from "fast-check";
import { expect, it } from "vitest";
import type { HostEvent } from "../src/host-event.ts";
import { eventMessage, eventOf, hostAnswer, hostOfAnswer } from "../src/host-event-message.ts";

const optional = <T>(arbitrary: Arbitrary<T>): Arbitrary<T | undefined> =>
  fc.option(arbitrary, { nil: undefined });
const text = fc.string({ minLength: 1, maxLength: 20 });
const time = fc.integer({ min: 1, max: 4_102_444_800_000 });
const source = fc.constantFrom("scan", "multicast", "file", "api", "report");
const status = fc.constantFrom("passing", "warning", "critical");
const state = fc.constantFrom("discovered", "healthy", "suspect", "down", "forgotten");
const labels = fc.dictionary(text, text).map((entries) => new Map(Object.entries(entries)));
const maintenance = fc.record({ untilMs: optional(time), by: text, reason: text });

const check = fc
  .tuple(
    text,
    fc.record({ status: optional(status), successes: fc.nat(9), failures: fc.nat(9) }),
    optional(fc.record({ status, atMs: time, durationMs: fc.nat(9_999), output: text })),
  )
  .map(([checkId, known, last]) => [checkId, { ...known, last: last && { checkId, ...last } }] as const);
const handover: Arbitrary<HostHandover> = fc.record({
  checks: fc.array(check, { maxLength: 3 }).map((checks) => new Map(checks)),
  strip: fc.array(fc.record({ atMs: time, status }), { maxLength: 3 }),
  transitions: fc.array(
    fc.record({
      seq: fc.nat(99),
      from: optional(state),
      to: state,
      reason: text,
      evidence: text,
      atMs: time,
    }),
    { maxLength: 3 },
  ),
  sources: fc
    .array(fc.tuple(source, fc.record({ seenMs: time, leaseMs: optional(time) })), { maxLength: 3 })
    .map((sources) => new Map(sources)),
  lastReportMs: optional(time),
  lastHeartbeatMs: optional(time),
});
const sighting = fc
  .record({
    source,
    address: optional(text),
    hostId: optional(text),
    labels: optional(labels),
    agentVersion: optional(text),
    leaseMs: optional(time),
    atMs: time,
  })
  .filter(({ address, hostId }) => address !== undefined || hostId !== undefined);

const report = fc.record({
  atMs: time,
  delayMs: fc.integer({ min: -9_999, max: 9_999 }),
  isLast: fc.boolean(),
  known: optional(fc.record({ intervalMs: fc.integer({ min: 1, max: 300_000 }), ageMs: fc.nat(9_999) })),
});

const event: Arbitrary<HostEvent> = fc
  .tuple(
    text,
    fc.oneof(
      sighting.map((value) => ({ is: "sighting", sighting: value }) as const),
      time.map((atMs) => ({ is: "heartbeat", atMs }) as const),
      report.map((value) => ({ is: "report", report: value }) as const),
      source.map((value) => ({ is: "unseen", source: value }) as const),
      optional(maintenance).map((value) => ({ is: "maintenance", maintenance: value }) as const),
      labels.map((value) => ({ is: "labels", labels: value }) as const),
      handover.map((value) => ({ is: "handover", handover: value }) as const),
    ),
  )
  .map(([key, rest]) => ({ key, ...rest }));

it("an event is the same for the broker that receives it", () => {
  fc.assert(
    fc.property(event, (sent) => {
      const bytes = toBinary(HostWordSchema, create(HostWordSchema, eventMessage(sent)));
      expect(eventOf(fromBinary(HostWordSchema, bytes))).toEqual(sent);
    }),
  );
});

it("times that are compared with a clock are converted to the receiver's clock", () => {
  const received = (sent: HostEvent): HostEvent | undefined =>
    eventOf(create(HostWordSchema, eventMessage(sent)), 5_000);
  expect(received({ key: "web-1", is: "heartbeat", atMs: 1_000 })).toMatchObject({ atMs: 6_000 });
  expect(received({ key: "web-1", is: "report", report: { atMs: 1_000 } })).toMatchObject({
    report: { atMs: 6_000 },
  });
  const seen = { source: "api", hostId: "web-1", leaseMs: 10_000, atMs: 1_000 } as const;
  expect(received({ key: "web-1", is: "sighting", sighting: seen })).toMatchObject({
    sighting: { atMs: 6_000 },
  });
});

it("a host is the same for the broker that requests it", () => {
  const host: Arbitrary<Host> = fc
    .tuple(
      handover,
      fc.record({
        key: text,
        hostId: optional(text),
        addresses: fc.array(text),
        labels,
        state,
        sinceMs: time,
        agentVersion: optional(text),
        maintenance: optional(maintenance),
      }),
    )
    .map(([known, rest]) => ({ ...known, ...rest }));
  fc.assert(
    fc.property(host, (known) => {
      const answer = create(AskForHostResponseSchema, hostAnswer(known, "a"));
      const bytes = toBinary(AskForHostResponseSchema, answer);
      expect(hostOfAnswer(fromBinary(AskForHostResponseSchema, bytes))).toEqual(known);
    }),
  );
});

it("an event of an unknown kind is ignored", () => {
  expect(eventOf(create(HostWordSchema, { key: "web-1" }))).toBeUndefined();
  const unseen = create(HostWordSchema, { key: "web-1", word: { case: "unseen", value: 99 as never } });
  expect(eventOf(unseen)).toBeUndefined();
});
