import fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { ScalingChange } from "../../src/autoscaler/scaling-decision.ts";
import {
  Autoscaler,
  type BrokerLoad,
  type ScalingObservation,
  type ScalingOptions,
} from "../../src/scaling.ts";

const minute = 60_000;

function loads(count: number, load: Partial<BrokerLoad> = {}, activeSinceMs = -3_600_000): BrokerLoad[] {
  return Array.from({ length: count }, (_, i) => ({
    nodeId: `b${i}`,
    activeSinceMs,
    cpu: 0.7,
    memory: 0.75,
    agentConnections: 5_000,
    ackP95Ms: 20,
    ...load,
  }));
}

function observation(nowMs: number, more: Partial<ScalingObservation> = {}): ScalingObservation {
  return {
    nowMs,
    loads: loads(3),
    creating: 0,
    removing: 0,
    replicationFactor: 2,
    voters: 3,
    changes: [],
    pause: "none",
    ...more,
  };
}

/** Decides every 15 s on the same observation, and returns the last decision. */
function watch(scaler: Autoscaler, forMs: number, more: Partial<ScalingObservation>, fromMs = 0) {
  let last = scaler.decide(observation(fromMs, more));
  for (let ms = fromMs + 15_000; ms <= fromMs + forMs; ms += 15_000)
    last = scaler.decide(observation(ms, more));
  return last;
}

