import type { StoreStats } from "@mon/store";
import { type ServerFacts, type Successor, warningsOf } from "./facts.ts";
import type { ServerHealth } from "./server-health.ts";
import type { ServersStatus } from "./servers.ts";

/** The facts of a primary that determine which failures it tolerates. */
type PrimaryFacts = Pick<ServerFacts, "name" | "replicas" | "minReplicasToWrite">;

/** A majority of a cluster's primaries must vote for a promotion, and the failed one cannot. */
const votersMin = 3;

/**
 * Returns the warnings about the servers' settings, and describes each single failure that would stop writes.
 *
 * @param copies - the number of servers that must have a write, if it is fixed
 */
export function assessServers(
  servers: Pick<ServersStatus, "deployment" | "facts">,
  health: readonly Pick<ServerHealth, "name" | "problem" | "replicas" | "hasOnlyCopy">[],
  copies = 1,
): Required<Pick<StoreStats, "warnings" | "redundancyWarnings">> {
  const { deployment } = servers;
  const warnings: string[] = [];
  const redundancyWarnings: string[] = [];
  const healthByName = new Map(health.map((one) => [one.name, one]));
  for (const facts of servers.facts()) {
    const current = healthByName.get(facts.name);
    const isWritable = current !== undefined && current.problem === undefined;
    // The health check counts the replicas every second, whereas the facts may date from the middle of a failover.
    const primary = isWritable ? { ...facts, replicas: current.replicas } : facts;
    warnings.push(...warningsOf(primary));
    if (!isWritable) continue;
    if (current.hasOnlyCopy)
      redundancyWarnings.push(
        `redis at ${facts.name} has the only copy of new samples, in memory: a restart or failover loses them; start its replica, or set appendonly yes`,
      );
    redundancyWarnings.push(...replicaRisks(primary, copies));
    if (deployment === "standalone") continue;
    (mayBeManaged(primary) ? warnings : redundancyWarnings).push(...failoverRisks(primary));
    redundancyWarnings.push(...successorRisks(primary));
  }
  const hasFewVoters = deployment === "cluster" && health.length > 0 && health.length < votersMin;
  if (hasFewVoters && !servers.facts().some(mayBeManaged))
    redundancyWarnings.push(
      `a failover in a Redis Cluster needs ${votersMin} primaries, and this one has ${health.length}: writes stop if a primary fails; add primaries`,
    );
  return { warnings, redundancyWarnings };
}

/** Managed services block CONFIG. They may hide their replicas, and promote them without a vote. */
function mayBeManaged({ save }: ServerFacts): boolean {
  return save === undefined;
}

/** A shard has one replica less after any failure, because a failed primary is replaced by one of them. */
function replicaRisks({ name, replicas, minReplicasToWrite = 0 }: PrimaryFacts, copies: number): string[] {
  const settings = [
    ...(minReplicasToWrite === replicas ? [`min-replicas-to-write ${minReplicasToWrite}`] : []),
    ...(copies - 1 === replicas ? [`${copies} copies`] : []),
  ];
  if (replicas === 0 || settings.length === 0) return [];
  const count = replicas === 1 ? "1 replica" : `${replicas} replicas`;
  return [
    `redis at ${name} has ${count} in sync, the minimum for ${settings.join(" and ")}: one more failure stops its writes; start or add a replica`,
  ];
}

function failoverRisks(primary: ServerFacts): string[] {
  const { name, replicas, hasSentinelQuorum } = primary;
  const successors = distinctSuccessors(primary);
  if (replicas === 0)
    return [`redis at ${name} has no replica in sync: writes stop if it fails; start or add a replica`];
  const barred = successors.filter(({ neverPromotedBy }) => neverPromotedBy !== undefined);
  if (barred.length >= replicas)
    return [
      `redis at ${name} has no replica in sync that can be promoted: writes stop if it fails; add a replica, or change ${barred[0]!.neverPromotedBy} on ${barred[0]!.name}`,
    ];
  const refusing = successors.filter((one) => one.refusal !== undefined && isCertain(one, primary));
  if (barred.length + refusing.length >= Math.max(replicas, successors.length)) {
    const remedies = [
      ...refusing.map((one) => `make ${one.name} usable`),
      ...barred.map((one) => `change ${one.neverPromotedBy} on ${one.name}`),
    ];
    return [
      `redis at ${name} has no usable replica left for a failover: writes stop if it fails; ${remedies.join(", or ")}`,
    ];
  }
  if (hasSentinelQuorum === false)
    return [
      `redis at ${name} has too few reachable sentinels for a failover: writes stop if it fails; start or add sentinels`,
    ];
  return [];
}

function distinctSuccessors({ successors = [] }: ServerFacts): Successor[] {
  return successors.filter(({ isAlias }) => !isAlias);
}

/** A replica that has just failed is listed for a while, and those of a managed service may be in a network of their own. */
function isCertain({ isUnreachable }: Successor, primary: ServerFacts): boolean {
  return !isUnreachable || (distinctSuccessors(primary).length <= primary.replicas && !mayBeManaged(primary));
}

/** Describes the replicas that would not take the store's writes once they are promoted. */
function successorRisks(primary: ServerFacts): string[] {
  const successors = (primary.successors ?? []).filter((one) => isCertain(one, primary));
  return successors.flatMap(({ name, refusal, isUnreachable, hasBadCertificate, evictsBy }) => {
    const cannotConnect = `the broker cannot connect to the replica ${name} (${refusal}): writes stop after a failover to it`;
    if (hasBadCertificate === true) return cannotConnect;
    if (isUnreachable === true) return `${cannotConnect}; make it reachable at that address`;
    if (refusal !== undefined)
      return `the replica ${name} refuses the broker (${refusal}): writes stop after a failover to it; give it the Redis user of the primary, and save that user`;
    if (evictsBy === undefined) return [];
    return `the replica ${name} has maxmemory-policy ${evictsBy}: it may delete acknowledged samples after a failover to it; set noeviction`;
  });
}
