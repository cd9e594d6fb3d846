import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { settle } from "../../../../tools/harness/virtual-clock.ts";
import type { ScaledBroker } from "../../src/autoscaler/cluster-scaler.ts";
import { isOver } from "../../src/autoscaler/scaling-action.ts";
import { ClusterScaler, type ClusterScalerDeps, type ClusterScalerOptions } from "../../src/scaling.ts";
import { ScaledTestCluster, type TestLead } from "../support/scaling.ts";

const signal = new AbortController().signal;

/** Returns a broker with default values. */
const brokerOf = (nodeId: string, more: Partial<ScaledBroker> = {}): ScaledBroker => ({
  nodeId,
  activeSinceMs: -3_600_000,
  cpu: 0.7,
  memory: 0.75,
  agentConnections: 5_000,
  ackP95Ms: 20,
  zone: nodeId,
  isHealthy: true,
  canLeave: true,
  isLeader: nodeId === "b1",
  ...more,
});

function scalerOf(
  cluster: ScaledTestCluster,
  { clock, provider, members, propose }: TestLead = cluster.lead(),
  load: Partial<ScaledBroker> = {},
  more: Partial<ClusterScalerDeps> = {},
  options: Partial<ClusterScalerOptions> = {},
): ClusterScaler {
  return new ClusterScaler(
    {
      clock,
      provider,
      members,
      propose,
      cluster: () => ({
        brokers: cluster.active.map((nodeId) => brokerOf(nodeId, load)),
        replicationFactor: 2,
        voters: 3,
      }),
      state: () => cluster.fsm.state,
      nameOf: (begun) => `s${begun}`,
      stepDown: async () => {},
      ...more,
    },
    options,
  );
}

/** Runs a cluster for `forMs` of virtual time. */
async function live(cluster: ScaledTestCluster, forMs: number): Promise<void> {
  await settle();
  for (let ms = 0; ms < forMs; ms += 5_000) {
    await cluster.pass();
    await cluster.clock.advance(5_000);
  }
}

const reasonsOf = ({ fsm }: ScaledTestCluster) => fsm.state.decisions.map(({ reasons }) => reasons.join());

describe("a cluster", () => {
  it("gets the brokers that its load needs after the window, and records only decisions that differ", async () => {
    const cluster = new ScaledTestCluster();
    await using scaler = scalerOf(cluster, undefined, { cpu: 0.9 }, {}, { maxBrokers: 4 });
    scaler.start();
    await live(cluster, 120_000);
    expect(cluster.active).toEqual(["b1", "b2", "b3", "s0"]);
    const reasons = reasonsOf(cluster);
    expect(reasons.slice(0, 2)).toEqual(["AsWanted,StabilizedOut", "AsWanted"]);
    expect(reasons.at(-1)).toBe("AsWanted,AtMax");
    expect(reasons.every((each, i) => each !== reasons[i - 1])).toBe(true);
  });

  it("follows a manual number up and down, and removes deleted members", async () => {
    const cluster = new ScaledTestCluster();
    await using scaler = scalerOf(cluster);
    cluster.apply({ kind: "set", brokers: 5 });
    scaler.start();
    await live(cluster, 60_000);
    expect(cluster.active).toEqual(["b1", "b2", "b3", "s0", "s1"]);
    cluster.apply({ kind: "set", brokers: 3 });
    await live(cluster, 180_000);
    expect(cluster.active).toHaveLength(3);
    expect(cluster.active).toContain("b1");
    expect(await cluster.provider.list({ signal })).toEqual(cluster.active);
    expect(cluster.actions.map(({ state }) => state)).toEqual(["active", "active", "gone", "gone"]);
  });

  it("is not scaled before it has reached its minimum, unless a number is set", async () => {
    const cluster = new ScaledTestCluster();
    await using scaler = scalerOf(cluster, undefined, {}, {}, { minBrokers: 5 });
    scaler.start();
    await live(cluster, 60_000);
    expect(cluster.fsm.state.decisions).toEqual([]);
    cluster.apply({ kind: "set", brokers: 5 });
    await live(cluster, 60_000);
    expect(cluster.active).toHaveLength(5);
  });

  it("keeps brokers that the provider did not create, and reports the reason", async () => {
    const cluster = new ScaledTestCluster();
    const lead = cluster.lead();
    await cluster.provider.create({ nodeId: "b4", key: "k" }, { signal });
    await live(cluster, 15_000);
    cluster.apply({ kind: "set", brokers: 3 });
    await using scaler = scalerOf(cluster, { ...lead, provider: { ...lead.provider, list: async () => [] } });
    scaler.start();
    await live(cluster, 30_000);
    expect(cluster.actions).toEqual([]);
    expect(cluster.fsm.state.decisions).toMatchObject([
      { current: 4, desired: 4, reasons: ["Manual", "NoneRemovable"] },
    ]);
  });

  it("keeps a broker that is down and has not handed over its data, and removes another", async () => {
    const cluster = new ScaledTestCluster();
    await cluster.provider.create({ nodeId: "b4", key: "k" }, { signal });
    await live(cluster, 15_000);
    cluster.apply({ kind: "set", brokers: 3 });
    const brokers = () =>
      cluster.active.map((nodeId) =>
        brokerOf(nodeId, nodeId === "b4" ? { isHealthy: false, canLeave: false } : {}),
      );
    await using scaler = scalerOf(
      cluster,
      undefined,
      {},
      {
        cluster: () => ({ brokers: brokers(), replicationFactor: 2, voters: 3 }),
      },
    );
    scaler.start();
    await live(cluster, 60_000);
    expect(cluster.active).toHaveLength(3);
    expect(cluster.active).toContain("b4");
  });

  it("transfers the leadership when only the leader can be removed", async () => {
    const cluster = new ScaledTestCluster();
    await cluster.provider.create({ nodeId: "b4", key: "k" }, { signal });
    await live(cluster, 15_000);
    const lead = cluster.lead();
    const provider = { ...lead.provider, list: async () => ["b4"] };
    let leaderId = "b4";
    let asked = 0;
    await using scaler = scalerOf(
      cluster,
      { ...lead, provider },
      {},
      {
        cluster: () => ({
          brokers: cluster.active.map((nodeId) => brokerOf(nodeId, { isLeader: nodeId === leaderId })),
          replicationFactor: 2,
          voters: 3,
        }),
        stepDown: async () => {
          asked++;
          leaderId = "b2";
        },
      },
    );
    cluster.apply({ kind: "set", brokers: 3 });
    scaler.start();
    await live(cluster, 60_000);
    expect([asked, cluster.active]).toEqual([1, ["b1", "b2", "b3"]]);
  });

  it("gets brokers one after the other from a provider with a fixed order", async () => {
    const cluster = new ScaledTestCluster();
    const lead = cluster.lead();
    const edge = async () => {
      const { length } = await cluster.provider.list({ signal });
      return { next: `b${length + 1}`, last: `b${length}` };
    };
    await using scaler = scalerOf(cluster, { ...lead, provider: { ...lead.provider, edge } });
    cluster.apply({ kind: "set", brokers: 5 });
    scaler.start();
    await live(cluster, 90_000);
    expect(cluster.active).toEqual(["b1", "b2", "b3", "b4", "b5"]);
    cluster.apply({ kind: "set", brokers: 4 });
    await live(cluster, 60_000);
    expect(cluster.active).toEqual(["b1", "b2", "b3", "b4"]);
  });
});