describe("the desired number", () => {
  it("stays within the tolerance", () => {
    for (const cpu of [0.64, 0.7, 0.76]) {
      const decision = watch(new Autoscaler(), 10 * minute, { loads: loads(4, { cpu, memory: 0.75 }) });
      expect(decision).toMatchObject({ desired: 4, reasons: ["WithinTolerance"] });
    }
  });

  it("is brokers × mean / target, rounded up, by the greatest signal", () => {
    const decision = watch(new Autoscaler(), minute, { loads: loads(4, { cpu: 0.9, memory: 0.76 }) });
    expect(decision).toMatchObject({ desired: 6, wanted: 6, reasons: ["AsWanted"] });
    expect(decision.proposals.map(({ brokers }) => brokers)).toEqual([6, 4, 4, undefined]);
  });

  it("rises only after the window for it", () => {
    const scaler = new Autoscaler();
    const more = { loads: loads(3, { cpu: 1 }) };
    expect(watch(scaler, 15_000, more)).toMatchObject({
      desired: 3,
      wanted: 5,
      reasons: ["AsWanted", "StabilizedOut"],
    });
    expect(watch(scaler, 0, more, 30_000)).toMatchObject({ desired: 5 });
  });

  it("rises by the lowest recommendation of the window", () => {
    const scaler = new Autoscaler();
    watch(scaler, minute, { loads: loads(4, { cpu: 0.87 }) });
    expect(scaler.decide(observation(75_000, { loads: loads(4, { cpu: 1 }) }))).toMatchObject({
      wanted: 6,
      desired: 5,
    });
  });

  it("falls by one, and only after a whole window with a lower recommendation", () => {
    const scaler = new Autoscaler();
    const idle = { loads: loads(6, { cpu: 0.1, memory: 0.1, agentConnections: 10 }) };
    expect(watch(scaler, 285_000, idle)).toMatchObject({ desired: 6, reasons: ["AsWanted", "StabilizedIn"] });
    expect(watch(scaler, 0, idle, 300_000)).toMatchObject({
      desired: 5,
      reasons: ["AsWanted", "PolicyLimited"],
    });
  });

  it("does not fall when the window has a higher recommendation", () => {
    const scaler = new Autoscaler();
    const idle = { loads: loads(6, { cpu: 0.1, memory: 0.1, agentConnections: 10 }) };
    watch(scaler, 8 * minute, idle);
    scaler.decide(observation(8 * minute + 1, { loads: loads(6) }));
    expect(watch(scaler, 4 * minute, idle, 8 * minute + 15_000).desired).toBe(6);
  });

  it("never falls while a broker does not report a signal", () => {
    const some = [
      ...loads(5, { cpu: 0.1, memory: 0.1, agentConnections: 0 }),
      { nodeId: "mute", activeSinceMs: -9e9 },
    ];
    const decision = watch(new Autoscaler(), 20 * minute, { loads: some });
    expect(decision).toMatchObject({ desired: 6, reasons: ["MissingMetrics"] });
  });

  it("stays without any reports", () => {
    const mute = loads(4).map(({ nodeId, activeSinceMs }) => ({ nodeId, activeSinceMs }));
    expect(watch(new Autoscaler(), 20 * minute, { loads: mute })).toMatchObject({
      desired: 4,
      reasons: ["NoMetrics"],
    });
  });

  it("ignores only a signal that has no target and was never reported", () => {
    const idle = { loads: loads(5, { cpu: 0.1, memory: undefined, agentConnections: undefined }) };
    expect(watch(new Autoscaler({ targetCpu: 0.5 }), 20 * minute, idle).desired).toBe(4);
    expect(watch(new Autoscaler({ targetMemory: 0.75 }), 20 * minute, idle).reasons).toEqual([
      "MissingMetrics",
    ]);
    const scaler = new Autoscaler();
    scaler.decide(observation(0));
    expect(watch(scaler, 20 * minute, idle).reasons).toEqual(["MissingMetrics"]);
  });

  it("follows custom signals, and waits for them", () => {
    const options = { customTargets: { queue: 100 } };
    const desiredAt = (queue?: number) =>
      watch(new Autoscaler(options), 20 * minute, {
        loads: loads(4, { cpu: 0.1, memory: 0, agentConnections: 0, custom: { queue } }),
      });
    expect(desiredAt(150)).toMatchObject({
      desired: 6,
      customProposals: [{ signal: "queue", value: 150, brokers: 6 }],
    });
    expect([desiredAt(100).desired, desiredAt(10).desired]).toEqual([4, 3]);
    expect(desiredAt(undefined).reasons).toEqual(["MissingMetrics"]);
    expect(() => watch(new Autoscaler(options), 0, { loads: loads(1, { custom: { qeue: 1 } }) })).toThrow(
      "b0 reports the signal qeue",
    );
    expect(() => new Autoscaler({ customTargets: { queue: 0 } })).toThrow(
      "expected customTargets.queue to be above 0, got 0",
    );
  });

  it("treats an invalid value as missing", () => {
    const odd = [
      ...loads(5, { cpu: 0.1, memory: 0.1, agentConnections: 0 }),
      ...loads(1, { cpu: Number.NaN }),
    ];
    expect(watch(new Autoscaler(), 20 * minute, { loads: odd }).desired).toBe(6);
  });

  it("counts brokers that are not warm as idle when it rises", () => {
    const warm = loads(3, { cpu: 0.95 });
    const cold = loads(2, { cpu: 1 }, 0);
    // 3 × 0.95 over five brokers is below the target.
    expect(watch(new Autoscaler(), minute, { loads: [...warm, ...cold] }).desired).toBe(5);
  });

  it("counts brokers that are being created", () => {
    const decision = watch(new Autoscaler(), minute, { loads: loads(3, { cpu: 0.95 }), creating: 2 });
    expect(decision).toMatchObject({ current: 5, desired: 5 });
  });

  it("rises by one when acks take too long, and never falls because they are fast", () => {
    expect(watch(new Autoscaler(), minute, { loads: loads(4, { ackP95Ms: 900 }) }).desired).toBe(5);
    const fast = loads(4, { cpu: undefined, memory: undefined, agentConnections: undefined, ackP95Ms: 1 });
    expect(watch(new Autoscaler(), 20 * minute, { loads: fast }).desired).toBe(4);
  });

  it("is the manual number at once, within the limits", () => {
    const scaler = new Autoscaler();
    expect(scaler.decide(observation(0, { manual: 5 }))).toMatchObject({ desired: 5, reasons: ["Manual"] });
    expect(scaler.decide(observation(1, { manual: 50 }))).toMatchObject({
      desired: 5,
      reasons: ["Manual", "PolicyLimited"],
    });
    expect(scaler.decide(observation(2, { manual: 1 }))).toMatchObject({
      desired: 3,
      reasons: ["Manual", "PolicyLimited", "QuorumGuard"],
    });
  });

  it("does not change in a paused direction", () => {
    const hot = { loads: loads(3, { cpu: 1 }) };
    const idle = { loads: loads(6, { cpu: 0.1, memory: 0.1, agentConnections: 0 }) };
    expect(watch(new Autoscaler(), 10 * minute, { ...hot, pause: "out" })).toMatchObject({ desired: 3 });
    expect(watch(new Autoscaler(), 10 * minute, { ...hot, pause: "in" })).toMatchObject({ desired: 5 });
    expect(watch(new Autoscaler(), 10 * minute, { ...idle, pause: "all" }).reasons).toContain("Paused");
    expect(watch(new Autoscaler(), 10 * minute, { ...idle, pause: "out" }).desired).toBe(5);
  });

  it("falls neither soon after a rise, nor during another change", () => {
    const idle = { loads: loads(6, { cpu: 0.1, memory: 0.1, agentConnections: 0 }) };
    const changes: ScalingChange[] = [{ atMs: 0, brokers: 1 }];
    expect(watch(new Autoscaler(), 585_000, { ...idle, changes }).reasons).toEqual([
      "AsWanted",
      "CoolingDown",
    ]);
    expect(watch(new Autoscaler(), 600_000, { ...idle, changes }).desired).toBe(5);
    expect(watch(new Autoscaler(), 600_000, { ...idle, removing: 1 }).reasons).toContain(
      "ProvisioningInFlight",
    );
  });

  it("reports what it is based on", () => {
    const decision = watch(new Autoscaler(), minute, { loads: loads(9, { cpu: 1 }) });
    expect(decision).toMatchObject({ atMs: minute, current: 9, wanted: 13, desired: 9 });
    expect(decision).toMatchObject({ replicationFactor: 2, voters: 3 });
    expect(decision.reasons).toEqual(["AsWanted", "AtMax"]);
    expect(decision.proposals[0]).toEqual({ signal: "cpu", value: 1, target: 0.7, missing: 0, brokers: 13 });
  });
});

