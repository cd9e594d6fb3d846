import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { bundleChaosBroker } from "../chaos/cluster/chaos-broker.ts";
import { failureOf, type RoundResult, runRound } from "../chaos/cluster/round.ts";
import type { ScenarioName } from "../chaos/cluster/scenario.ts";
import { TokenHistory } from "../chaos/cluster/token-history.ts";
import { Deployments } from "../chaos/deployments.ts";

const timeout = 600_000;
const isFull = process.env.MON_TEST === "full";
const deployments = new Deployments();

if (isFull) beforeAll(bundleChaosBroker);
afterAll(async () => await deployments.stop());

/** Runs a round in which each broker has its own store, with two copies of all data. */
async function round(
  scenario: ScenarioName,
  { isPlanted = false }: { readonly isPlanted?: boolean } = {},
): Promise<{ result: RoundResult; said: string }> {
  const said: string[] = [];
  const result = await runRound({
    scenario,
    setting: "level-2",
    isPlanted,
    deployments,
    seed: Number(process.env.SEED ?? 1),
    calmMs: 500,
    log: (line) => void said.push(line),
  });
  return { result, said: said.join("\n") };
}

describe("a history of tokens", () => {
  const made = { input: { kind: "create", note: "a" }, output: true, calledAt: 0, returnedAt: 1 } as const;
  const failuresWith = (output: string, calledAt: number): string[] => {
    const history = new TokenHistory();
    history.add("g", made);
    history.add("g", { input: { kind: "list" }, output, calledAt, returnedAt: 3 });
    return history.failures();
  };

  it("is none that can be explained when a list lacks a token that was there before it was asked for", () => {
    expect(failuresWith("", 2)).toEqual([expect.stringMatching(/^the history of the tokens g is illegal/)]);
    expect(failuresWith("", 0.5)).toEqual([]);
    expect(failuresWith("a", 2)).toEqual([]);
  });
});

async function expectNothingLost(scenario: ScenarioName): Promise<void> {
  const { result, said } = await round(scenario);
  expect(failureOf(result), said).toBeUndefined();
  expect(result.acknowledged).toBeGreaterThan(240);
  expect(Object.keys(result.faults)).not.toEqual([]);
}

it.runIf(isFull)(
  "a cluster whose leader is killed loses nothing that was acknowledged, makes nothing up, and answers alike in the end (P3)",
  async () => {
    await expectNothingLost("kill-leader");
  },
  timeout,
);

it.runIf(isFull)(
  "a cluster that is offered twice its capacity keeps storing, refuses the rest quickly, and recovers (P6)",
  async () => {
    await expectNothingLost("overload");
  },
  timeout,
);

// These run one at a time: nine brokers on a small machine miss the deadlines of their queries.
describe.runIf(isFull)("a cluster of which one", { timeout }, () => {
  it("stands still loses nothing either", async () => {
    await expectNothingLost("pause");
  });

  it("leads and is killed, cut off and made mute has tokens made, revoked and listed as if there were one broker (P4)", async () => {
    const { result, said } = await round("metadata");
    expect(failureOf(result), said).toBeUndefined();
    expect(Object.keys(result.faults)).toEqual(["kill", "isolated", "mute"]);
  });

  it("gets another leader is caught at one report in 100,000 that is acknowledged and not stored, by any broker's answers (P3)", async () => {
    const { result, said } = await round("many-reports", { isPlanted: true });
    expect(result.unfinished, said).toBeUndefined();
    expect(result.acknowledged).toBeGreaterThanOrEqual(100_000);
    const planted = result.lost[0]?.slice("a: ".length);
    expect(result.lost, said).toEqual(["a", "b", "c"].map((nodeId) => `${nodeId}: ${planted}`));
    expect([...result.doubled, ...result.partial]).toEqual([]);
  });
});
