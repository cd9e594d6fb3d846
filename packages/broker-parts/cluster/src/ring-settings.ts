import type { ClusterState } from "./state/cluster-state.ts";

/** The ring settings in a broker's configuration. Keys that are not set are absent. */
export interface ConfiguredRing {
  /** `cluster.copies`. */
  readonly copies?: number | undefined;
  /** `cluster.weightPercent`. */
  readonly weightPercent?: number | undefined;
  /** `cluster.shardBucketMs`. */
  readonly shardBucketMs?: number | undefined;
  /** `cluster.virtualNodes`. */
  readonly virtualNodes?: number | undefined;
  /** `cluster.zone`. */
  readonly zone?: string | undefined;
}

/** A key of a broker's configuration that has no effect. */
export interface IdleSetting {
  readonly key: string;
  readonly configured: string;
  /** What the cluster has agreed on instead. */
  readonly agreed: string;
  /** The command that makes the cluster use the configured value. */
  readonly command: string;
}

/**
 * Lists the configured keys that differ from what the cluster has agreed on. These keys apply only when a broker forms or joins a
 * cluster.
 */
export function idleSettings(state: ClusterState, nodeId: string, configured: ConfiguredRing): IdleSetting[] {
  const own = state.ring.members.find(({ id }) => id === nodeId);
  if (own === undefined) return [];
  const { copies, virtualNodes, weightPercent, zone } = configured;
  const agreedPercent = Math.round(own.weight * 100);
  const settings = [
    {
      key: "cluster.copies",
      wanted: copies,
      agreed: state.parameters.replicationFactor,
      option: "--copies ",
    },
    {
      key: "cluster.virtualNodes",
      wanted: virtualNodes,
      agreed: state.parameters.vnodes,
      option: "--virtual-nodes ",
    },
    {
      key: "cluster.weightPercent",
      wanted: weightPercent,
      agreed: agreedPercent,
      option: `--weight ${nodeId}=`,
    },
    { key: "cluster.zone", wanted: zone, agreed: own.zone, option: `--zone ${nodeId}=` },
  ];
  return settings
    .filter(({ wanted, agreed }) => wanted !== undefined && wanted !== agreed)
    .map(({ key, wanted, agreed, option }) => ({
      key,
      configured: `${wanted}`,
      agreed: `${agreed}`,
      command: `monctl ring set ${option}${wanted}`,
    }));
}
