import type { MessageInitShape } from "@bufbuild/protobuf";
import { type Client, Code, ConnectError } from "@connectrpc/connect";
import type { ClusterCommand, ClusterState, IdleSetting, PeerHealth } from "@mon/cluster";
import type { ElectionLog } from "@mon/cluster/internal-ha";
import type { HostsCommand, HostsFsm } from "@mon/hostmgr/hosts";
import {
  AlertPeerService,
  type BrokerLoadSchema,
  ConfigPeerService,
  type CopyProgressSchema,
  HostPeerService,
  type ReportRingSchema,
  ScanPeerService,
} from "@mon/proto";
import type { CallOptions, FSM, Status } from "@mon/raft";
import {
  type AgreedAlerts,
  agreedAlerts,
  agreedBoards,
  agreedElections,
  agreedVersions,
  type BoardStore,
  hostsPart,
  type PartOutcome,
  type ReplicatedPart,
  type SharedLog,
  type VersionLog,
} from "@mon/shared-state/internal";
import type { ChunkVersion, Fragment, WriteFate } from "@mon/store";
import type { AgreedPart } from "../agreement/agreed-log.ts";
import { ClusterMember } from "../cluster-member.ts";
import type { Impairment } from "../members/impairments.ts";
import type { HealthReport } from "../members/member-health.ts";
import type { SplitWatch } from "../members/split-watch.ts";
import type { PeerConnection } from "../peers/peer-clients.ts";

/** A {@link ClusterMember} that also has the members of all its jobs, as it was released. Brokers no longer use this class. */
export class ClusterNode extends ClusterMember {
  /** This object itself, so that the package calls the methods that a subclass overrides. */
  override get consensus(): ClusterMember["consensus"] {
    return this;
  }

  /** This object itself, like {@link consensus}. */
  override get peers(): ClusterMember["peers"] {
    return this;
  }

  /** @deprecated Use `consensus.knowsTokens`. */
  get knowsTokens(): boolean {
    return super.consensus.knowsTokens;
  }

  /** @deprecated Use `consensus.read`. */
  read(options?: CallOptions): Promise<ClusterState> {
    return super.consensus.read(options);
  }

  /** @deprecated Use `consensus.snapshot`. */
  snapshot(): Promise<Uint8Array> {
    return super.consensus.snapshot();
  }

  /** @deprecated Use `consensus.propose`. */
  propose(command: ClusterCommand, options?: CallOptions): Promise<ClusterState> {
    return super.consensus.propose(command, options);
  }

  /** @deprecated Use `consensus.sharedLog`. */
  get sharedLog(): SharedLog {
    return super.consensus.sharedLog;
  }

  /** @deprecated Use `consensus.part`. */
  part<Machine extends FSM<PartOutcome>, Command, Change>(
    part: ReplicatedPart<Machine, Command, Change>,
  ): AgreedPart<Machine, Command, Change> {
    return super.consensus.part(part);
  }

  /** @deprecated Use `consensus.raftStatus`. */
  raftStatus(): Status | undefined {
    return super.consensus.raftStatus();
  }

  /** @deprecated Use `consensus.divergences`. */
  get divergences(): number {
    return super.consensus.divergences;
  }

  /** @deprecated Use `consensus.stateHash`. */
  stateHash(): string {
    return super.consensus.stateHash();
  }

  /** @deprecated Use `consensus.transferLeadership`. */
  transferLeadership(to?: string, options?: CallOptions): Promise<void> {
    return super.consensus.transferLeadership(to, options);
  }

  /** @deprecated Use `peers.peer`. */
  peer(nodeId: string): PeerConnection {
    return super.peers.peer(nodeId);
  }

  /** @deprecated Use `peers.forward`. */
  forward(nodeId: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    return super.peers.forward(nodeId, fragments);
  }

  /** @deprecated Use `peers.isHeard`. */
  isHeard(nodeId: string): boolean {
    return super.peers.isHeard(nodeId);
  }

  /** @deprecated Use `peers.healthOf`. */
  healthOf(nodeId: string): PeerHealth | undefined {
    return super.peers.healthOf(nodeId);
  }

  /** @deprecated Use `peers.silentMsOf`. */
  silentMsOf(nodeId: string): number | undefined {
    return super.peers.silentMsOf(nodeId);
  }

  /** @deprecated Use `peers.isExcused`. */
  isExcused(nodeId: string): boolean {
    return super.peers.isExcused(nodeId);
  }

  /** @deprecated Use `peers.impairmentOf`. */
  impairmentOf(nodeId: string): Impairment | undefined {
    return super.peers.impairmentOf(nodeId);
  }

  /** @deprecated Use `peers.noteTimeout`. */
  noteTimeout(nodeId: string): void {
    super.peers.noteTimeout(nodeId);
  }

  /** @deprecated Use `peers.peerBusyShare`. */
  get peerBusyShare(): number {
    return super.peers.peerBusyShare;
  }

  /** @deprecated Use `peers.takesReports`. */
  takesReports(nodeId: string): boolean {
    return super.peers.takesReports(nodeId);
  }

  /** @deprecated Use `peers.copyingOf`. */
  copyingOf(nodeId: string): MessageInitShape<typeof CopyProgressSchema> | undefined {
    return super.peers.copyingOf(nodeId);
  }

  /** @deprecated Use `peers.loadOf`. */
  loadOf(nodeId: string): MessageInitShape<typeof BrokerLoadSchema> | undefined {
    return super.peers.loadOf(nodeId);
  }

