import { decodeSamples, type Fragment, fragmentFromSamples, MemoryStore, type WriteFate } from "@mon/store";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { seededCount } from "../../../../tools/harness/seeded-count.ts";
import { settle, VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { Batcher, defaultBatcherOptions } from "../src/batcher.ts";
import { ByteBudget } from "../src/byte-budget.ts";
import { createCounters } from "../src/counters.ts";
import { Intake } from "../src/intake.ts";
import type { Outcome } from "../src/outcome.ts";
import { GatedStore, stored } from "./support/gated-store.ts";
import { encodeReport } from "./support/reports.ts";

const seed = Number(process.env.SEED ?? 20261123);
const retry: WriteFate = { status: "retry", reason: "the disk is full", retryDelayMs: 250 };
const failed = (): WriteFate => retry;

function setUp(options = {}) {
  const store = new GatedStore();
  const clock = new VirtualClock();
  const intake = new Intake({ store, clock }, options);
  const report = (hostId: string, value: number): Uint8Array =>
    encodeReport(hostId, clock.now(), [{ name: "a", value }]);
  return { store, clock, intake, report };
}

describe("an intake", () => {
  it("acknowledges a batch only once the store has it (P1)", async () => {
    const { store, intake, report } = setUp();
    let outcome: Outcome | undefined;
    void intake.native.submit([report("h", 1)]).then((known) => {
      outcome = known;
    });
    await settle();
    expect(outcome).toBeUndefined();
    store.writes[0]!.finish();
    await settle();
    expect(outcome).toMatchObject({
      reportsStored: 1,
      samplesStored: 1,
      durability: "fsync",
      copies: 1,
      refusals: [],
    });
  });

  it("logs each outlier that is stored, and each refusal, with its sender", async () => {
    const ranges = [{ metric: "a", min: 1, max: 9, action: "mark" }];
    const { store, intake, report } = setUp({ rules: { ranges } });
    const protocol = intake.forProtocol({});
    const sender = { protocol: "otlp", address: "127.0.0.1" };
    // A zero is part of a report's layout, so a cached layout would hide the second one.
    const reports = [report("h", 5), report("h", 0), report("h", 0), report("h", 10), report("foreign", 10)];
    const first = protocol.submit(reports, { mayReportFor: (hostId) => hostId === "h", sender });
    await settle();
    store.writes[0]!.finish();
    await first;
    const second = protocol.submit([report("h", 11)], { sender });
    await settle();
    store.writes[1]!.finish([retry]);
    await second;
    expect(intake.rejected.summary()).toMatchObject([
      { ...sender, cause: "host_not_allowed", hostId: "foreign" },
      {
        ...sender,
        cause: "outlier",
        hostId: "h",
        name: "a",
        count: 3,
        message: "expected a value from 1 to 9, got 10",
      },
      { ...sender, cause: "unavailable", count: 1, message: "the disk is full" },
    ]);
  });

  it("logs what the store rejects of a queued report", async () => {
    const { store, clock, intake } = setUp();
    const fragment = fragmentFromSamples("h", clock.now(), [
      { name: "a", labels: [], kind: 1, value: 1, flags: 0 },
    ]);
    const taken = intake.takeQueued([fragment]);
    await settle();
    store.writes[0]!.finish([{ status: "rejected", reason: "too many series", refusedSamples: [0] }]);
    await taken;
    expect(intake.rejected.entries()).toMatchObject([
      { cause: "series_limit", hostId: "h", name: "a", count: 1 },
    ]);
  });

  it("stores what a broker says of itself without counting it as delivered", async () => {
    const { store, intake, report } = setUp();
    const outcome = intake.forProtocol({ rules: {}, isCounted: false }).submit([report("own", 1)]);
    store.writes[0]!.finish();
    expect([(await outcome).reportsStored, intake.counters.samples]).toEqual([1, 0]);
  });

  it("flushes what waits once more flushes are allowed, and times new flushes out by a changed timeout", async () => {
    const { store, clock, intake, report } = setUp({ flushesInFlightMax: 1 });
    const [, second] = [intake.native.submit([report("a", 1)]), intake.native.submit([report("b", 1)])];
    expect(() => intake.configureBatching({ flushesInFlightMax: 0 })).toThrow(RangeError);
    expect(store.writes).toHaveLength(1);
    intake.configureBatching({ flushesInFlightMax: 2, flushTimeoutMs: 100 });
    expect(store.writes).toHaveLength(2);
    await clock.advance(100);
    expect((await second).refusals[0]!.message).toContain("within 100 ms");
  });

  it("rejects reports of hosts that the sender may not report for, and stores the rest", async () => {
    const { store, intake, report } = setUp();
    const bad = encodeReport("", 1, [{ name: "a", value: 1 }]);
    const outcome = intake.native.submit([report("db-1", 1), report("web-1", 2), bad, report("db-2", 3)], {
      mayReportFor: (hostId) => hostId.startsWith("web-"),
    });
    expect(store.writes[0]!.fragments.map(({ hostId }) => hostId)).toEqual(["web-1"]);
    store.writes[0]!.finish();
    const { rejections, reportsStored, samplesStored } = await outcome;
    expect([reportsStored, samplesStored]).toEqual([1, 1]);
    expect(rejections.map(({ reportIndex, reason, field }) => [reportIndex, reason, field])).toEqual([
      [0, "host_not_allowed", "reports[0].host_id"],
      [2, "host_id_missing", "reports[2].host_id"],
      [3, "host_not_allowed", "reports[3].host_id"],
    ]);
  });

  it("answers from the queue only senders who accept that (P1, R9)", async () => {
    const store = new GatedStore();
    const clock = new VirtualClock();
    const queue = new GatedStore();
    const intake = new Intake({
      store,
      clock,
      queue: { isOpen: true, write: (fragments) => queue.write(fragments) },
    });
    const report = encodeReport("h", clock.now(), [{ name: "a", value: 1 }]);
    const submit = (mayQueue: boolean) => intake.native.submit([report], { mayQueue });

    const first = submit(true);
    const again = submit(true);
    expect([queue.writes.length, store.writes.length]).toEqual([1, 0]);
    queue.writes[0]!.finish([{ status: "stored", durability: "queued", copies: 1 }]);
    expect([await first, await again]).toMatchObject([{ durability: "queued" }, { durability: "queued" }]);
    expect(await submit(true)).toMatchObject({ durability: "queued" });

    const strong = submit(false);
    expect([queue.writes.length, store.writes.length]).toEqual([1, 1]);
    store.writes[0]!.finish();
    expect(await strong).toMatchObject({ durability: "fsync" });
    // A duplicate of a stored report does not need to be queued.
    expect(await submit(true)).toMatchObject({ durability: "fsync" });
    expect([queue.writes.length, store.writes.length]).toEqual([1, 1]);
  });

  it("stores what may be queued while the queue is closed", async () => {
    const store = new GatedStore();
    const clock = new VirtualClock();
    const queue = new GatedStore();
    const intake = new Intake({
      store,
      clock,
      queue: { isOpen: false, write: (fragments) => queue.write(fragments) },
    });
    const report = encodeReport("h", clock.now(), [{ name: "a", value: 1 }]);
    const outcome = intake.native.submit([report], { mayQueue: true });
    expect([queue.writes.length, store.writes.length]).toEqual([0, 1]);
    store.writes[0]!.finish();
    expect(await outcome).toMatchObject({ durability: "fsync" });
  });

  it("names the weakest durability and the fewest copies of a batch (P1)", async () => {
    const { store, intake, report } = setUp();
    const outcome = intake.native.submit([report("a", 1), report("b", 1), report("c", 1)]);
    store.writes[0]!.finish([
      { status: "stored", durability: "fsync", copies: 2 },
      { status: "stored", durability: "process", copies: 3 },
      stored,
    ]);
    expect(await outcome).toMatchObject({ reportsStored: 3, durability: "process", copies: 1 });
  });

  it("refuses what the store could not take, by report, and acknowledges the rest of the batch", async () => {
    const { store, intake, report } = setUp();
    const outcome = intake.native.submit([
      report("a", 1),
      encodeReport("", 1, [{ name: "a", value: 1 }]),
      report("b", 1),
    ]);
    store.writes[0]!.finish([stored, retry]);
    expect(await outcome).toMatchObject({
      reportsStored: 1,
      rejections: [{ reportIndex: 1, reason: "host_id_missing" }],
      refusals: [{ reportIndex: 2, message: "the disk is full" }],
      retryDelayMs: 250,
    });
    expect(intake.counters).toMatchObject({ batches: 1, reports: 1, samples: 1, reportsRefused: 1 });
    expect([...intake.counters.rejections]).toEqual([["host_id_missing", 1]]);
  });

  it("writes to another store as soon as it is told to, and says when the one before has answered", async () => {
    const { store, intake, report } = setUp();
    const first = intake.native.submit([report("a", 1)]);
    const other = new GatedStore();
    const events: string[] = [];
    const left = intake.writeTo(other).then(() => events.push("left"));
    const second = intake.native.submit([report("b", 1)]);
    other.writes[0]!.finish();
    expect([(await second).reportsStored, store.writes.length, events]).toEqual([1, 1, []]);
    const drained = intake.drain().then(() => events.push("drained"));
    store.writes[0]!.finish();
    expect((await first).reportsStored).toBe(1);
    await Promise.all([left, drained]);
    expect(events.sort()).toEqual(["drained", "left"]);
  });

  it("answers a repeat without a second write, at the level reached (P2, R9)", async () => {
    const { store, intake, report } = setUp();
    const first = intake.native.submit([report("h", 1)]);
    store.writes[0]!.finish();
    await first;
    expect(await intake.native.submit([report("h", 1)])).toMatchObject({
      reportsStored: 1,
      durability: "fsync",
      copies: 1,
    });
    expect(store.writes).toHaveLength(1);
    expect(intake.counters.reportsRepeated).toBe(1);
  });

  it("lets a repeat in flight share its fate: when the first write fails, the repeat is not acknowledged (R9)", async () => {
    const { store, intake, report } = setUp();
    const first = intake.native.submit([report("h", 1)]);
    const repeat = intake.native.submit([report("h", 1)]);
    store.writes[0]!.fail(new Error("EIO"));
    for (const outcome of [await first, await repeat]) {
      expect(outcome).toMatchObject({
        reportsStored: 0,
        durability: undefined,
        refusals: [{ reportIndex: 0, message: "EIO" }],
      });
    }
    const again = intake.native.submit([report("h", 1)]);
    store.writes[1]!.finish();
    expect(await again).toMatchObject({ reportsStored: 1 });
  });

  it("writes repeats again after forgetRepeats, and distinguishes hosts, instants and contents (R9)", async () => {
    const { store, intake, report, clock } = setUp();
    const submissions = [
      report("h", 1),
      report("g", 1),
      report("h", 2),
      encodeReport("h", clock.now() - 1, [{ name: "a", value: 1 }]),
    ];
    const all = intake.native.submit(submissions);
    expect(store.writes[0]!.fragments).toHaveLength(4);
    store.writes[0]!.finish();
    await all;
    intake.forgetRepeats();
    void intake.native.submit(submissions);
    expect(store.writes[1]!.fragments).toHaveLength(4);
  });

  it("remembers repeats within a bound", async () => {
    const { store, intake, clock } = setUp({ dedupBytesMax: 64 * 2 * 10 });
    const reports = Array.from({ length: 40 }, (_, i) =>
      encodeReport("h", clock.now() - i, [{ name: "a", value: 1 }]),
    );
    for (const report of reports) {
      const outcome = intake.native.submit([report]);
      store.writes.at(-1)!.finish();
      await outcome;
    }
    void intake.native.submit([reports[0]!]);
    expect(store.writes).toHaveLength(41);
    await intake.native.submit([reports[39]!]);
    expect(store.writes).toHaveLength(41);
  });

  it("refuses reports whose flush takes too long, in virtual time", async () => {
    const { clock, intake, report } = setUp({ flushTimeoutMs: 5_000 });
    const outcome = intake.native.submit([report("h", 1)]);
    await clock.advance(5_000);
    expect(await outcome).toMatchObject({ refusals: [{ reportIndex: 0 }], retryDelayMs: 1_000 });
  });

  it("refuses reports that wait behind flushes that hang, each after the time-out, and takes others once the store goes on (P7)", async () => {
    const { clock, store, intake, report } = setUp({ flushTimeoutMs: 5_000 });
    const told: [string, number, Outcome][] = [];
    const submit = (hostId: string): void => {
      const since = clock.now();
      void intake.native
        .submit([report(hostId, 1)])
        .then((known) => told.push([hostId, clock.now() - since, known]));
    };
    for (const hostId of ["hangs-1", "hangs-2", "waits-1"]) submit(hostId);
    await clock.advance(4_000);
    submit("waits-2");
    await clock.advance(4_999);
    submit("waits-3");
    await clock.advance(1);
    expect(told.map(([hostId, afterMs]) => [hostId, afterMs])).toEqual(
      ["hangs-1", "hangs-2", "waits-1", "waits-2"].map((hostId) => [hostId, 5_000]),
    );
    for (const [, , outcome] of told)
      expect(outcome).toMatchObject({
        reportsStored: 0,
        refusals: [{ reportIndex: 0 }],
        retryDelayMs: 1_000,
      });
    expect([store.writes.length, intake.queued]).toEqual([2, 1]);
    store.writes[0]!.finish();
    await settle();
    store.writes[2]!.finish();
    await settle();
    expect(told.at(-1)).toMatchObject(["waits-3", 1, { reportsStored: 1 }]);
  });

  it("refuses late reports even when the clock was set back", async () => {
    const store = new GatedStore();
    const clock = new VirtualClock();
    let putBackMs = 0;
    const wall = {
      now: () => clock.now() - putBackMs,
      setTimeout: (callback: () => void, delayMs: number) => clock.setTimeout(callback, delayMs),
    };
    const intake = new Intake({ store, clock: wall }, { flushTimeoutMs: 5_000 });
    const outcomes = ["a", "b", "c"].map((hostId) =>
      intake.native.submit([encodeReport(hostId, clock.now(), [{ name: "a", value: 1 }])]),
    );
    putBackMs = 3_600_000;
    await clock.advance(5_000);
    for (const outcome of await Promise.all(outcomes)) expect(outcome.refusals).toHaveLength(1);
  });

  it("writes a report once that comes twice in one batch, and acknowledges both (R9)", async () => {
    const { store, intake, report } = setUp();
    const outcome = intake.native.submit([report("h", 1), report("h", 1)]);
    expect(store.writes.map((write) => write.fragments.length)).toEqual([1]);
    store.writes[0]!.finish();
    expect(await outcome).toMatchObject({ reportsStored: 2, samplesStored: 2, refusals: [] });
  });

  it("answers at once, without a write, a batch of which nothing is left", async () => {
    const { store, intake } = setUp();
    expect(await intake.native.submit([encodeReport("", 1, [{ name: "a", value: 1 }])])).toMatchObject({
      reportsStored: 0,
      durability: undefined,
      copies: 0,
      rejections: [{ reason: "host_id_missing" }],
    });
    expect(await intake.native.submit([])).toMatchObject({ reportsStored: 0, rejections: [], refusals: [] });
    expect(store.writes).toEqual([]);
  });

  it("shows what the store has taken, and only that, before the batch has its outcome", async () => {
    const store = new GatedStore();
    const clock = new VirtualClock();
    const events: unknown[] = [];
    const onStored = (fragments: readonly Fragment[]): void => {
      events.push(fragments.map(({ hostId }) => hostId));
    };
    const intake = new Intake({ store, clock, stored: onStored });
    const reports = ["a", "b", "c"].map((hostId) =>
      encodeReport(hostId, clock.now(), [{ name: "a", value: 1 }]),
    );
    const outcome = intake.native.submit(reports).then(({ reportsStored }) => events.push(reportsStored));
    store.writes[0]!.finish([stored, retry, stored]);
    await outcome;
    expect(events).toEqual([["a", "c"], 2]);
  });

  it("refuses, and does not acknowledge, when the store answers for fewer fragments than it was given", async () => {
    const { store, intake, report } = setUp();
    const outcome = intake.native.submit([report("a", 1), report("b", 1)]);
    store.writes[0]!.finish([stored]);
    expect(await outcome).toMatchObject({
      reportsStored: 0,
      refusals: [0, 1].map((reportIndex) => ({
        reportIndex,
        message: "the store answered for 1 of 2 fragments",
      })),
    });
  });

  it("changes rules while running, and changes nothing when they are out of range", async () => {
    const { intake, store } = setUp();
    intake.configure({ labelsMax: 0 });
    const labelled = encodeReport("h", 1_767_225_600_000, [{ name: "a", value: 1, labels: { l: "v" } }]);
    expect(await intake.native.submit([labelled])).toMatchObject({
      rejections: [{ reason: "too_many_labels" }],
    });
    expect(() => intake.configure({ labelsMax: -1 })).toThrow(
      "expected labelsMax to be an integer from 0 to 1000, got -1",
    );
    expect(await intake.native.submit([labelled])).toMatchObject({
      rejections: [{ reason: "too_many_labels" }],
    });
    expect(store.writes).toEqual([]);
  });

  it("reads by the new rules from the next batch on, whatever it had learned; what is under way ends by the old ones", async () => {
    const { intake, store, clock } = setUp();
    const report = (value: number): Uint8Array =>
      encodeReport("h", clock.now(), [{ name: "a", value, labels: { l: "v" } }]);
    const underWay = [report(1), report(2), report(3)].map((one) => intake.native.submit([one]));
    intake.configure({ labelsMax: 0 });
    const refused = await intake.native.submit([report(4)]);
    expect(refused.rejections).toMatchObject([{ reason: "too_many_labels" }]);
    intake.configure({ ranges: [{ metric: "a", max: 4, action: "mark" }] });
    const marked = [intake.native.submit([report(4)]), intake.native.submit([report(5)])];
    for (let flushes = 0; flushes < store.writes.length; flushes++) {
      store.writes[flushes]!.finish();
      await settle();
    }
    for (const outcome of await Promise.all([...underWay, ...marked]))
      expect(outcome).toMatchObject({ reportsStored: 1, rejections: [], refusals: [] });
    const samples = store.writes.flatMap(({ fragments }) =>
      fragments.map(({ bytes }) => decodeSamples(bytes)),
    );
    expect(samples.map(([sample]) => [sample!.value, sample!.flags])).toEqual([
      [1, 0],
      [2, 0],
      [3, 0],
      [4, 0],
      [5, 1],
    ]);
  });

  it("rejects new series beyond a host's limit by name, stores the others, and shows no more than was stored", async () => {
    await using store = new MemoryStore({ maxSeriesPerHost: 2 });
    await store.open();
    const clock = new VirtualClock();
    const shown: unknown[] = [];
    const onStored = (fragments: readonly Fragment[]): void => {
      for (const { bytes } of fragments) shown.push(decodeSamples(bytes).map(({ name }) => name));
    };
    const intake = new Intake({ store, clock, stored: onStored });
    const report = (ageMs: number, ...names: string[]): Uint8Array =>
      encodeReport(
        "h",
        clock.now() - ageMs,
        names.map((name) => ({ name, value: 1 })),
      );
    expect(await intake.native.submit([report(5, "b", "a")])).toMatchObject({
      samplesStored: 2,
      rejections: [],
    });
    // A duplicate gets the result of the original.
    for (let round = 0; round < 2; round++) {
      expect(await intake.native.submit([report(4, "c", "b", "a"), report(3, "d")])).toMatchObject({
        reportsStored: 1,
        samplesStored: 2,
        refusals: [],
        rejections: [
          {
            reportIndex: 0,
            sampleIndex: 0,
            name: "c",
            reason: "series_limit",
            field: "reports[0].samples[0]",
          },
          {
            reportIndex: 1,
            sampleIndex: 0,
            name: "d",
            reason: "series_limit",
            field: "reports[1].samples[0]",
          },
        ],
      });
    }
    expect(await intake.native.submit([report(2, "a", "b")])).toMatchObject({
      samplesStored: 2,
      rejections: [],
    });
    expect(shown).toEqual([
      ["a", "b"],
      ["a", "b"],
      ["a", "b"],
    ]);
    expect([...intake.counters.rejections]).toEqual([["series_limit", 4]]);
    expect((await store.stats()).series).toBe(2);
  });

  it("drains: everything submitted has its outcome", async () => {
    const { store, intake, report } = setUp({ lingerMs: 1_000 });
    const outcome = intake.native.submit([report("h", 1)]);
    expect(store.writes).toHaveLength(0);
    const drained = intake.drain();
    store.writes[0]!.finish();
    await drained;
    expect(await outcome).toMatchObject({ reportsStored: 1 });
  });
});

describe("natural batching, in virtual time", () => {
  it("never lets a fragment wait while the store is idle, never exceeds its limits, and settles each once", async () => {
    await fc.assert(
      fc.asyncProperty(
        fc.array(
          fc.oneof(
            fc.record({ add: fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 12 }) }),
            fc.record({ finish: fc.nat(3) }),
            fc.record({ fail: fc.nat(3) }),
          ),
          { maxLength: 60 },
        ),
        async (steps) => {
          const store = new GatedStore();
          const limits = { batchReportsMax: 5, batchBytesMax: 120, flushesInFlightMax: 2 };
          const batcher = new Batcher(
            { write: (fragments: readonly Fragment[]) => store.write(fragments), failed },
            new VirtualClock(),
            {
              ...defaultBatcherOptions,
              ...limits,
            },
          );
          const open = new Set<object>();
          const landed: object[] = [];
          let added = 0;
          const inFlight = new Set<(typeof store.writes)[number]>();
          const seen = (): void => {
            for (const write of store.writes.splice(0)) {
              inFlight.add(write);
              const bytes = write.fragments.reduce((sum, fragment) => sum + fragment.bytes.length, 0);
              expect(write.fragments.length).toBeLessThanOrEqual(limits.batchReportsMax);
              expect(write.fragments.length === 1 || bytes <= limits.batchBytesMax).toBe(true);
            }
            expect(inFlight.size).toBeLessThanOrEqual(limits.flushesInFlightMax);
            expect(batcher.flushesInFlight).toBe(inFlight.size);
            if (inFlight.size < limits.flushesInFlightMax) expect(batcher.queued).toBe(0);
          };
          for (const step of steps) {
            if ("add" in step) {
              batcher.add(
                step.add.map((size) => {
                  const token = { size: added++ };
                  open.add(token);
                  const fragment = { ...fragmentFromSamples("h", 1, []), bytes: new Uint8Array(size) };
                  return {
                    item: fragment,
                    bytes: size,
                    landed: () => {
                      expect(open.delete(token)).toBe(true);
                      landed.push(token);
                    },
                  };
                }),
              );
            } else {
              const write = [...inFlight]["finish" in step ? step.finish : step.fail];
              if (write !== undefined) {
                inFlight.delete(write);
                if ("finish" in step) write.finish();
                else write.fail(new Error("no"));
                await settle();
              }
            }
            seen();
          }
          while (inFlight.size > 0) {
            for (const write of inFlight) {
              inFlight.delete(write);
              write.finish();
            }
            await settle();
            seen();
          }
          expect(landed).toHaveLength(added);
        },
      ),
      { numRuns: 300, seed },
    );
  });

  function remoteBatcher() {
    const clock = new VirtualClock();
    const messages: { items: readonly number[]; respond(): void }[] = [];
    const write = (items: readonly number[]) =>
      new Promise<readonly number[]>((resolve) => messages.push({ items, respond: () => resolve(items) }));
    const batcher = new Batcher({ write, failed: () => -1, isRemote: true }, clock, defaultBatcherOptions);
    const sentAfter = async (ms: number, ...items: number[]) => {
      for (const item of items) batcher.add([{ item, bytes: 1, landed() {} }]);
      await settle();
      await clock.advance(ms);
      return messages.map(({ items }) => items.join());
    };
    return { messages, sentAfter };
  }

  it.each([
    { broker: "is distant", responsesMs: [400, 420], gatherMs: 50 },
    { broker: "has become busy", responsesMs: [10, 310], gatherMs: 300 },
    { broker: "is overloaded", responsesMs: [10, 4_000], gatherMs: 1_000 },
    { broker: "has recovered", responsesMs: [10, 900, 20], gatherMs: 50 },
  ])("gathers for $gatherMs ms for a broker that $broker", async ({ responsesMs, gatherMs }) => {
    const { messages, sentAfter } = remoteBatcher();
    for (const ms of responsesMs) {
      await sentAfter(ms, 0);
      messages.at(-1)!.respond();
      await sentAfter(0);
    }
    expect((await sentAfter(0, 1)).at(-1)).toBe("1");
    expect((await sentAfter(gatherMs - 1, 2)).at(-1)).toBe("1");
    expect((await sentAfter(1, 3)).at(-1)).toBe("2,3");
  });

  it("sends to an idle broker at once, and otherwise gathers until it responds, but for at most 50 ms", async () => {
    const { messages, sentAfter } = remoteBatcher();
    expect(await sentAfter(0, 1, 2)).toEqual(["1,2"]);
    expect(await sentAfter(30, 3, 4)).toEqual(["1,2"]);
    messages[0]!.respond();
    expect(await sentAfter(0)).toEqual(["1,2", "3,4"]);
    expect(await sentAfter(49, 5)).toEqual(["1,2", "3,4"]);
    expect(await sentAfter(1, 6)).toEqual(["1,2", "3,4", "5,6"]);
  });

  it("waits for more reports for lingerMs, and no longer", async () => {
    const clock = new VirtualClock();
    const store = new GatedStore();
    const batcher = new Batcher(
      { write: (fragments: readonly Fragment[]) => store.write(fragments), failed },
      clock,
      {
        ...defaultBatcherOptions,
        lingerMs: 20,
      },
    );
    const pendingWrite = () => ({ item: fragmentFromSamples("h", 1, []), bytes: 0, landed() {} });
    batcher.add([pendingWrite()]);
    await clock.advance(19);
    batcher.add([pendingWrite()]);
    expect(store.writes).toHaveLength(0);
    await clock.advance(1);
    expect(store.writes.map((write) => write.fragments.length)).toEqual([2]);
  });
});

