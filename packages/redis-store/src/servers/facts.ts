import type { ServerAddress } from "../wire/link.ts";
import { clockSkewMsMax, describeSkew } from "./clock-skew.ts";

/** The settings and state of a primary that determine how durable an acknowledged write is. */
export interface ServerFacts {
  readonly address: ServerAddress;
  /** `host:port`. */
  readonly name: string;
  /** The server's version, such as `7.0.15`. */
  readonly version: string;
  /** Replicas that are connected and in sync. */
  readonly replicas: number;
  /** Whether the server writes an append-only file. `appendFsync` is undefined if the user may not run CONFIG GET. */
  readonly appendOnly: boolean;
  readonly appendFsync: "always" | "everysec" | "no" | undefined;
  /** The snapshot schedule, as in redis.conf. It is empty if snapshots are off, and undefined without CONFIG GET. */
  readonly save: string | undefined;
  /** The `maxmemory` setting; 0 means no limit. */
  readonly maxMemoryBytes: number;
  /** The `maxmemory-policy` setting. Any policy but `noeviction` discards acknowledged data at the memory limit. */
  readonly evictionPolicy: string;
  /** The server refuses writes if it has fewer replicas than this. Without CONFIG GET, it is 1 if set, and else undefined. */
  readonly minReplicasToWrite: number | undefined;
  /** Whether enough sentinels are reachable for a failover. It is absent without sentinels, and if they refuse the check. */
  readonly hasSentinelQuorum?: boolean;
  /** The replicas that sentinels or the cluster know. It is absent for a single server. */
  readonly successors?: readonly Successor[];
  /** How far the server's clock is ahead of the local clock, in milliseconds; negative if it is behind. */
  readonly clockSkewMs: number;
}

/** A replica that a failover might make the primary. */
export interface Successor {
  /** `host:port`. */
  readonly name: string;
  /** The setting by which it is never promoted. */
  readonly neverPromotedBy?: string;
  /** Why this process cannot log in to it, or could not write to it. */
  readonly refusal?: string | undefined;
  /** Whether the refusal is a failure to connect. */
  readonly isUnreachable?: boolean;
  /** Whether the refusal is a failed check of a certificate, which also shows that the server is running. */
  readonly hasBadCertificate?: boolean;
  /** Whether this is a further address of another successor. */
  readonly isAlias?: boolean;
  /** Its `maxmemory-policy`, if that evicts keys. */
  readonly evictsBy?: string | undefined;
}

/** Returns warnings for operators about a primary's configuration. */
export function warningsOf(facts: ServerFacts): string[] {
  const warnings: string[] = [];
  const { name, evictionPolicy, maxMemoryBytes, clockSkewMs } = facts;
  if (evictionPolicy !== "noeviction" && maxMemoryBytes > 0)
    warnings.push(
      `redis at ${name} has maxmemory-policy ${evictionPolicy}: at ${maxMemoryBytes} bytes it deletes what it had acknowledged; set noeviction`,
    );
  if (!facts.appendOnly && facts.save === "")
    warnings.push(`redis at ${name} persists nothing: a restart empties it; set appendonly yes, or save`);
  else if (!facts.appendOnly)
    warnings.push(
      `redis at ${name} saves snapshots only: a crash loses all that came since the last one; set appendonly yes`,
    );
  else if (facts.appendFsync === "no")
    warnings.push(
      `redis at ${name} has appendfsync no: a crash of its machine loses what the system had not written yet; set everysec`,
    );
  const { minReplicasToWrite = 0, replicas } = facts;
  if (minReplicasToWrite > replicas)
    warnings.push(
      `redis at ${name} has min-replicas-to-write ${minReplicasToWrite} and ${replicas} replicas in sync: it refuses writes`,
    );
  if (Math.abs(clockSkewMs) > clockSkewMsMax)
    warnings.push(
      `redis at ${name} has a clock ${describeSkew(clockSkewMs)} this one: nothing is cleaned until they agree`,
    );
  return warnings;
}
