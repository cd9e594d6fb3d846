/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */

export { nextAssumedUpgrade, outdatedMembers } from "./outdated-members.ts";
export {
  oldestCommandVersion,
  safeDefaultsSince,
} from "./state/command-version.ts";
export { versionMismatch } from "./state/membership.ts";
export { isPeerSecretShared } from "./state/peer-secret.ts";
export { assertKeepsCoverage } from "./state/ring-change.ts";
export { commonCommandVersion } from "./state/version.ts";
export { allowsZoneQuorum, coverageProblem } from "./state/zone-coverage.ts";
