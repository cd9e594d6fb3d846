import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ConnectRouter } from "@connectrpc/connect";
import { ringIdOf } from "@mon/backup-storage";
import { monotonicNow } from "@mon/base/internal";
import type { ClusterState } from "@mon/cluster";
import {
  BackupPeerService,
  type BackupStatusSchema,
  type BrokerBackups,
  type BrokerBackupsSchema,
} from "@mon/proto";
import {
  callPeers,
  type MemberGate,
  type PeerCluster,
  type PeerFailure,
  peersOf,
  servePeers,
} from "@mon/rpc";
import { Recurring } from "@mon/runtime";
import {
  type BackupCoverage,
  type CoveredRing,
  coverageOf,
  isLeftToOther,
  type ScheduleState,
} from "./coverage.ts";
import { type BackupSchedule, ScheduledBackups, type ScheduledBackupsDeps } from "./scheduled-backups.ts";

/** What backups need of the cluster that the broker is a member of. */
export interface BackupCluster extends PeerCluster<typeof BackupPeerService> {
  readonly state: ClusterState;
  /** Whether another member answers heartbeats. */
  isHeard(nodeId: string): boolean;
}

interface BackupNodeDeps extends ScheduledBackupsDeps {
  readonly cluster: BackupCluster | undefined;
  /** The setting `store.backup.directory`. */
  readonly directory: string | undefined;
  /** Whether all members use this broker's store. */
  readonly isStoreShared: boolean;
}

/** How often a member looks at the ring and at the others' schedules. It acts on what has lasted for one such period. */
const periodMs = 5_000;
/** The status waits for these calls. */
const timeoutMs = 1_000;
/** A restore consists of many calls, and ends with the rules. It counts as running for this long after its last samples. */
const restoreTailMs = 300_000;

/** Runs a broker's schedule of backups as a part of its cluster's. */
export class BackupNode {
  readonly scheduled: ScheduledBackups;
  readonly #deps: BackupNodeDeps;
  /** The last response of each other member. Its backups still count while it is down. */
  readonly #others = new Map<string, ScheduleState & { readonly isResponding: boolean }>();
  /** How often in a row each member has responded that it has no schedule. */
  readonly #unscheduledCounts = new Map<string, number>();
  readonly #following: Recurring = new Recurring(() => this.#follow(), periodMs);
  /** Until when a restore through this broker, or through any, counts as running, by the monotonic clock. */
  readonly #restoringUntil = { own: Number.NEGATIVE_INFINITY, any: Number.NEGATIVE_INFINITY };
  #isRestoreUnsaved = false;
  #schedule: BackupSchedule;
  #settledRingId: string | undefined;
  /** The periods in a row in which no other broker was responsible for the shared store. */
  #responsiblePeriods = 0;

  constructor(deps: BackupNodeDeps) {
    this.#deps = deps;
    this.#schedule = deps.schedule;
    this.scheduled = new ScheduledBackups({
      ...deps,
      schedule: this.#ownSchedule,
    });
  }

  start(): void {
    this.scheduled.start();
    this.#following.wake();
  }

