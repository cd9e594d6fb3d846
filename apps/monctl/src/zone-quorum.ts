import type { ClusterMember, GetRingResponse, ZoneQuorum } from "@mon/proto";
import { printable } from "./text.ts";

/** Describes whether the cluster tolerates the loss of a zone. It says nothing about a ring without zones or copies. */
export function zoneQuorumNotes({ ring, zoneQuorum }: GetRingResponse): string[] {
  const hasZones = ring?.members.some(({ zone }) => zone !== "") === true;
  if (zoneQuorum === undefined || !hasZones) return [];
  const { isOn, applies, unconfirmed } = zoneQuorum;
  if (!isOn)
    return [
      "the zone quorum is off, so all copies of a report may be in one zone: see monctl ring set --zone-quorum",
    ];
  if (!applies) return ["the zone quorum is on, but applies only with three zones and three copies"];
  const rule = "an acknowledgement needs copies in two zones";
  return unconfirmed.length === 0
    ? [`${rule}, so the cluster tolerates the loss of one zone at a time`]
    : [`${rule}; older data has yet to be confirmed by: ${printable(unconfirmed.join(", "))}`];
}

/** Returns the JSON form of the zone quorum. */
export function zoneQuorumDocument({ isOn, applies, coveredZones, unconfirmed }: ZoneQuorum): object {
  return { isOn, applies, coveredZones, unconfirmed };
}

/** Whether brokers are all in one zone, and every acknowledged report has a copy outside of it. */
export function areInCoveredZone(
  { ring, zoneQuorum }: GetRingResponse,
  members: readonly ClusterMember[],
): boolean {
  // The ring's zone counts, because that of a broker's configuration may have changed since it joined.
  const zones = members.map(
    ({ facts }) => (ring?.members.find(({ nodeId }) => nodeId === facts?.nodeId) ?? facts)?.zone,
  );
  return zoneQuorum?.coveredZones.some((covered) => zones.every((zone) => zone === covered)) === true;
}