  /** @deprecated Use `status.refusal`. */
  get refusal(): string | undefined {
    return this.status.refusal;
  }

  /** @deprecated Use `status.exclusion`. */
  get exclusion(): string | undefined {
    return this.status.exclusion;
  }

  /** @deprecated Use `status.hasDeparted`. */
  get hasDeparted(): boolean {
    return this.status.hasDeparted;
  }

  /** @deprecated Use `status.clockProblem`. */
  get clockProblem(): string | undefined {
    return this.status.clockProblem;
  }

  /** @deprecated Use `status.skewMs`. */
  get skewMs(): number | undefined {
    return this.status.skewMs;
  }

  /** @deprecated Use `status.stalledMs`. */
  get stalledMs(): number {
    return this.status.stalledMs;
  }

  /** @deprecated Use `status.healthReport`. */
  get healthReport(): HealthReport | undefined {
    return this.status.healthReport;
  }

  /** @deprecated Use `status.splits`. */
  get splits(): SplitWatch | undefined {
    return this.status.splits;
  }

  /** @deprecated Use `status.unreachableNodeIds`. */
  get unreachableNodeIds(): string[] {
    return this.status.unreachableNodeIds;
  }

  /** @deprecated Use `status.brokenLinks`. */
  get brokenLinks(): number {
    return this.status.brokenLinks;
  }

  /** @deprecated Use `status.idleSettings`. */
  get idleSettings(): readonly IdleSetting[] {
    return this.status.idleSettings;
  }

  /** @deprecated Use `formats.chunkVersion`. */
  get chunkVersion(): ChunkVersion {
    return this.formats.chunkVersion;
  }

  /** @deprecated Use `formats.directoryFormat`. */
  get directoryFormat(): 2 | 3 {
    return this.formats.directoryFormat;
  }

  /** @deprecated Use `formats.allowsColumns`. */
  get allowsColumns(): boolean {
    return this.formats.allowsColumns;
  }

  /** @deprecated Use `formats.allowsHistograms`. */
  get allowsHistograms(): boolean | "pending" {
    return this.formats.allowsHistograms;
  }

  /** @deprecated Use `routing.reportRing`. */
  get reportRing(): MessageInitShape<typeof ReportRingSchema> {
    return this.routing.reportRing;
  }

  /** @deprecated Use `routing.agentAddresses`. */
  get agentAddresses(): readonly string[] {
    return this.routing.agentAddresses;
  }

  /**
   * The replicated host records. Like {@link state}, they may lag.
   *
   * @deprecated Use `consensus.sharedLog`.
   */
  get hosts(): HostsFsm {
    return this.part(hostsPart).machine;
  }

  /**
   * Proposes a change of the {@link hosts}.
   *
   * @throws as `AgreedPart.propose`
   * @deprecated Use `consensus.sharedLog`.
   */
  async proposeHosts(command: HostsCommand, options?: CallOptions): Promise<void> {
    await this.part(hostsPart).propose(command, options);
  }

  /**
   * The replicated silences and rules. Like {@link state}, they may lag.
   *
   * @deprecated Use `consensus.sharedLog`.
   */
  get alerts(): AgreedAlerts {
    return agreedAlerts(this.sharedLog, Date.now);
  }

  /**
   * The replicated boards of the console. Like {@link state}, they may lag.
   *
   * @deprecated Use `consensus.sharedLog`.
   */
  get boards(): BoardStore {
    return agreedBoards(this.sharedLog);
  }

  /**
   * The replicated elections of HA pairs. Like {@link state}, they may lag.
   *
   * @deprecated Use `consensus.sharedLog`.
   */
  get haElections(): ElectionLog {
    return agreedElections(this.sharedLog);
  }

  /**
   * The replicated configuration versions. Like {@link state}, they may lag.
   *
   * @deprecated Use `consensus.sharedLog`.
   */
  get configVersions(): VersionLog {
    return agreedVersions(this.sharedLog);
  }

  /**
   * Returns the client for sending host events to a member.
   *
   * @throws {ConnectError} as {@link peer}
   * @deprecated Use `peers.peer`.
   */
  hostPeerOf(nodeId: string): Client<typeof HostPeerService> {
    return this.peer(nodeId).client(HostPeerService);
  }

  /**
   * Returns the client for fetching a member's alerts.
   *
   * @throws {ConnectError} as {@link peer}
   * @deprecated Use `peers.peer`.
   */
  alertPeerOf(nodeId: string): Client<typeof AlertPeerService> {
    return this.peer(nodeId).client(AlertPeerService);
  }

  /**
   * Returns the client for validating a configuration on a member.
   *
   * @throws {ConnectError} as {@link peer}, or if it is impaired
   * @deprecated Use `peers.peer`.
   */
  configPeerOf(nodeId: string): Client<typeof ConfigPeerService> {
    // A change would wait for a member whose log may have stopped.
    if (this.impairmentOf(nodeId) !== undefined)
      throw new ConnectError(`${nodeId} is impaired`, Code.Unavailable);
    return this.peer(nodeId).client(ConfigPeerService);
  }

  /**
   * Returns the client for coordinating scans with a member.
   *
   * @throws {ConnectError} as {@link peer}
   * @deprecated Use `peers.peer`.
   */
  scanPeerOf(nodeId: string): Client<typeof ScanPeerService> {
    return this.peer(nodeId).client(ScanPeerService);
  }
}
