import type { Clock } from "@mon/base/internal";
import type { HostMonitor } from "@mon/hostmgr/hosts";
import type { HostEvent, HostEventOutcome } from "./host-event.ts";

/** How long a change waits for its replication. This is shorter than the timeout of the broker that has forwarded the change. */
const replicationMsMax = 3_000;

/** Whether an event is a change that a user has requested. Its source does not repeat it, so the next owner would not learn of it. */
export function isRequestedChange(event: HostEvent): boolean {
  if (event.is === "sighting") return event.sighting.source === "api";
  if (event.is === "unseen") return event.source !== "file";
  return event.is === "labels" || event.is === "maintenance";
}

/**
 * Waits until the cluster has the record of a host that was just changed.
 *
 * @returns "not owner" if the host has moved meanwhile, because its new owner may have started from the previous record
 */
export async function replicateChange(
  monitor: Pick<HostMonitor, "commit" | "owns">,
  key: string,
  clock: Clock,
): Promise<HostEventOutcome> {
  const timeout = Promise.withResolvers<boolean>();
  const timer = clock.setTimeout(() => timeout.resolve(false), replicationMsMax);
  const isReplicated = await Promise.race([monitor.commit(key), timeout.promise]);
  timer.cancel();
  if (!monitor.owns(key)) return "not owner";
  return isReplicated ? "applied" : "unreplicated";
}