  configure(schedule: BackupSchedule): void {
    if (schedule.everyMs !== this.#schedule.everyMs) this.#unscheduledCounts.clear();
    this.#schedule = schedule;
    this.scheduled.configure(this.#ownSchedule);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#following.stop(), this.scheduled.stop()]);
  }

  routes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, BackupPeerService, {
      getBackupSchedule: () => ({ backups: messageOf(this.#own), restoringMs: this.#restoringMs("own") }),
    });
  }

  /** As of the members' last responses. */
  get coverage(): BackupCoverage {
    const coverage = coverageOf([this.#own, ...this.#others.values()], this.#ring);
    // One response may precede a change of the schedule, and so may the last one of a member that no longer responds.
    const isObserved = (id: string): boolean =>
      id === this.#deps.brokerId || (this.#unscheduledCounts.get(id) ?? 0) >= 2;
    return { ...coverage, unscheduled: coverage.unscheduled.filter(isObserved) };
  }

  /** Asks the other members. Never rejects. */
  async status(): Promise<MessageInitShape<typeof BackupStatusSchema>> {
    await this.#askOthers();
    const states = [this.#own, ...this.#others.values()].sort((a, b) => (a.brokerId < b.brokerId ? -1 : 1));
    const { restorableUntilMs, verifiedUntilMs } = this.coverage;
    return {
      restorableUntilMs: BigInt(restorableUntilMs),
      verifiedUntilMs: BigInt(verifiedUntilMs),
      brokers: states.map(messageOf),
    };
  }

  noteRestore(): void {
    this.#restoringUntil.own = monotonicNow(this.#deps.clock) + restoreTailMs;
    this.#restoringUntil.any = this.#restoringUntil.own;
  }

  /** Whether any broker may be restoring a backup. That includes a live one that is too busy to respond. Never rejects. */
  async isRestoring(): Promise<boolean> {
    const failures = await this.#askOthers();
    return this.#restoringMs("any") > 0 || failures.some(({ peerId }) => this.#deps.cluster!.isHeard(peerId));
  }

  #restoringMs(broker: "own" | "any"): number {
    return Math.max(0, Math.ceil(this.#restoringUntil[broker] - monotonicNow(this.#deps.clock)));
  }

  get #ownSchedule(): BackupSchedule {
    const isStandby = this.#deps.isStoreShared && this.#schedule.incremental && this.#responsiblePeriods < 2;
    return isStandby
      ? { ...this.#schedule, everyMs: 0, isStandby: this.#schedule.everyMs > 0 }
      : this.#schedule;
  }

  get #own(): ScheduleState {
    const { brokerId, directory = "" } = this.#deps;
    const { lastComplete, failure } = this.scheduled;
    return {
      brokerId,
      directory,
      everyMs: this.#schedule.everyMs,
      lastCompleteMs: lastComplete?.createdAtMs ?? 0,
      verifiedUntilMs: lastComplete?.verifiedUntilMs ?? 0,
      ringId: lastComplete?.membership?.ringId ?? "",
      failure: failure?.reason ?? "",
    };
  }

  get #ring(): CoveredRing | undefined {
    const { cluster, isStoreShared } = this.#deps;
    if (cluster === undefined || isStoreShared) return undefined;
    return { id: ringIdOf(cluster.state), brokerIds: cluster.state.ring.members.map(({ id }) => id) };
  }

  async #follow(): Promise<void> {
    const { cluster, clock, brokerId } = this.#deps;
    if (this.#schedule.everyMs === 0) return;
    await this.#askOthers();
    // The last backup of a new cluster would otherwise lack what was restored, until the next is due.
    if (this.#restoringMs("any") > 0) this.#isRestoreUnsaved = true;
    else if (this.#isRestoreUnsaved) this.#isRestoreUnsaved = !this.scheduled.startEarly();
    if (cluster === undefined) return;

    const isLeft = isLeftToOther(this.#own, [...this.#others.values()], clock.now());
    const { clusterId, scope, change, wishes } = cluster.state;
    this.#responsiblePeriods = isLeft || clusterId === "" ? 0 : this.#responsiblePeriods + 1;
    this.scheduled.configure(this.#ownSchedule);

    const ring = scope === "local" && change === undefined && wishes.length === 0 ? this.#ring : undefined;
    if (ring?.brokerIds.includes(brokerId) && ring.id === this.#settledRingId) this.scheduled.cover(ring.id);
    this.#settledRingId = ring?.id;
  }

  async #askOthers(): Promise<PeerFailure[]> {
    const peers = peersOf(this.#deps.cluster, BackupPeerService);
    const { failures } = await callPeers(peers, { timeoutMs }, async (peer, { nodeId, peerId, options }) => {
      const response = await peer.getBackupSchedule({ nodeId }, options);
      this.#others.set(peerId, { ...stateOf(response.backups!), isResponding: true });
      const count = this.#unscheduledCounts.get(peerId) ?? 0;
      this.#unscheduledCounts.set(peerId, response.backups!.everyMs === 0n ? count + 1 : 0);
      const until = monotonicNow(this.#deps.clock) + response.restoringMs;
      this.#restoringUntil.any = Math.max(this.#restoringUntil.any, until);
    });
    const members = peers.others();
    for (const [id, state] of this.#others) {
      if (!members.includes(id)) this.#others.delete(id);
      else if (failures.some(({ peerId }) => peerId === id))
        this.#others.set(id, { ...state, isResponding: false });
      if (this.#others.get(id)?.isResponding !== true) this.#unscheduledCounts.delete(id);
    }
    return failures;
  }
}

function messageOf(state: ScheduleState): MessageInitShape<typeof BrokerBackupsSchema> {
  return {
    ...state,
    everyMs: BigInt(state.everyMs),
    lastCompleteMs: BigInt(state.lastCompleteMs),
    verifiedUntilMs: BigInt(state.verifiedUntilMs),
  };
}

function stateOf(message: BrokerBackups): ScheduleState {
  return {
    ...message,
    everyMs: Number(message.everyMs),
    lastCompleteMs: Number(message.lastCompleteMs),
    verifiedUntilMs: Number(message.verifiedUntilMs),
  };
}
