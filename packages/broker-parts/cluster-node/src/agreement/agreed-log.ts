import { InvalidInputError } from "@mon/base/internal";
import { systemClock } from "@mon/base/node";
import {
  assertAgreedVersion,
  type ClusterCommand,
  type ClusterOutcome,
  ClusterRefusal,
  type ClusterState,
  encodeCommand,
  oldestCommandVersion,
  type RefusalCode,
} from "@mon/cluster";
import { type CallOptions, type FSM, RaftError, RaftNode, RaftSupervisor, type Status } from "@mon/raft";
import { ConnectTransport } from "@mon/raft-connect";
import { LevelStorage } from "@mon/raft-level";
import type { Logger } from "@mon/runtime";
import type { AnyPart, PartOutcome, ReplicatedPart, SharedLog } from "@mon/shared-state";
import { type ClusterIdentity, raftDirectory } from "../joining/identity-file.ts";
import type { CallHeaders } from "../peers/peer-session.ts";
import { namesBroker, type PeerTls } from "../peers/peer-tls.ts";
import { Agreement } from "./agreement.ts";

/** The dependencies of an {@link AgreedLog}. */
export interface AgreedLogDeps {
  readonly identity: () => ClusterIdentity;
  readonly dataDir: string;
  readonly tls: PeerTls | undefined;
  readonly headers: CallHeaders;
  readonly logger: Logger;
  /** The address of another member's peer port; undefined when it is unknown. */
  readonly addressOf: (nodeId: string) => string | undefined;
  /** Serves the Raft transport to other members. It is called each time the log is opened. */
  readonly serve: (transport: ConnectTransport) => void;
  /** The replicated state machines, other than that of the cluster itself. */
  readonly parts: readonly AnyPart[];
  /** Called with each new state of the cluster, also while the log is replayed. Must not throw. */
  readonly clusterChanged: (state: ClusterState) => void;
  /** Called when the log has failed and will not be reopened. */
  readonly onGivenUp: (error: Error) => void;
}

/** One member's handle on a replicated part. */
export interface AgreedPart<Machine, Command, Change> {
  /** The local state machine, which may lag behind those of other members. It is replaced when the log is reopened. */
  readonly machine: Machine;
  /**
   * Proposes a command, and waits until it is committed. Any member may call this.
   *
   * @throws {ClusterRefusal} CLUSTER_VERSION_MISMATCH until all members support the part; RangeError if the command is refused;
   * RaftError if it was not committed, or the outcome is unknown
   */
  propose(command: Command, options?: CallOptions): Promise<void>;
  /**
   * Registers a listener for changes. It is called with undefined, meaning that anything may have changed, at first and each time
   * the log has been reopened. It must not throw.
   */
  subscribe(listener: (change: Change | undefined) => void): void;
}

const random = { next: Math.random };

/**
 * One member's Raft node and state machines. After a failure the log is reopened, and the last known state stays readable until
 * the replay has caught up.
 */
export class AgreedLog {
  readonly #deps: AgreedLogDeps;
  readonly #leaderKnown = Promise.withResolvers<void>();
  readonly #subscribers = new Map<number, ((change: unknown) => void)[]>();
  #agreement: Agreement;
  #isReplaying = true;
  #divergences = 0;
  /** The state from before the log failed, kept until the new state machine has caught up. */
  #lastKnown: Agreement | undefined;
  #supervisor: RaftSupervisor<PartOutcome> | undefined;

  constructor(deps: AgreedLogDeps) {
    this.#deps = deps;
    this.#agreement = new Agreement(deps.parts);
  }

