/**
 * A consistent-hash ring that maps keys to members and computes which keys move when the members change.
 *
 * {@link createRing} builds an immutable {@link HashRing}, and {@link plan} compares two rings. {@link Balancer} and
 * {@link assignPartitions} even out the load. The other exports are their types, and the hash and bucket functions that other programs need to compute the same positions.
 *
 * @packageDocumentation
 */

export { Balancer, type BalancerOptions, type Lease } from "./balancer.ts";
export { crc32 } from "./crc32.ts";
export { deserializeRing } from "./deserialize.ts";
export { RingError, type RingErrorCode } from "./errors.ts";
export type { Member, MemberOptions } from "./member.ts";
export { fmix32 } from "./murmur3.ts";
export type { RingParameters } from "./parameters.ts";
export { assignPartitions } from "./partitions.ts";
export { type Movement, movementAt, plan } from "./plan.ts";
export { type Arc, createRing, HashRing, type RingOptions } from "./ring.ts";
export type { RingHash } from "./ring-hash.ts";