describe("leaders that die", () => {
  const hasFour = (cluster: ScaledTestCluster) => () =>
    cluster.actions.length > 0 && cluster.actions.every(isOver);
  const outlive = async (deaths: readonly number[]): Promise<ScaledTestCluster> => {
    const cluster = new ScaledTestCluster();
    cluster.apply({ kind: "set", brokers: 4 });
    await cluster.outlive(deaths, (lead) => scalerOf(cluster, lead), hasFour(cluster));
    return cluster;
  };

  it("create one broker in total, at whichever step one of them dies", async () => {
    const { steps } = await outlive([]);
    expect(steps).toBeGreaterThan(5);
    for (let death = 0; death <= 2 * steps; death++) {
      const cluster = await outlive([death]);
      expect([death, cluster.provider.made, cluster.active]).toEqual([death, 1, ["b1", "b2", "b3", "s0"]]);
    }
  });

  it("create one broker, however many of them die, and with two leaders at once", () =>
    fc.assert(
      fc.asyncProperty(fc.array(fc.nat(12), { maxLength: 12 }), fc.boolean(), async (deaths, isDouble) => {
        const cluster = new ScaledTestCluster();
        cluster.apply({ kind: "set", brokers: 4 });
        await using deposed = scalerOf(cluster);
        if (isDouble) deposed.start();
        await cluster.outlive(deaths, (lead) => scalerOf(cluster, lead), hasFour(cluster));
        expect([cluster.provider.made, cluster.active]).toEqual([1, ["b1", "b2", "b3", "s0"]]);
      }),
    ));
});

describe("options that change", () => {
  it("shorten the waits for the next decision and the next step", async () => {
    const cluster = new ScaledTestCluster();
    const slow = { everyMs: 600_000, pauseMs: 600_000 };
    await using scaler = scalerOf(cluster, undefined, {}, {}, slow);
    scaler.start();
    await live(cluster, 10_000);
    scaler.configure({ ...slow, everyMs: 5_000, minBrokers: 4 });
    await live(cluster, 60_000);
    expect(cluster.actions.map(isOver)).toEqual([false]);
    scaler.configure({ pauseMs: 5_000, minBrokers: 4 });
    await live(cluster, 60_000);
    expect(cluster.actions.map(({ state }) => state)).toEqual(["active"]);
  });

  it("apply to an addition that is running", async () => {
    const cluster = new ScaledTestCluster();
    await using scaler = scalerOf(cluster);
    cluster.apply({ kind: "set", brokers: 4 });
    scaler.start();
    await settle();
    // The new broker never starts.
    await cluster.clock.advance(20_000);
    expect(cluster.actions[0]).toMatchObject({ state: "creating", attempts: 1 });
    scaler.configure({ provisionTimeoutMs: 1_000, retryDelayMs: 0, attemptsMax: 2 });
    await cluster.clock.advance(20_000);
    expect(cluster.actions[0]).toMatchObject({ state: "failed", attempts: 2 });
  });

  it("apply to a removal that is running", async () => {
    const cluster = new ScaledTestCluster();
    await using scaler = scalerOf(cluster);
    cluster.apply({ kind: "set", brokers: 4 });
    scaler.start();
    await live(cluster, 60_000);
    cluster.apply({ kind: "set", brokers: 3 });
    // The broker never hands over its data.
    await cluster.clock.advance(40_000);
    expect(isOver(cluster.actions[1]!)).toBe(false);
    scaler.configure({ drainTimeoutMs: 1_000 });
    await cluster.clock.advance(15_000);
    expect(cluster.actions[1]?.state).toBe("kept");
  });
});