describe("a byte budget", () => {
  it("never leaks, never exceeds its bound but for a single larger batch, and admits in order", async () => {
    const steps = seededCount(25_000, 250_000);
    let state = seed;
    const random = (below: number): number => {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
      return Math.floor((state / 2 ** 32) * below);
    };
    const budget = new ByteBudget(1_000);
    const held: number[] = [];
    const waiting: AbortController[] = [];
    let admitted = 0;
    for (let i = 0; i < steps; i++) {
      const bytes = 1 + random(random(50) === 0 ? 1_500 : 300);
      switch (random(4)) {
        case 0:
          if (budget.tryAcquire(bytes)) held.push(bytes);
          break;
        case 1: {
          if (waiting.length >= 20) break;
          const controller = new AbortController();
          waiting.push(controller);
          budget.acquire(bytes, controller.signal).then(
            () => {
              admitted++;
              held.push(bytes);
              waiting.splice(waiting.indexOf(controller), 1);
            },
            () => waiting.splice(waiting.indexOf(controller), 1),
          );
          break;
        }
        case 2:
          if (held.length > 0) budget.release(held.splice(random(held.length), 1)[0]!);
          break;
        case 3:
          if (random(10) === 0 && waiting.length > 0) waiting[random(waiting.length)]!.abort();
      }
      if (i % 16 === 0) await settleMicrotasks();
      if (i % 16 === 0) expect(budget.used).toBe(held.reduce((sum, size) => sum + size, 0));
      if (budget.used > budget.max) expect(held.length).toBeLessThanOrEqual(1);
    }
    for (const controller of waiting) controller.abort();
    await settle();
    for (const bytes of held.splice(0)) budget.release(bytes);
    await settle();
    for (const bytes of held.splice(0)) budget.release(bytes);
    expect({ used: budget.used, waiting: budget.waiting }).toEqual({ used: 0, waiting: 0 });
    expect(admitted).toBeGreaterThan(100);
  });
});

