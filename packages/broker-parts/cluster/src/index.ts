/**
 * The replicated state of a cluster of brokers (members, ring, voters and access), and its failure detector.
 *
 * @packageDocumentation
 */

export {
  Access,
  type AccessDeps,
  type AccessRefusal,
  type Credentials,
  everyHost,
  hostRefusal,
  type Principal,
} from "./access/access.ts";
export { type CertifiedName, certifiedNameOf, uriOf } from "./access/certified-name.ts";
export {
  defaultGuessLimiterOptions,
  GuessLimiter,
  type GuessLimiterOptions,
} from "./access/guess-limiter.ts";
export { assertHostPattern, fitsPattern } from "./access/host-pattern.ts";
export {
  type Audience,
  audiences,
  type GrantedRole,
  mayCall,
  type Role,
  type RoleName,
  roleNameOf,
} from "./access/role.ts";
export {
  type CreatedToken,
  createToken,
  findToken,
  readToken,
  type SecretRecord,
  type TokenGrant,
  type TokenKind,
  tokenIdBytes,
  tokenSecretBytes,
} from "./access/token.ts";
export { type CopyCount, countCopies } from "./copy-count.ts";
export {
  type DepartureSituation,
  isStillNeeded,
  leaveCommands,
  type RemovalRequest,
  removalCommands,
} from "./departure.ts";
export {
  defaultFailureDetectorOptions,
  FailureDetector,
  type FailureDetectorOptions,
  type HealthChange,
  isLongSilence,
  type PeerHealth,
} from "./failure-detector.ts";
export {
  type FormationSituation,
  type FormationStep,
  isLeftBehind,
  type ListedPeer,
  nextFormationStep,
  type PeerIdentity,
} from "./formation.ts";
export {
  type MembershipSituation,
  nextMembershipChange,
} from "./next-membership-change.ts";
export { previewRing, type RingPreview, ringOf } from "./ring-preview.ts";
export { type ConfiguredRing, type IdleSetting, idleSettings } from "./ring-settings.ts";
export { applyCommand, assertAgreed, assertAgreedVersion } from "./state/apply-command.ts";
export { ClusterFsm, type ClusterOutcome } from "./state/cluster-fsm.ts";
export {
  type AccessToken,
  type AgreedDelete,
  type AgreedDeletes,
  type ClusterState,
  type CopyProgress,
  decodeState,
  emptyClusterState,
  encodeState,
  type JoinToken,
  originOf,
  type PastRing,
  type RemovedBroker,
  type RingChange,
  type RingMember,
  type RingState,
  type RingWish,
  type SampleDeletion,
  type StoreScope,
  unclearedMembers,
} from "./state/cluster-state.ts";
export { type ClusterCommand, type CommandOf, encodeCommand, isCompatible } from "./state/command.ts";
export {
  agreedCommandVersion,
  commandVersion,
} from "./state/command-version.ts";
export type { Member, MemberFacts, MemberState } from "./state/member.ts";
export { recoveredState, type Survivor } from "./state/recovery.ts";
export { ClusterRefusal, type RefusalCode } from "./state/refusal.ts";
export { assertNotRemoved, type BrokerCertificate, removalOf, removedCertificate } from "./state/removal.ts";
export { decodeStateBackup, encodeStateBackup, type StateBackup } from "./state/state-backup.ts";
export { addToken, revokeToken, type TokenState } from "./state/tokens.ts";
export { announcedVersion, membersWithout, softwareVersion } from "./state/version.ts";
export {
  defaultVoterOptions,
  planSuccessor,
  planVoters,
  type VoterOptions,
  type VoterPlan,
  type VoterSituation,
  type VoterStep,
  voterCount,
} from "./voter-plan.ts";
