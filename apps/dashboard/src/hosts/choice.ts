import type { HostRow } from "./host.ts";
import { isHostId } from "./host-id.ts";
import { HOSTS_MAX } from "./page-state.ts";

/** The most hosts that the page chooses by itself: enough to compare, few enough to read. */
const OWN_CHOICE_MAX = 4;

/**
 * Hosts whose charts are shown while none is chosen: the first few of the table that report, else that have data. Once chosen they stay,
 * however the table is searched and sorted.
 *
 * @param before - the choice so far
 */
export function ownChoice(before: readonly string[], rows: readonly HostRow[]): readonly string[] {
  if (before.length >= OWN_CHOICE_MAX) return before;
  const reporting = rows.filter(({ freshness }) => freshness === "fresh" || freshness === "stale");
  const from = reporting.length > 0 || before.length > 0 ? reporting : rows;
  const newcomers = from.filter(({ id, lastSeenMs }) => lastSeenMs > 0 && !before.includes(id));
  if (newcomers.length === 0) return before;
  return [...before, ...newcomers.map(({ id }) => id)].slice(0, OWN_CHOICE_MAX);
}

/** The choice after a click on a host: in or out. When all places are taken the oldest choice makes room. */
export function choiceAfterClick(chosen: readonly string[], hostId: string): readonly string[] {
  if (chosen.includes(hostId)) return chosen.filter((id) => id !== hostId);
  // A host without an id has no data either.
  return isHostId(hostId) ? [...chosen, hostId].slice(-HOSTS_MAX) : chosen;
}