describe("more brokers than the maximum", () => {
  const nine = { loads: loads(9), replicationFactor: 5 };
  const mute = loads(9).map(({ nodeId, activeSinceMs }) => ({ nodeId, activeSinceMs }));

  it("are removed one by one after the window, whatever the load", () => {
    for (const cpu of [0.1, 0.7, 1]) {
      const scaler = new Autoscaler({ maxBrokers: 4 });
      const more = { ...nine, loads: loads(9, { cpu }) };
      expect(watch(scaler, 285_000, more)).toMatchObject({ desired: 9 });
      expect(watch(scaler, 0, more, 300_000)).toMatchObject({ desired: 8 });
      const changes: ScalingChange[] = [{ atMs: 300_000, brokers: -1 }];
      expect(watch(scaler, 285_000, { ...more, loads: loads(8), changes }, 300_000).desired).toBe(8);
      expect(watch(scaler, 0, { ...more, loads: loads(8), changes }, 600_000).desired).toBe(7);
    }
  });

  it("stay while one of them does not report its load", () => {
    const scaler = () => new Autoscaler({ maxBrokers: 4 });
    const stays = { desired: 9, reasons: ["NoMetrics"] };
    expect(watch(scaler(), 20 * minute, { ...nine, loads: mute })).toMatchObject(stays);
    const one = [...loads(8, { cpu: 1 }), mute[0]!];
    const asked = { desired: 9, reasons: ["AsWanted", "MissingMetrics"] };
    expect(watch(scaler(), 20 * minute, { ...nine, loads: one })).toMatchObject(asked);
  });

  it("stay when copies and voters need them, with that reason", () => {
    const decision = watch(new Autoscaler({ maxBrokers: 4 }), 20 * minute, { ...nine, loads: loads(5) });
    expect(decision).toMatchObject({ desired: 5, reasons: ["WithinTolerance", "AboveMax", "QuorumGuard"] });
  });

  it("are removed without waiting only down to a manual number", () => {
    const changes: ScalingChange[] = [{ atMs: 0, brokers: 1 }];
    const decide = (brokers: number) =>
      new Autoscaler({ maxBrokers: 4 }).decide(observation(1, { loads: loads(brokers), changes, manual: 4 }));
    expect(decide(9).desired).toBe(8);
    const lowered = new Autoscaler({ maxBrokers: 4 });
    expect(lowered.decide(observation(1, { loads: loads(9), changes, manual: 6 })).desired).toBe(9);
  });
});