async function settleMicrotasks(): Promise<void> {
  for (let i = 0; i < 4; i++) await undefined;
}

describe("an intake with routes", () => {
  /** Hosts whose id begins with the name of a broker and a dash go to that broker. */
  function routed() {
    const store = new GatedStore();
    const others = new GatedStore();
    const clock = new VirtualClock();
    const lanes: string[] = [];
    const intake = new Intake({
      store,
      clock,
      routes: {
        laneOf: ({ hostId }) => (hostId.includes("-") ? hostId.split("-")[0]! : ""),
        write(lane, fragments) {
          lanes.push(lane);
          return others.write(fragments);
        },
      },
    });
    const report = (hostId: string): Uint8Array =>
      encodeReport(hostId, clock.now(), [{ name: "a", value: 1 }]);
    return { store, others, intake, report, lanes };
  }

  it("sends each fragment where it goes, and acknowledges when all have it, at the least that any has", async () => {
    const { store, others, intake, report, lanes } = routed();
    const outcome = intake.native.submit([report("h"), report("b-1"), report("c-1"), report("b-2")]);
    expect(store.writes[0]!.fragments.map(({ hostId }) => hostId)).toEqual(["h"]);
    await settle();
    expect(lanes).toEqual(["b", "c"]);
    expect(others.writes.map(({ fragments }) => fragments.map(({ hostId }) => hostId))).toEqual([
      ["b-1", "b-2"],
      ["c-1"],
    ]);
    store.writes[0]!.finish();
    others.writes[0]!.finish([stored, { status: "stored", durability: "process", copies: 1 }]);
    others.writes[1]!.finish([retry]);
    expect(await outcome).toMatchObject({
      reportsStored: 3,
      durability: "process",
      refusals: [{ reportIndex: 2, message: "the disk is full" }],
    });
  });

  it("does not let a lane that is slow hold up the store, or another lane", async () => {
    const { store, others, intake, report } = routed();
    for (let i = 0; i < 10; i++) {
      void intake.native.submit([report(`b-${i}`)]);
      await settle();
    }
    expect([others.writes.length, intake.queued]).toEqual([1, 9]);
    const mine = intake.native.submit([report("h"), report("c-1")]);
    await settle();
    store.writes[0]!.finish();
    others.writes.at(-1)!.finish();
    expect(await mine).toMatchObject({ reportsStored: 2 });
  });

  it("does not write what was forwarded before an epoch that it learns while the write waits (P9)", async () => {
    const [store, clock] = [new GatedStore(), new VirtualClock()];
    const broker = { isDoubtful: true, epoch: 1 };
    const refusal = () => (broker.isDoubtful ? "stalled" : undefined);
    const intake = new Intake(
      { store, clock, refusal, isRefusalBrief: () => broker.isDoubtful, newestEpoch: () => broker.epoch },
      { lingerMs: 1 },
    );
    const [late, current] = [fragmentFromSamples("late", 1, []), fragmentFromSamples("current", 1, [])];
    const fates = Promise.all([intake.take([late], 1), intake.take([current], 2)]);
    await clock.advance(1);
    Object.assign(broker, { isDoubtful: false, epoch: 2 });
    await clock.advance(20);
    expect(store.writes.map(({ fragments }) => fragments)).toEqual([[current]]);
    store.writes[0]!.finish();
    expect((await fates).flat().map(({ status }) => status)).toEqual(["retry", "stored"]);
  });

  it("takes what another has read to the store, and never on", async () => {
    const { store, others, intake } = routed();
    const fragments = [fragmentFromSamples("b-1", 1, []), fragmentFromSamples("h", 1, [])];
    const fates = intake.take([...fragments, fragments[0]!]);
    expect(store.writes[0]!.fragments).toEqual(fragments);
    store.writes[0]!.finish([stored, retry]);
    expect(await fates).toEqual([stored, retry, stored]);
    expect(others.writes).toEqual([]);
    expect(await intake.take([])).toEqual([]);
  });
});