  /** The local state, which may lag behind that of other members. It stays available while the log is down or being replayed. */
  get known(): Agreement {
    if (this.#lastKnown !== undefined && this.isCaughtUp) this.#lastKnown = undefined;
    return this.#lastKnown ?? this.#agreement;
  }

  /** Whether a leader is known, and the state machine has applied every entry that is known to be committed. */
  get isCaughtUp(): boolean {
    const { status } = this;
    return status?.leaderId !== undefined && status.applied >= status.committed;
  }

  /**
   * Returns whether a majority confirms that this member has applied all acknowledged commands. {@link isCaughtUp} is weaker, because a
   * new leader learns which entries are committed only when it has committed one of its own.
   */
  async confirmCaughtUp(options: CallOptions): Promise<boolean> {
    const { node } = this;
    const isConfirmed = await node?.read(() => true, options).catch(() => false);
    return isConfirmed === true && node === this.node;
  }

  /** Times that this member saw state machines differ at the same index. */
  get divergences(): number {
    return this.#divergences;
  }

  /** The newest version of replicated commands that this member knows. */
  get knownVersion(): number {
    return this.#agreement.knownVersion;
  }

  /** A hash of the replicated state. It is equal on members that have applied the same entries. */
  get stateHash(): string {
    return this.#agreement.hash();
  }

  /** Whether the entries being applied may predate the opening of the log. Subscribers are not called until {@link endReplay}. */
  get isReplaying(): boolean {
    return this.#isReplaying;
  }

  /** Notifies all subscribers that anything may have changed, and from now on notifies them of each change. */
  endReplay(): void {
    this.#isReplaying = false;
    for (const listener of [...this.#subscribers.values()].flat()) listener(undefined);
  }

  /** Undefined while the log cannot be used. */
  get node(): RaftNode<PartOutcome> | undefined {
    return this.#supervisor?.node;
  }

  /** This member's Raft status, or undefined while the log cannot be used. */
  get status(): Status | undefined {
    return this.node?.status();
  }

  /** Resolves when a leader is known for the first time. */
  get leaderKnown(): Promise<void> {
    return this.#leaderKnown.promise;
  }

  /** Whether this member is the only voter. */
  get decidesAlone(): boolean {
    const { status } = this;
    if (status === undefined) return false;
    const { voters, votersOutgoing } = status.conf;
    return [...voters, ...votersOutgoing].every((id) => id === this.#deps.identity().nodeId);
  }

  /** Opens the log. @throws {RaftError} for a failure that reopening cannot fix */
  async start(): Promise<void> {
    const { logger, onGivenUp } = this.#deps;
    this.#supervisor = new RaftSupervisor({ create: () => this.#open(), clock: systemClock });
    let locked: RaftError | undefined;
    this.#supervisor.on("retrying", ({ error, delayMs }) => {
      if (error.code === "RAFT_STORAGE_LOCKED") locked = error;
      logger.error(
        { code: error.code, reason: error.message, delayMs },
        "the cluster's log failed, and is opened again",
      );
    });
    await this.#supervisor.start();
    if (locked !== undefined) {
      await this.#supervisor.stop();
      throw locked;
    }
    this.#supervisor.on("gaveUp", ({ error }) => onGivenUp(error));
  }

  async stop(): Promise<void> {
    await this.#supervisor?.stop();
  }

  /** Returns the handle for one of the parts that the log was created with. */
  part<Machine extends FSM<PartOutcome>, Command, Change>(
    part: ReplicatedPart<Machine, Command, Change>,
  ): AgreedPart<Machine, Command, Change> {
    const machine = (): Machine => this.known.machineOf(part);
    return {
      get machine() {
        return machine();
      },
      propose: async (command, options) => {
        assertAgreedVersion(this.known.cluster.state, Math.max(oldestCommandVersion, part.since));
        const outcome: PartOutcome & { code?: RefusalCode } = await this.#propose(
          part.number,
          part.encode(command),
          options,
        );
        if (outcome.ok) return;
        throw outcome.code === undefined || part.number > 0
          ? new InvalidInputError(outcome.reason)
          : new ClusterRefusal(outcome.code, outcome.reason);
      },
      subscribe: (listener) => {
        const { number } = part;
        // The cast below is safe, because a listener receives only the changes of its own part.
        const known = this.#subscribers.get(number) ?? [];
        this.#subscribers.set(number, [...known, listener as (change: unknown) => void]);
        if (!this.#isReplaying) listener(undefined);
      },
    };
  }

  /** Returns this log with the interface that a standalone broker's log has too. @param signal - ends calls that have no signal */
  shared(signal: AbortSignal): SharedLog {
    const isCurrent = (): boolean => !this.#isReplaying && this.status?.leaderId !== undefined;
    return {
      open: (part) => {
        const agreed = this.part(part);
        return {
          get state() {
            return part.stateOf(agreed.machine);
          },
          get isCurrent() {
            return isCurrent();
          },
          catchUp: async () => void (await this.read({ signal })),
          propose: (command, options = { signal }) => agreed.propose(command, options),
          subscribe: agreed.subscribe,
        };
      },
    };
  }

  /**
   * Proposes a command to the cluster's own state machine.
   *
   * @returns the outcome of applying it
   * @throws {RaftError} if it was not committed, or the outcome is unknown
   */
  async proposeToCluster(command: ClusterCommand, options?: CallOptions): Promise<ClusterOutcome> {
    // The cast is safe, because the outcome comes from the state machine that the command was for.
    return (await this.#propose(0, encodeCommand(command), options)) as ClusterOutcome;
  }

  /** Reads the cluster's state linearizably. @throws {RaftError} while there is no majority */
  async read(options?: CallOptions): Promise<ClusterState> {
    return await this.#running().read(() => this.known.cluster.state, options);
  }

  /** The cluster's state and all replicated parts in one piece, as this member knows them, but without the peer secret. */
  async snapshot(): Promise<Uint8Array> {
    const bytes = await this.known.toBytes();
    if (this.known.cluster.state.peerSecret === undefined) return bytes;
    const copy = new Agreement(this.#deps.parts);
    await copy.restoreBytes(bytes);
    await copy.replaceCluster({ ...copy.cluster.state, peerSecret: undefined });
    return await copy.toBytes();
  }

  /** Transfers the leadership to `to`, or to the best candidate. @throws {RaftError} as `RaftNode.transferLeadership` */
  async transferLeadership(to?: string, options?: CallOptions): Promise<void> {
    await this.#running().transferLeadership(to, options);
  }

  async #propose(number: number, command: Uint8Array, options?: CallOptions): Promise<PartOutcome> {
    return (await this.#running().propose(Agreement.command(number, command), options)).result;
  }

  #running(): RaftNode<PartOutcome> {
    const { node } = this;
    if (node === undefined) throw new RaftError("RAFT_STOPPED", "the log of the cluster cannot be used now");
    return node;
  }

  #open(): RaftNode<PartOutcome> {
    const { identity, dataDir, logger, parts, clusterChanged, serve } = this.#deps;
    const { nodeId, clusterId, stage } = identity();
    const { known } = this;
    if (known.cluster.state.clusterId !== "") this.#lastKnown = known;
    this.#isReplaying = true;
    const agreement = new Agreement(parts, {
      cluster: clusterChanged,
      part: ({ number }, change) => {
        if (!this.#isReplaying) for (const listener of this.#subscribers.get(number) ?? []) listener(change);
      },
    });
    this.#agreement = agreement;
    const storage = new LevelStorage({
      directory: raftDirectory(dataDir, clusterId),
      onDamage: ({ code, message }) =>
        logger.error({ code, reason: message }, "a snapshot of the cluster is damaged"),
    });
    const transport = this.#transport();
    serve(transport);
    const bootstrap = stage === "forming" ? { bootstrap: { voters: [nodeId] } } : {};
    const { log, stable, snapshots } = storage;
    const node = new RaftNode<PartOutcome>(
      { id: nodeId, clusterId, ...bootstrap, hashEveryEntries: 64 },
      { fsm: agreement, log, stable, snapshots, transport, clock: systemClock, random },
    );
    node.on("leaderChanged", ({ leaderId, term }) => {
      logger.info({ leaderId, term }, leaderId === undefined ? "no leader is known" : "a leader is known");
      if (leaderId !== undefined) this.#leaderKnown.resolve();
    });
    node.on("diverged", (event) => {
      this.#divergences++;
      logger.error(event, "members differ in the cluster's state");
    });
    node.on("degraded", ({ error, peer }) =>
      logger.warn({ code: error.code, reason: error.message, peer }, "the cluster's log has trouble"),
    );
    return node;
  }

  #transport(): ConnectTransport {
    const { tls, headers, logger, addressOf } = this.#deps;
    return new ConnectTransport({
      headers,
      addressOf: (peer) => {
        const address = addressOf(peer);
        return address && `${tls === undefined ? "http" : "https"}://${address}`;
      },
      ...(tls !== undefined && {
        tls,
        verifyPeer: ({ subjectAltName }, peer) => namesBroker(subjectAltName, peer),
      }),
      onError: ({ code, message }, peer) =>
        logger.debug({ code, peer, reason: message }, "a peer is not reached"),
      clock: systemClock,
      random,
    });
  }
}
