import { HostState } from "@mon/proto";
import type { HealthLevel } from "../ui/health-level.ts";

/** How a state is shown. */
export interface HostStateFace {
  /** In URLs and sentences. */
  readonly word: string;
  readonly level: HealthLevel;
}

/** States of hosts, from worst to best, as the broker sorts them. */
export const HOST_STATES: ReadonlyMap<HostState, HostStateFace> = new Map([
  [HostState.DOWN, { word: "down", level: "bad" }],
  [HostState.SUSPECT, { word: "suspect", level: "warning" }],
  [HostState.DEGRADED, { word: "degraded", level: "warning" }],
  [HostState.HEALTHY, { word: "healthy", level: "good" }],
  [HostState.REGISTERED, { word: "registered", level: "waiting" }],
  [HostState.IDENTIFIED, { word: "identified", level: "waiting" }],
  [HostState.DISCOVERED, { word: "discovered", level: "waiting" }],
  [HostState.FORGOTTEN, { word: "forgotten", level: "waiting" }],
]);

const UNKNOWN: HostStateFace = { word: "unknown", level: "waiting" };

/** How a state is shown; a newer broker may have more of them. */
export function faceOfState(state: HostState): HostStateFace {
  return HOST_STATES.get(state) ?? UNKNOWN;
}
