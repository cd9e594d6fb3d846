/**
 * The command version that a member supports by default. Each command is encoded with the version that introduced it. A command
 * newer than version 1 is proposed only after the cluster has agreed on its version with `raiseCommandVersion`, which the leader
 * proposes as soon as all members support it. The effect of a command may depend on the agreed version, but on nothing that could
 * differ between members. Other state machines on the same log may use higher versions; see `ClusterFsm`.
 */
export const commandVersion = 2;

/** The version that introduced deletes. The versions between {@link commandVersion} and this one belong to other state machines. */
export const deletesSince = 7;

/** The version from which the state records that a member left by eviction. It has no commands of its own. */
export const evictionsRecordedSince = 9;

/** The version from which brokers support long-term storage, such as retention by selector. It has no commands of its own. */
export const longTermStorageSince = 10;

/** The version from which alerts can be acknowledged, and changes of rule files can be conditional. */
export const alertRoutingSince = 11;

/** The version from which brokers store native histograms. It has no commands of its own. */
export const nativeHistogramsSince = 11;

/** The version from which a token can have the role `operator`. */
export const operatorsSince = 11;

/** The version that introduced the elections of HA pairs. */
export const haElectionsSince = 11;

/** The version from which boards can have layouts. */
export const boardLayoutsSince = 11;

/** The version from which a ring can keep hosts with their owners. */
export const shardByHostSince = 12;

/** The version from which brokers restore backups of version 2. It has no commands of its own. */
export const columnBackupsSince = 12;

/** The version from which boards keep their history, and panels can have their own timing, display and calculation. */
export const boardExtensionsSince = 12;

/** The version from which a ring can require copies in two zones. */
export const zoneQuorumSince = 13;

/** The version from which changes of alerts and boards record who made them, and a token can be that of a sign-in proxy. */
export const authorsSince = 14;

/** The version of 0.5.0, the oldest release that can run together with this one. A cluster that has agreed on less is raised first. */
export const oldestCommandVersion = 14;

/** The version from which all members have the defaults of 0.6.0, and the commands that these need. */
export const safeDefaultsSince = 15;

/** Returns the command version that the cluster has agreed on. Newer commands may not be proposed yet. */
export function agreedCommandVersion({
  commandVersion: agreed = 1,
}: {
  readonly commandVersion?: number | undefined;
}): number {
  return agreed;
}
