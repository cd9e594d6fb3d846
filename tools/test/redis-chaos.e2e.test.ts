import type { RedisLayout } from "@mon/redis-store/internal";
import { afterAll, expect, it } from "vitest";
import { failureOf, type RoundResult, runRound } from "../chaos/redis/round.ts";
import { type ScenarioName, scenarios, scenariosOf } from "../chaos/redis/scenario.ts";
import type { Plant } from "../chaos/redis/workload.ts";
import { type DeploymentKind, type RedisDeployment, startDeployment } from "../harness/redis/deployment.ts";

const isFull = process.env.MON_TEST === "full";
/** Each scenario once; `npm run chaos -- redis` repeats them. */
const rounds = (["packed", "plain"] as const).flatMap((layout) =>
  scenariosOf(layout).map((scenario) => [scenario, layout] as const),
);
const deployments = new Map<DeploymentKind, Promise<RedisDeployment>>();

afterAll(async () => {
  await Promise.all([...deployments.values()].map(async (starting) => (await starting).stop()));
});

function deploymentOf(kind: DeploymentKind): Promise<RedisDeployment> {
  const deployment = deployments.get(kind) ?? startDeployment(kind, { downAfterMs: 1_000 });
  deployments.set(kind, deployment);
  return deployment;
}

async function round(
  scenario: ScenarioName,
  {
    seed,
    plant,
    layout = "packed",
  }: { readonly seed: number; readonly layout?: RedisLayout; readonly plant?: Plant },
): Promise<{ result: RoundResult; said: string }> {
  const said: string[] = [];
  const deployment = await deploymentOf(scenarios[scenario].kind);
  const log = (line: string): void => void said.push(line);
  const result = await runRound(deployment, { scenario, layout, seed, calmMs: 300, plant, log });
  return { result, said: said.join("\n") };
}

it.runIf(isFull).each(rounds)(
  "%s, %s layout: nothing that was acknowledged is lost or doubled (P3)",
  async (scenario, layout) => {
    const { result, said } = await round(scenario, { layout, seed: Number(process.env.SEED ?? 1) });
    expect(failureOf(result), said).toBeUndefined();
    expect(result.verified).toBeGreaterThan(1_000);
    expect(result.reads).toBeGreaterThan(0);
    expect(Object.keys(result.faults)).not.toEqual([]);
  },
);

it.runIf(isFull)(
  "catches a report in a while that is acknowledged and not stored, and one that is stored twice (P3)",
  async () => {
    const lost = await round("memory", { seed: 2, plant: "lost-report" });
    expect(lost.result.lost.length, lost.said).toBeGreaterThan(0);
    expect(lost.result.doubled).toEqual([]);
    const doubled = await round("memory", { seed: 3, plant: "doubled-report" });
    expect(doubled.result.doubled.length, doubled.said).toBeGreaterThan(0);
    expect(doubled.result.lost).toEqual([]);
  },
);
