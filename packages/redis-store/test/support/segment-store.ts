import { setTimeout as delay } from "node:timers/promises";
import { type Fragment, fragmentFromSamples, type HostRuns, type SampleSelector } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { expect, onTestFinished } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { RedisStore, type RedisStoreDeps } from "../../src/index.ts";

export const hourMs = 3_600_000;
export const dayMs: number = 24 * hourMs;

/** Waits a hundredth of the time, except between the periodic checks. */
export async function hurry(ms: number, signal: AbortSignal): Promise<void> {
  await delay(ms < 60_000 ? ms / 100 : ms, undefined, { signal });
}

/** Makes a store that is closed when the test ends. It belongs to a cluster, so that a delete waits for no closed process. */
export function createStore(deps: Partial<RedisStoreDeps> & Pick<RedisStoreDeps, "servers">): RedisStore {
  const store = new RedisStore({
    now: Date.now,
    cluster: () => "ours",
    ...deps,
  });
  onTestFinished(() => store.close());
  return store;
}

export async function openStore(deps: Parameters<typeof createStore>[0]): Promise<RedisStore> {
  const store = createStore(deps);
  await store.open();
  return store;
}

export function report(hostId: string, timestampMs: number, values: Record<string, number>): Fragment {
  return fragmentFromSamples(
    hostId,
    timestampMs,
    Object.entries(values).map(([name, value]) => ({ name, value })),
  );
}

export async function store(target: Pick<RedisStore, "write">, ...fragments: Fragment[]): Promise<void> {
  for (const result of await target.write(fragments)) expect(result).toMatchObject({ status: "stored" });
}

/** Returns the values of each series as `host name`, and what is missing. */
export async function valuesOf(
  source: { select(selector: SampleSelector): AsyncIterable<HostRuns> },
  selector: Partial<SampleSelector> = {},
): Promise<Record<string, unknown[]>> {
  const hosts = await collect(source.select({ range: allTime, ...selector }));
  const missing = hosts.flatMap((host) => host.missing);
  return {
    ...Object.fromEntries(
      hosts.flatMap(({ hostId, runs }) =>
        runs.map(({ series, values }) => [`${hostId} ${series.name}`, [...values]]),
      ),
    ),
    ...(missing.length > 0 && { missing }),
  };
}
