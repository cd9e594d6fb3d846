import type { ClusterCommand, ClusterState } from "@mon/cluster";
import type { Settings } from "@mon/config/versions";

/**
 * The keys of the ring with their values: `cluster.copies`, and weight and zone of each broker, as `cluster.zone@mon-1`. Changes count
 * from when they are committed, while their data may still be moving.
 */
export function ringSettingsOf(state: ClusterState): Settings {
  const inForce = {
    copies: state.parameters.replicationFactor,
    members: state.ring.members.map(({ id, weight, zone }) => ({ nodeId: id, weight, zone })),
  };
  const pending = [state.change?.wish, ...state.wishes].flatMap((wish) => (wish?.kind === "set" ? wish : []));
  const settings: Record<string, string> = {};
  for (const { copies, members } of [inForce, ...pending]) {
    if (copies !== undefined) settings["cluster.copies"] = `${copies}`;
    for (const { nodeId, weight, zone } of members) {
      if (weight !== undefined) settings[`cluster.weightPercent@${nodeId}`] = `${Math.round(weight * 100)}`;
      if (zone !== undefined) settings[`cluster.zone@${nodeId}`] = zone;
    }
  }
  return settings;
}

/** The command that gives the ring these values: the same that `monctl ring set` proposes. */
export function ringCommandOf(settings: Settings, atMs: number): ClusterCommand {
  const copies = settings["cluster.copies"];
  const members = new Map<string, { nodeId: string; weight?: number; zone?: string }>();
  for (const [key, value] of Object.entries(settings)) {
    const [path, nodeId] = key.split("@");
    if (nodeId === undefined) continue;
    const setting = path === "cluster.zone" ? { zone: value } : { weight: Number(value) / 100 };
    members.set(nodeId, { ...members.get(nodeId), nodeId, ...setting });
  }
  return {
    kind: "setRing",
    copies: copies === undefined ? undefined : Number(copies),
    members: [...members.values()],
    atMs,
  };
}
