import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { settle } from "../../../../tools/harness/virtual-clock.ts";
import { orphansOf } from "../../src/autoscaler/orphans.ts";
import type { ScalingAction } from "../../src/autoscaler/scaling-action.ts";
import type { ScalingRunnerDeps } from "../../src/autoscaler/scaling-runner.ts";
import { ProviderError, ScalingRunner } from "../../src/scaling.ts";
import { ScaledTestCluster, type TestLead } from "../support/scaling.ts";

const signal = new AbortController().signal;
const base = { begunMs: 0, sinceMs: 0, step: 0, attempts: 0 };
const out: ScalingAction = { ...base, kind: "out", key: "k1", nodeId: "b4", state: "planned" };
const scaleIn: ScalingAction = { ...base, kind: "in", key: "k2", nodeId: "b3", state: "cordoned" };

function runnerOf(
  cluster: ScaledTestCluster,
  { clock, provider, members, propose }: TestLead = cluster.lead(),
  more: Partial<ScalingRunnerDeps> = {},
): ScalingRunner {
  return new ScalingRunner({
    clock,
    provider,
    members,
    actions: () => cluster.actions,
    propose: (action) => propose({ kind: "advance", action }),
    ...more,
  });
}

function run(cluster: ScaledTestCluster, deaths: readonly number[]): Promise<void> {
  return cluster.outlive(deaths, (lead) => runnerOf(cluster, lead));
}

describe("a runner", () => {
  it("creates a broker and removes another, and ignores finished actions", async () => {
    const done: ScalingAction = { ...out, key: "k0", nodeId: "b9", state: "failed" };
    const cluster = new ScaledTestCluster(done, out, scaleIn);
    await run(cluster, []);
    expect(cluster.actions.map(({ state }) => state)).toEqual(["failed", "active", "gone"]);
    expect(cluster.active).toEqual(["b1", "b2", "b4"]);
    expect(await cluster.provider.list({ signal })).toEqual(["b1", "b2", "b4"]);
  });

  it("creates one broker and no orphan when the leader is killed between any two steps", async () => {
    const calm = new ScaledTestCluster(out, scaleIn);
    await run(calm, []);
    // Before and after each step.
    for (let death = 0; death <= 2 * calm.steps; death++) {
      const cluster = new ScaledTestCluster(out, scaleIn);
      await run(cluster, [death]);
      expect([death, cluster.isDone, cluster.provider.made]).toEqual([death, true, 1]);
      expect(await cluster.provider.list({ signal })).toEqual(["b1", "b2", "b4"]);
      expect(await orphansOf(cluster.known, { signal })).toEqual([]);
    }
  });

  it("does the same when several leaders are killed in a row", () =>
    fc.assert(
      fc.asyncProperty(fc.array(fc.nat(12), { maxLength: 20 }), async (deaths) => {
        const cluster = new ScaledTestCluster(out, scaleIn);
        await run(cluster, deaths);
        expect([cluster.isDone, cluster.provider.made]).toEqual([true, 1]);
        expect(await cluster.provider.list({ signal })).toEqual(["b1", "b2", "b4"]);
      }),
    ));

  it("gives up after its attempts, with the reason of the provider", async () => {
    const cluster = new ScaledTestCluster(out);
    const runner = runnerOf(cluster, undefined, {
      provider: {
        create: () => Promise.reject(new ProviderError("PROVIDER_REFUSED", "no such zone")),
        delete: async () => {},
        look: async () => "absent",
        list: async () => [],
      },
    });
    runner.start();
    await settle();
    await cluster.clock.advance(120_000);
    expect(cluster.actions[0]).toMatchObject({
      state: "failed",
      attempts: 3,
      failure: "no such zone",
    });
    await runner.stop();
  });

  it("keeps to its timeout and concurrency, and reports failures", async () => {
    const actions = [1, 2, 3, 4, 5].map(
      (i): ScalingAction => ({ ...out, key: `k${i}`, nodeId: `n${i}`, state: "creating", attempts: 1 }),
    );
    const cluster = new ScaledTestCluster(...actions);
    const faults: string[] = [];
    let underWay = 0;
    let most = 0;
    const runner = runnerOf(cluster, undefined, {
      provider: {
        create: async (_, options) => {
          most = Math.max(most, ++underWay);
          await new Promise((_, reject) =>
            options.signal.addEventListener("abort", () => reject(options.signal.reason)),
          ).finally(() => underWay--);
        },
        delete: async () => {},
        look: async () => "absent",
        list: async () => [],
      },
      onFault: ({ nodeId }, error) => faults.push(`${nodeId}: ${(error as Error).message}`),
    });
    runner.start();
    await settle();
    await cluster.clock.advance(60_000);
    expect(most).toBe(4);
    expect(faults).toEqual([1, 2, 3, 4, 5].map((i) => `n${i}: no answer within 30000 ms`));
    await runner.stop();
    expect([underWay, cluster.clock.timers]).toEqual([0, 0]);
  });

  it("starts a round soon after changes that the provider reports, one for several", async () => {
    const cluster = new ScaledTestCluster({ ...out, state: "creating", attempts: 1 });
    let tell = (): void => {};
    let instance: "absent" | "present" = "absent";
    let looks = 0;
    const runner = runnerOf(cluster, undefined, {
      provider: {
        create: async () => {},
        delete: async () => {},
        look: async () => {
          looks++;
          return instance;
        },
        list: async () => [],
        watch: async (onChange) => {
          tell = onChange;
        },
      },
    });
    runner.start();
    await settle();
    instance = "present";
    for (let changes = 0; changes < 10; changes++) tell();
    expect(looks).toBe(1);
    await cluster.clock.advance(250);
    expect(cluster.actions[0]?.state).toBe("booting");
    // Before and after that was committed.
    expect(looks).toBe(3);
    await runner.stop();
    tell();
    expect(cluster.clock.timers).toBe(0);
  });

  it("finds unknown brokers, and not those that are being created", async () => {
    const cluster = new ScaledTestCluster({ ...out, state: "booting" });
    for (const nodeId of ["b4", "b7"]) await cluster.provider.create({ nodeId, key: "k" }, { signal });
    expect(await orphansOf(cluster.known, { signal })).toEqual(["b7"]);
  });
});
