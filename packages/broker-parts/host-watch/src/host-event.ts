import type { HostMonitor, HostSighting } from "@mon/hostmgr/hosts";
import type {
  HeardReport,
  HostHandover,
  HostSource,
  MachineIdentity,
  Maintenance,
} from "@mon/hostmgr/internal";

/** An event about a host, addressed to the broker that watches it. */
export type HostEvent = { readonly key: string } & (
  | { readonly is: "sighting"; readonly sighting: HostSighting }
  | { readonly is: "heartbeat"; readonly atMs: number }
  /** The host's agent has stopped gracefully. */
  | { readonly is: "agentStopped"; readonly atMs: number }
  /** A report arrived; its time is in milliseconds since the Unix epoch. */
  | { readonly is: "report"; readonly report: HeardReport }
  /** A source no longer names the host. */
  | { readonly is: "unseen"; readonly source: HostSource }
  | { readonly is: "maintenance"; readonly maintenance: Maintenance | undefined }
  | { readonly is: "labels"; readonly labels: ReadonlyMap<string, string> }
  /** The labels that all series of one report share. */
  | { readonly is: "seriesLabels"; readonly labels: ReadonlyMap<string, string> }
  /** A machine has reported under the host's id. */
  | { readonly is: "identity"; readonly identity: MachineIdentity }
  /** The host's state, handed over by the broker that watched it before. */
  | { readonly is: "handover"; readonly handover: HostHandover }
);

export type HostEventOutcome =
  | "applied"
  /** The owner has applied a requested change, but could not replicate it yet. */
  | "unreplicated"
  /** The host is unknown, the source did not name it, or the limit of hosts is reached. */
  | "refused"
  /** Another broker watches the host. */
  | "not owner";

/** Applies an event to this broker's monitor, if this broker watches the host. */
export function applyHostEvent(monitor: HostMonitor, event: HostEvent): HostEventOutcome {
  const { key } = event;
  if (event.is === "handover") {
    monitor.handedOver(key, event.handover);
    return "applied";
  }
  if (event.is === "sighting") {
    if (!monitor.owns(key)) return "not owner";
    // The address may belong to another host by now.
    const host = monitor.see(event.sighting);
    return host === undefined ? "refused" : typeof host === "string" ? "not owner" : "applied";
  }
  return isApplied(monitor, event) ? "applied" : monitor.owns(key) ? "refused" : "not owner";
}

function isApplied(
  monitor: HostMonitor,
  event: Exclude<HostEvent, { is: "handover" | "sighting" }>,
): boolean {
  const { key } = event;
  switch (event.is) {
    case "heartbeat":
      return monitor.heartbeat(key, event.atMs);
    case "agentStopped":
      return monitor.agentStopped(key, event.atMs);
    case "report":
      return monitor.reported(key, event.report);
    case "unseen":
      return monitor.unsee(key, event.source);
    case "maintenance":
      return monitor.maintain(key, event.maintenance);
    case "labels":
      return monitor.relabel(key, event.labels);
    case "seriesLabels":
      return monitor.sawLabels(key, event.labels);
    case "identity":
      return monitor.sawIdentity(key, event.identity);
    default:
      return event satisfies never;
  }
}
