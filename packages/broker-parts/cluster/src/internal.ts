/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */

export { zoneQuorumSince } from "./state/command-version.ts";
export { allowsZoneQuorum } from "./state/zone-coverage.ts";
