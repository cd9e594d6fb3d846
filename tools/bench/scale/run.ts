import { type Cost, measureIdle } from "./cost.ts";
import type { Deployment, DeploymentOptions } from "./deployment.ts";
import {
  askAll,
  type HistoryCost,
  type LiveCost,
  loadHistory,
  type QueryCosts,
  writeLive,
} from "./phases.ts";
import { hourMs, questionsOf, type Sizes } from "./workload.ts";

export interface Run extends DeploymentOptions {
  readonly sizes: Sizes;
  readonly killsBroker: boolean;
}

export interface RunResult extends Pick<Run, "brokers" | "sizes">, QueryCosts {
  readonly history: HistoryCost;
  readonly idle: Cost;
  readonly live: LiveCost;
  /** The costs of the survivors, after one broker was killed. */
  readonly dead: (QueryCosts & { readonly live: LiveCost }) | undefined;
  /** The data of the largest broker. It includes journal files, whose size varies, so compare `segmentsMB`. */
  readonly diskMB: number;
  readonly segmentsMB: number;
  readonly failures: number;
  /** The first few different failures. */
  readonly errors: readonly string[];
}

/** The time that the survivors get to notice the dead broker, and to elect a leader. */
const failoverMs = 20_000;

/**
 * Starts a deployment, and measures all phases on it.
 *
 * @param reference - an earlier run of the same size, whose query results this one must equal
 */
export async function runScale(
  deployment: Deployment,
  run: Run,
  reference: QueryCosts | undefined,
  progress: (text: string) => void,
): Promise<RunResult> {
  const { brokers, sizes } = run;
  const { failures } = deployment;
  const startedMs = performance.now();
  await deployment.start(run);
  // The history ends at a full hour, and before the look-back of the queries of live samples.
  const historyEndMs = Math.floor((Date.now() - 600_000) / hourMs) * hourMs;
  progress(`loading a history up to ${new Date(historyEndMs).toISOString()} into ${deployment.describe()}`);
  const history = await loadHistory(deployment, sizes, historyEndMs, startedMs);
  const idle = await measureIdle(deployment, sizes.idleS * 1_000);
  progress("live writes");
  const { live, endMs } = await writeLive(deployment, sizes);
  progress("queries");
  const questions = questionsOf(sizes, historyEndMs, endMs);
  const asked = await askAll(deployment, questions);
  if (reference !== undefined) failures.push(...differences(asked, reference, "from an earlier run"));
  const stored = {
    diskMB: deployment.diskMB("."),
    segmentsMB: deployment.diskMB("store/segments"),
  };

  let dead: RunResult["dead"];
  if (run.killsBroker) {
    progress("queries and live writes with a dead broker");
    deployment.killBroker();
    await deployment.wait(failoverMs);
    const again = await askAll(deployment, questions);
    failures.push(...differences(again, asked, "with a dead broker"));
    dead = { ...again, live: (await writeLive(deployment, sizes)).live };
  }
  const failed = { failures: failures.length, errors: [...new Set(failures)].slice(0, 5) };
  return { brokers, sizes, history, idle, live, ...asked, dead, ...stored, ...failed };
}

function differences(actual: QueryCosts, expected: QueryCosts, how: string): string[] {
  return Object.entries(actual.queries)
    .filter(([title, { checksum }]) => checksum !== expected.queries[title]!.checksum)
    .map(([title]) => `${title}: the result differs ${how}`);
}
