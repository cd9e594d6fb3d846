import {
  assertAgreedVersion,
  type ClusterCommand,
  type ClusterOutcome,
  type ClusterState,
  encodeCommand,
} from "@mon/cluster";
import { type CallOptions, type FSM, RaftError, RaftNode, RaftSupervisor, type Status } from "@mon/raft";
import { ConnectTransport } from "@mon/raft-connect";
import { LevelStorage } from "@mon/raft-level";
import { type Logger, systemClock } from "@mon/runtime";
import { type ClusterIdentity, raftDirectory } from "../joining/identity-file.ts";
import { namesBroker, type PeerTls } from "../peers/peer-tls.ts";
import { Agreement } from "./agreement.ts";
import type { AnyPart, PartOutcome, ReplicatedPart } from "./replicated-parts.ts";

/** What a member's log is made of. */
export interface AgreedLogDeps {
  readonly identity: () => ClusterIdentity;
  readonly dataDir: string;
  readonly tls: PeerTls | undefined;
  readonly logger: Logger;
  /** The address of another member's peer port; undefined when it is unknown. */
  readonly addressOf: (nodeId: string) => string | undefined;
  /** Serves the log to other members. Called each time it is opened. */
  readonly serve: (transport: ConnectTransport) => void;
  /** What is agreed on in addition to the cluster. */
  readonly parts: readonly AnyPart[];
  /** Called with each new state of the cluster, also while the log is replayed. Must not throw. */
  readonly clusterChanged: (state: ClusterState) => void;
  /** Called when the log cannot be used, and is not opened again. */
  readonly onGivenUp: (error: Error) => void;
}

/** A part of what is agreed on, as one member has it. */
export interface AgreedPart<Machine, Command, Change> {
  /** What this member knows; others may be ahead. Another one after the log was opened again. */
  readonly machine: Machine;
  /**
   * Has a command agreed on. Works on every member.
   *
   * @throws {ClusterRefusal} CLUSTER_VERSION_MISMATCH until all members know the part; RangeError with the reason for a command that is
   *   refused; RaftError when it was not agreed on, or may have been
   */
  propose(command: Command, options?: CallOptions): Promise<void>;
  /**
   * Has a listener called with each change. First, and each time the log was opened again, it is called with undefined: all may have
   * changed. It must not throw.
   */
  subscribe(listener: (change: Change | undefined) => void): void;
}

const random = { next: Math.random };

/**
 * The log of a cluster as one member has it: what all have agreed on, and how they agree on more. When it fails it is opened again, and
 * what was known stays until then.
 */
export class AgreedLog {
  readonly #deps: AgreedLogDeps;
  readonly #leaderKnown = Promise.withResolvers<void>();
  readonly #subscribers = new Map<number, ((change: unknown) => void)[]>();
  #agreement: Agreement;
  #isReplaying = true;
  #divergences = 0;
  /** What was known before the log failed, until its state machine is there again. */
  #lastKnown: Agreement | undefined;
  #supervisor: RaftSupervisor<PartOutcome> | undefined;

  constructor(deps: AgreedLogDeps) {
    this.#deps = deps;
    this.#agreement = new Agreement(deps.parts);
  }

  /** What this member knows; others may be ahead. It stays while the log cannot be used, and while it is read again. */
  get known(): Agreement {
    if (this.#lastKnown !== undefined && this.isCaughtUp) this.#lastKnown = undefined;
    return this.#lastKnown ?? this.#agreement;
  }

  /** Whether the state machine has all that the log had when it was opened. */
  get isCaughtUp(): boolean {
    const { status } = this;
    return status?.leaderId !== undefined && status.applied >= status.committed;
  }

  /** Times that this member saw state machines differ at the same index. */
  get divergences(): number {
    return this.#divergences;
  }

  /** The newest version of replicated commands that this member knows. */
  get knownVersion(): number {
    return this.#agreement.knownVersion;
  }

  /** A fingerprint of what was agreed on. Equal on members that have applied the same. */
  get stateHash(): string {
    return this.#agreement.hash();
  }

  /** Whether what changes may be from before the log was opened. Subscribers of parts are not called until {@link endReplay}. */
  get isReplaying(): boolean {
    return this.#isReplaying;
  }

  /** Calls subscribers of parts for all that is agreed on, and from now on for each change. */
  endReplay(): void {
    this.#isReplaying = false;
    for (const listener of [...this.#subscribers.values()].flat()) listener(undefined);
  }

  /** Undefined while the log cannot be used. */
  get node(): RaftNode<PartOutcome> | undefined {
    return this.#supervisor?.node;
  }

  /** How this member takes part in Raft; undefined while the log cannot be used. */
  get status(): Status | undefined {
    return this.node?.status();
  }

  /** Resolves when a leader is known for the first time. */
  get leaderKnown(): Promise<void> {
    return this.#leaderKnown.promise;
  }

  /** Whether this member is all that a decision needs. */
  get decidesAlone(): boolean {
    const { status } = this;
    if (status === undefined) return false;
    const { voters, votersOutgoing } = status.conf;
    return [...voters, ...votersOutgoing].every((id) => id === this.#deps.identity().nodeId);
  }

  /** @throws {RaftError} when the log cannot be used and will not be */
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

  /** One of the parts that the log was made with. */
  part<Machine extends FSM<PartOutcome>, Command, Change>(
    part: ReplicatedPart<Machine, Command, Change>,
  ): AgreedPart<Machine, Command, Change> {
    const machine = (): Machine => this.known.machineOf(part);
    return {
      get machine() {
        return machine();
      },
      propose: async (command, options) => {
        assertAgreedVersion(this.known.cluster.state, part.since);
        const outcome = await this.#propose(part.number, part.encode(command), options);
        if (!outcome.ok) throw new RangeError(outcome.reason);
      },
      subscribe: (listener) => {
        const { number } = part;
        // Changes of this part are what it describes them as.
        const known = this.#subscribers.get(number) ?? [];
        this.#subscribers.set(number, [...known, listener as (change: unknown) => void]);
        if (!this.#isReplaying) listener(undefined);
      },
    };
  }

  /**
   * Has a command of the cluster agreed on.
   *
   * @returns what became of it
   * @throws {RaftError} when it was not agreed on, or may have been
   */
  async proposeToCluster(command: ClusterCommand, options?: CallOptions): Promise<ClusterOutcome> {
    // Each state machine answers its own commands.
    return (await this.#propose(0, encodeCommand(command), options)) as ClusterOutcome;
  }

  /** The state that all members agree on, as of now. @throws {RaftError} while there is no majority */
  async read(options?: CallOptions): Promise<ClusterState> {
    return await this.#running().read(() => this.known.cluster.state, options);
  }

  /** The cluster's state and all replicated parts in one piece, as this member knows them. */
  snapshot(): Promise<Uint8Array> {
    return this.known.toBytes();
  }

  /** Hands the leadership over, to the fittest member unless one is named. @throws {RaftError} as `RaftNode.transferLeadership` */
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
    const { tls, logger, addressOf } = this.#deps;
    return new ConnectTransport({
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