describe("an intake for a protocol", () => {
  const sample = { name: "ratio", value: Number.NaN };

  it("goes by the protocol's rules, and by those configured where it has none", async () => {
    const store = new MemoryStore();
    await store.open();
    const clock = { now: () => 1_800_000_000_000, setTimeout: () => ({ cancel() {} }) };
    const intake = new Intake({ store, clock });
    const rules = { nan: "keep" } as const;
    const protocol = intake.forProtocol({ rules });
    const report = { hostId: "web-1", timestampMs: clock.now(), samples: [sample] };
    expect(await intake.native.submit([report])).toMatchObject({ samplesStored: 0 });
    expect(await protocol.submit([report])).toMatchObject({ samplesStored: 1, rejections: [] });
    expect(await store.latest(["web-1"])).toMatchObject([{ samples: [{ value: Number.NaN }] }]);
    intake.configure({ nameBytesMax: 3 });
    const counters = createCounters();
    const outcome = await intake.forProtocol({ rules, counters }).submit([report]);
    expect(outcome).toMatchObject({ rejections: [{ reason: "name_too_long" }] });
    expect(counters).toMatchObject({ batches: 1, rejections: new Map([["name_too_long", 1]]) });
    expect(intake.counters).toMatchObject({ batches: 3, samples: 1 });
    await store.close();
  });
});
