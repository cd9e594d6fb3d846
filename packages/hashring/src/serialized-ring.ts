import type { Member } from "./member.ts";
import type { RingParameters } from "./parameters.ts";

/** The data that fully determines a ring. */
export interface RingRecord {
  readonly parameters: RingParameters;
  /** In bytewise order of their ids. */
  readonly members: readonly Member[];
}

/** The newest format version that {@link encodeRing} writes. The reader must accept this and every earlier version. */
export const FORMAT_VERSION = 2;

/** The record as canonical JSON: no spaces, fields in the order below, numbers as ECMAScript prints them. */
export function encodeRecord(record: RingRecord): string {
  return JSON.stringify(canonical(record));
}

/** The record as canonical JSON, preceded by the format version and the fingerprint. */
export function encodeRing(record: RingRecord, fingerprint: string): string {
  // Only `shardByHost` needs version 2. The version is part of the fingerprint, so that of all other rings must stay 1.
  const version = record.parameters.shardByHost ? FORMAT_VERSION : 1;
  return JSON.stringify({ version, fingerprint, ...canonical(record) });
}

function canonical({ parameters, members }: RingRecord): RingRecord {
  const { vnodes, hash, seed, shardBucketMs, replicationFactor, shardByHost } = parameters;
  return {
    parameters: { vnodes, hash, seed, shardBucketMs, replicationFactor, ...(shardByHost && { shardByHost }) },
    members: members.map(({ id, weight, zone }) =>
      zone === undefined ? { id, weight } : { id, weight, zone },
    ),
  };
}