describe("over a day of any load", () => {
  const reading = fc.option(fc.double({ min: 0, max: 3, noNaN: true }), { nil: undefined, freq: 12 });
  /** Each load lasts for a while, because one that changed with every decision would never pass the stabilization window. */
  const weather = fc.record({
    looks: fc.integer({ min: 1, max: 240 }),
    cpu: reading,
    memory: reading,
    ackP95Ms: fc.option(fc.nat(1_000), { nil: undefined }),
    /** Whether the first broker reports no load. */
    isOneMute: fc.boolean(),
  });
  const cluster = fc.record({
    brokers: fc.integer({ min: 3, max: 12 }),
    maxBrokers: fc.integer({ min: 3, max: 12 }),
    replicationFactor: fc.integer({ min: 1, max: 5 }),
    voters: fc.constantFrom(1, 3, 5),
  });
  const looksADay = 5_760;

  it("keeps within the bounds, the steps and the waits, however many brokers there were", () => {
    fc.assert(
      fc.property(cluster, fc.array(weather, { minLength: 1, maxLength: 60 }), (first, weathers) => {
        const { maxBrokers, replicationFactor, voters } = first;
        const scaler = new Autoscaler({ maxBrokers, targetCpu: 0.7, targetMemory: 0.75 });
        const changes: ScalingChange[] = [];
        let { brokers } = first;
        let left = 0;
        for (let look = 0, next = 0; look < looksADay; look++, left--) {
          if (left === 0) left = weathers[next++ % weathers.length]!.looks;
          const { isOneMute, cpu, memory, ackP95Ms } = weathers[(next - 1) % weathers.length]!;
          const nowMs = look * 15_000;
          const all = loads(brokers, { cpu, memory, ackP95Ms, agentConnections: 1 });
          if (isOneMute) all[0] = { nodeId: "mute", activeSinceMs: -9e9 };
          const { desired } = scaler.decide(
            observation(nowMs, { loads: all, changes, replicationFactor, voters }),
          );
          const step = desired - brokers;
          if (step === 0) continue;
          const ago = (ms: number, sign: number) =>
            changes.filter(({ atMs, brokers: by }) => by * sign > 0 && nowMs - atMs < ms);
          if (step < 0) {
            expect(step).toBe(-1);
            expect(desired).toBeGreaterThanOrEqual(Math.max(3, replicationFactor, voters));
            expect([cpu, memory]).not.toContain(undefined);
            expect(isOneMute).toBe(false);
            expect([...ago(600_000, 1), ...ago(300_000, -1)]).toEqual([]);
            expect(nowMs).toBeGreaterThanOrEqual(300_000);
          } else {
            expect(desired).toBeLessThanOrEqual(maxBrokers);
            const added = ago(60_000, 1).reduce((sum, { brokers: by }) => sum + by, step);
            expect(added).toBeLessThanOrEqual(Math.max(2, desired / 2));
          }
          changes.push({ atMs: nowMs, brokers: step });
          brokers = desired;
        }
      }),
      { numRuns: 30 },
    );
  });

  it("does not move under noise around the target", () => {
    const noise = fc.array(fc.double({ min: 0.65, max: 0.76, noNaN: true }), {
      minLength: 100,
      maxLength: 400,
    });
    fc.assert(
      fc.property(noise, (cpus) => {
        const scaler = new Autoscaler();
        for (const [i, cpu] of cpus.entries()) {
          expect(scaler.decide(observation(i * 15_000, { loads: loads(5, { cpu }) })).desired).toBe(5);
        }
      }),
    );
  });
});

