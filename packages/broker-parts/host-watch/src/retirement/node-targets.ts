import type { QueryView } from "@mon/query";
import type { NodeTarget } from "./departure.ts";

/** How far back targets are found, and how far their timestamps may be ahead. */
const window = { beforeMs: 3_600_000, afterMs: 600_000 } as const;
const staleMarkerBits = 0x7ff0_0000_0000_0002n;

/**
 * Reads the targets that name some hosts in their label `node`.
 *
 * @returns the targets by host id
 * @throws if the result may be incomplete, because a missing target may still be scraped
 */
export async function readNodeTargets(
  view: QueryView,
  hostIds: readonly string[],
  nowMs: number,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, readonly NodeTarget[]>> {
  const byHost = new Map(hostIds.map((hostId): [string, NodeTarget[]] => [hostId, []]));
  const matchers = [
    { label: "__name__", type: "=", value: "up" },
    // The dot is the only special character that a host id can have.
    { label: "node", type: "=~", value: hostIds.join("|").replaceAll(".", "\\.") },
  ] as const;
  const range = { startMs: nowMs - window.beforeMs, endMs: nowMs + window.afterMs };
  for await (const { runs, missing } of view.select({ matchers, range, signal })) {
    assertComplete(missing);
    for (const { series, timestampsMs, values } of runs) {
      const [lastMs, previousMs] = [timestampsMs.at(-1), timestampsMs.at(-2)];
      if (lastMs === undefined) continue;
      // The bits of a NaN survive only in its array.
      const bits = new BigUint64Array(values.buffer, values.byteOffset, values.length).at(-1);
      byHost.get(series.labels.find(({ name }) => name === "node")?.value ?? "")?.push({
        lastMs,
        hasEnded: bits === staleMarkerBits,
        intervalMs: previousMs === undefined ? undefined : lastMs - previousMs,
      });
    }
  }
  assertComplete(view.missing);
  return byHost;
}

function assertComplete([reason]: Iterable<string>): void {
  if (reason !== undefined) throw new Error(`the result is partial: ${reason}`);
}
