import type { Collisions } from "@mon/intake";
import { addCounter, addGauges } from "@mon/runtime";
import type { Registry } from "prom-client";
import type { CollisionFacts } from "../health/facts.ts";

/** How long a collision stays in the broker's status. */
const listedMs = 600_000;

/** What the status says about collisions; undefined when there was none lately. */
export function collisionFactsOf(collisions: Collisions): CollisionFacts | undefined {
  const last = collisions.recent(listedMs);
  return last && { count: collisions.count, last, shared: collisions.sharedSeries };
}

export function addCollisionMetrics(registry: Registry, collisions: Collisions): void {
  addCounter(
    registry,
    "mon_intake_collisions_total",
    "Samples that had the series and timestamp of another sample, and a different value. A lower bound under load.",
    () => collisions.count,
  );
  addGauges(
    registry,
    {
      name: "mon_intake_series_shared",
      help: "1 if several senders have written a series of this host in turn within the last ten minutes.",
      labelNames: ["sender"],
    },
    () => collisions.sharedSeries.map(({ hostId }) => [{ sender: hostId }, 1] as const),
  );
}