it("rejects invalid options with their values", () => {
  expect(() => new Autoscaler({ targetCpu: 7 })).toThrow("expected targetCpu from 0.05 to 1, got 7");
  expect(() => new Autoscaler({ minBrokers: 12 })).toThrow(
    "expected minBrokers to be at most maxBrokers, 9, got 12",
  );
  expect(() => new Autoscaler({ tolerance: Number.NaN })).toThrow("got NaN");
});

describe("options that change", () => {
  const idle = { loads: loads(5, { cpu: 0.1, memory: 0.1, agentConnections: 1 }) };

  it("keep the history of the windows", () => {
    const scaler = new Autoscaler();
    expect(watch(scaler, 4 * minute, idle).desired).toBe(5);
    scaler.configure({ inWindowMs: 3 * minute });
    expect(scaler.decide(observation(4 * minute, idle)).desired).toBe(4);
  });

  it("wait until a longer window is full", () => {
    const scaler = new Autoscaler({ inWindowMs: minute });
    watch(scaler, 10 * minute, { loads: loads(5) });
    watch(scaler, 2 * minute, idle, 10 * minute);
    scaler.configure({ inWindowMs: 5 * minute });
    expect(scaler.decide(observation(12 * minute, idle)).desired).toBe(5);
    expect(watch(scaler, 5 * minute, idle, 12 * minute).desired).toBe(4);
  });

  const busy = { loads: loads(4, { cpu: 1 }) };
  const changed = (brokers: number) => ({ changes: [{ atMs: 9.9 * minute, brokers }] });
  it.each<[Partial<ScalingOptions>, Partial<ScalingObservation>, before: number, after: number]>([
    [{ minBrokers: 4 }, {}, 3, 4],
    [{ maxBrokers: 5 }, busy, 6, 5],
    [{ targetCpu: 0.6 }, {}, 3, 4],
    [{ targetMemory: 0.6 }, {}, 3, 4],
    [{ targetConnections: 4_000 }, {}, 3, 4],
    [{ ackP95MsMax: 10 }, {}, 3, 4],
    [{ tolerance: 0.5 }, busy, 6, 4],
    [{ warmUpMs: 120 * minute }, busy, 6, 4],
    [{ outWindowMs: 20 * minute }, busy, 6, 4],
    [{ outStepBrokers: 3 }, { ...busy, ...changed(2) }, 4, 5],
    [{ outStepShare: 2 }, { ...busy, ...changed(2) }, 4, 6],
    [{ outPeriodMs: 1_000 }, { ...busy, ...changed(2) }, 4, 6],
    [{ inPeriodMs: 1_000 }, { ...idle, ...changed(-1) }, 5, 4],
    [{ inAfterOutMs: 1_000 }, { ...idle, ...changed(1) }, 5, 4],
  ])("apply to the next decisions: %o", (options, seen, before, after) => {
    const scaler = new Autoscaler();
    expect(watch(scaler, 10 * minute, seen).desired).toBe(before);
    scaler.configure(options);
    expect(watch(scaler, 30_000, seen, 10 * minute).desired).toBe(after);
  });
});
