/**
 * The replicated state of a cluster of brokers (members, ring, voters and access), and its failure detector.
 */

export { Access, type AccessRefusal, everyHost, hostRefusal, type Principal } from "./access/access.ts";
export { type CertifiedName, certifiedNameOf, uriOf } from "./access/certified-name.ts";
export { GuessLimiter } from "./access/guess-limiter.ts";
export { fitsPattern } from "./access/host-pattern.ts";
export {
  type Audience,
  audiences,
  type GrantedRole,
  mayCall,
  type Role,
  type RoleName,
  roleNameOf,
} from "./access/role.ts";
export { createToken, findToken, readToken, tokenIdBytes, tokenSecretBytes } from "./access/token.ts";
export { type CopyCount, countCopies } from "./copy-count.ts";
export { type DepartureSituation, isStillNeeded, leaveCommands, removalCommands } from "./departure.ts";
export {
  defaultFailureDetectorOptions,
  FailureDetector,
  type HealthChange,
  isLongSilence,
  type PeerHealth,
} from "./failure-detector.ts";
export {
  type FormationStep,
  isLeftBehind,
  type ListedPeer,
  nextFormationStep,
  type PeerIdentity,
} from "./formation.ts";
export { type Candidate, DuplicateFinder, replicaHash, type StoredRange } from "./ha/duplicate-finder.ts";
export { decodeClaims, ElectionsFsm, encodeClaims } from "./ha/elections-fsm.ts";
export type { HaFacts } from "./ha/ha-facts.ts";
export { type Admission, type ElectionLog, HaTracker, type ReplicaWrite } from "./ha/ha-tracker.ts";
export { type SeriesWriter, SeriesWriters, seriesWritersMax } from "./ha/series-writers.ts";
export { pairsAmong, type Sighting, Sightings } from "./ha/sightings.ts";
export { type Claim, electionLimits } from "./ha/terms.ts";
export { nextMembershipChange } from "./next-membership-change.ts";
export { nextAssumedUpgrade, outdatedMembers } from "./outdated-members.ts";
export { assertOwnShare, previewRing, type RingPreview, ringOf } from "./ring-preview.ts";
export { type ConfiguredRing, type IdleSetting, idleSettings } from "./ring-settings.ts";
export { applyCommand, assertAgreed, assertAgreedVersion } from "./state/apply-command.ts";
export { ClusterFsm, type ClusterOutcome } from "./state/cluster-fsm.ts";
export {
  type AccessToken,
  type AgreedDelete,
  type ClusterState,
  decodeState,
  emptyClusterState,
  encodeState,
  type JoinToken,
  originOf,
  type RemovedBroker,
  type RingChange,
  type RingState,
  type RingWish,
  type StoreScope,
  unclearedMembers,
} from "./state/cluster-state.ts";
export { type ClusterCommand, type CommandOf, encodeCommand, isCompatible } from "./state/command.ts";
export {
  agreedCommandVersion,
  commandVersion,
  oldestCommandVersion,
  safeDefaultsSince,
} from "./state/command-version.ts";
export type { Member, MemberFacts, MemberState } from "./state/member.ts";
export { versionMismatch } from "./state/membership.ts";
export { isPeerSecretShared } from "./state/peer-secret.ts";
export { recoveredState } from "./state/recovery.ts";
export { ClusterRefusal, type RefusalCode } from "./state/refusal.ts";
export { assertNotRemoved, removalOf, removedCertificate } from "./state/removal.ts";
export { assertKeepsCoverage } from "./state/ring-change.ts";
export { decodeStateBackup, encodeStateBackup } from "./state/state-backup.ts";
export { addToken, revokeToken, type TokenState } from "./state/tokens.ts";
export {
  announcedVersion,
  commonCommandVersion,
  knownCommandVersion,
  membersWithout,
  softwareVersion,
} from "./state/version.ts";
export { allowsZoneQuorum, coverageProblem } from "./state/zone-coverage.ts";
export { planSuccessor, planVoters, voterCount } from "./voter-plan.ts";
