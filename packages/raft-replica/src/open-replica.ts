import { randomBytes } from "node:crypto";
import {
  type CallOptions,
  systemClock as clock,
  RaftError,
  RaftNode,
  type SessionResult,
  withSessions,
} from "@mon/raft";
import { isVoter, membersOf } from "@mon/raft/internal";
import { ConnectTransport } from "@mon/raft-connect";
import { LevelStorage } from "@mon/raft-level";
import { formatAddress } from "./address.ts";
import { type Admission, admit } from "./admission.ts";
import { hasFounderMark, removeFounderMark } from "./create-cluster.ts";
import { defaultOnError } from "./default-on-error.ts";
import { Executor } from "./executor.ts";
import { type AnyMachine, fsmOf, isDiskMachine } from "./machine-fsm.ts";
import { Membership } from "./membership.ts";
import type { Description, Request } from "./membership-calls.ts";
import { makeChange } from "./membership-changes.ts";
import { assertCallOptions, type ReplicaOptions, type ResolvedOptions, resolveOptions } from "./options.ts";
import { handshakeError, PeerNetwork } from "./peer-network.ts";
import type { Member, Replica } from "./replica.ts";

/**
 * Opens a replica of a state machine. A replica that joins a cluster is open when its state machine has caught up and it has a vote.
 * After `createCluster`, it resolves when all replicas of `join` have one. For a voter that restarts it resolves at once, and calls wait for a majority.
 *
 * @throws {TypeError | RangeError} if an option is invalid
 * @throws {RaftError} if the directory is in use or damaged, or belongs to another id; RAFT_WRONG_INCARNATION if the directory is empty
 *   although the id is that of a member; RAFT_NOT_MEMBER if it is empty and `join` names no other replica
 */
export async function openReplica<Command, Result, Item = unknown>(
  options: ReplicaOptions<Command, Result, Item>,
): Promise<Replica<Command, Result>> {
  const replica = new RunningReplica<Command, Result>(
    resolveOptions(options),
    options.onError ?? defaultOnError(),
  );
  await replica.open(options.signal);
  return replica;
}

/** The parts of a replica that exist once it belongs to a cluster. */
interface Parts {
  readonly node: RaftNode<SessionResult<unknown>>;
  readonly executor: Executor;
  readonly membership: Membership;
}

/** A replica applies its log again at each start, so it cannot take a machine in memory that another one has changed. */
const usedMachines = new WeakSet<AnyMachine>();
const random = { next: Math.random };

class RunningReplica<Command, Result> implements Replica<Command, Result> {
  readonly id: string;
  address = "";
  readonly #options: ResolvedOptions;
  readonly #report: (error: RaftError) => void;
  readonly #storage: LevelStorage;
  readonly #network: PeerNetwork;
  readonly #transport: ConnectTransport;
  readonly #instance = randomBytes(8);
  readonly #abort = new AbortController();
  readonly #closed = Promise.withResolvers<void>();
  #clusterId: string | undefined;
  #isFounder = false;
  #parts: Parts | undefined;
  #state: "opening" | "open" | "leaving" = "opening";
  #closing: Promise<void> | undefined;

  constructor(options: ResolvedOptions, report: (error: RaftError) => void) {
    this.id = options.id;
    this.#options = options;
    this.#report = report;
    this.#storage = new LevelStorage({ directory: options.directory, onDamage: report });
    this.#network = new PeerNetwork(options.secret);
    const { tls } = this.#network;
    const addressOf = (id: string): string | undefined => {
      const address = this.#parts?.membership.addressOf(id);
      return address && this.#network.urlOf(address);
    };
    this.#transport = new ConnectTransport({
      addressOf,
      ...(tls && { tls }),
      onError: (error, peer) => this.#reportOfPeer(error, peer),
      clock,
      random,
    });
  }

  get node(): Parts["node"] {
    return this.#parts!.node;
  }

  get closed(): Promise<void> {
    return this.#closed.promise;
  }

  async open(signal: AbortSignal | undefined): Promise<void> {
    const abort = (): void => this.#abort.abort(signal!.reason);
    signal?.throwIfAborted();
    signal?.addEventListener("abort", abort);
    try {
      await this.#open();
      this.#abort.signal.throwIfAborted();
      this.#state = "open";
    } catch (error) {
      const { aborted, reason } = this.#abort.signal;
      // The first error is the one that the caller needs.
      await this.close().catch(() => {});
      throw aborted ? reason : error;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  execute(command: Command, options?: CallOptions): Promise<Result> {
    if (options === undefined) return this.#parts!.executor.execute(command, undefined) as Promise<Result>;
    return (async () => {
      assertCallOptions("execute", options);
      return (await this.#parts!.executor.execute(command, options.signal)) as Result;
    })();
  }

  async read<Value>(query: () => Value | PromiseLike<Value>, options?: CallOptions): Promise<Value> {
    if (options !== undefined) assertCallOptions("read", options);
    return await this.node.read(query, options);
  }

  async members(): Promise<Member[]> {
    const { committedConf: conf, leaderId } = await this.read(() => this.node.status());
    return membersOf(conf).map((id) => ({
      id,
      address: this.node.addressOf(id),
      role: id === leaderId ? "leader" : isVoter(conf, id) ? "follower" : "learner",
    }));
  }

  async remove(id: string): Promise<void> {
    if (id === this.id) return await this.leave();
    if (!(await this.members()).some((member) => member.id === id)) {
      throw new RaftError("RAFT_CHANGE_REFUSED", `cannot remove ${id}: it is not a member`, {
        reason: "unchanged",
      });
    }
    await this.#parts!.membership.remove(id);
  }

  async leave(): Promise<void> {
    if (this.#closing !== undefined) throw new RaftError("RAFT_STOPPED", "the replica is closed");
    this.#state = "leaving";
    try {
      await this.#parts!.membership.remove(this.id);
    } finally {
      this.#state = "open";
    }
    await this.close();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close(undefined).finally(this.#closed.resolve);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #open(): Promise<void> {
    const { advertise, directory, listen, machine } = this.#options;
    assertUnused(machine);
    // The cluster is loaded first, because a replica that describes itself as new lets a founder form another one.
    this.#clusterId = (await this.#storage.stable.load())?.identity.clusterId;
    if (this.#clusterId === undefined && isDiskMachine(machine) && (await machine.appliedIndex()) > 0) {
      throw new RaftError(
        "RAFT_LOG_CORRUPT",
        `the machine has applied commands, but ${directory} has no log: start with both or neither`,
      );
    }
    this.#isFounder = this.#clusterId === undefined && (await hasFounderMark(directory));
    this.#transport.mount(this.#network.server);
    this.#network.serve((request) => this.#handle(request as Request));
    const port = await this.#network.listen(listen);
    this.address = formatAddress(advertise ?? { host: listen.host, port });
    if (this.#clusterId !== undefined) {
      await this.#start({ clusterId: this.#clusterId, founders: undefined });
      // The replica may have stopped while it was joining.
      if (!isVoter(this.node.status().conf, this.id)) await this.#parts!.membership.untilVoters([this.id]);
      return;
    }
    const admission = await admit(this.#describe(), {
      network: this.#network,
      join: this.#options.join,
      signal: this.#abort.signal,
      report: this.#report,
    });
    await this.#start(admission);
    // The first commands must not be acknowledged by the disk of the founder alone.
    await this.#parts!.membership.untilVoters([this.id, ...(admission.founders ?? [])]);
  }

  async #start({ clusterId, founders }: Admission): Promise<void> {
    const { id, address } = this;
    const options = this.#options;
    const { machine, raft, timeoutMs } = options;
    const { log, stable, snapshots } = this.#storage;
    const { signal } = this.#abort;
    assertUnused(machine);
    if (!isDiskMachine(machine)) usedMachines.add(machine);
    this.#clusterId = clusterId;
    this.#isFounder = false;
    const fsm = withSessions<unknown>(fsmOf(machine, (tag, outcomes) => executor.applied(tag, outcomes)));
    const node = new RaftNode(
      {
        ...raft,
        id,
        clusterId,
        address,
        bootstrap: founders && { voters: [id], addresses: { [id]: address } },
      },
      { fsm, log, stable, snapshots, transport: this.#transport, clock, random },
    );
    const executor: Executor = new Executor({
      node,
      clock,
      id: this.#instance,
      timeoutMs,
      maxEntryBytes: raft.maxEntryBytes,
    });
    const membership = new Membership({ node, network: this.#network, clusterId, address, options, signal });
    this.#parts = { node, executor, membership };
    node.on("degraded", ({ error, peer }) => this.#reportOfPeer(error, peer));
    node.on("diverged", ({ ids, index, hasQuorum }) => {
      const finding = hasQuorum
        ? `the state of ${ids.join(", ")} differs from the majority's at entry ${index}`
        : `the states of ${ids.join(", ")} differ at entry ${index}, and none has a majority`;
      const message = `${finding}: check that the machine is deterministic`;
      this.#report(new RaftError("RAFT_FENCED", message));
    });
    node.on("failed", ({ error }) => this.#fail(error));
    await node.start();
    await removeFounderMark(options.directory);
    membership.maintain().catch((error: unknown) => {
      // A replica that is leaving expects to be removed.
      if (this.#state !== "leaving") this.#fail(error);
    });
  }

  #describe(): Description {
    const { id, address } = this;
    const leaderAddress =
      this.#parts?.node.state === "running" ? this.#parts.membership.leaderAddress : undefined;
    const instance = this.#instance.toString("hex");
    return { id, instance, address, isFounder: this.#isFounder, clusterId: this.#clusterId, leaderAddress };
  }

  async #handle(request: Request): Promise<Description | undefined> {
    if (request.kind === "describe") return this.#describe();
    if (!["join", "move", "remove"].includes(request.kind)) {
      throw new RaftError("RAFT_MALFORMED", `${this.id} does not know the request ${request.kind}`);
    }
    if (this.#parts === undefined || request.clusterId !== this.#clusterId) {
      throw new RaftError("RAFT_NOT_LEADER", `${this.id} is not the leader of cluster ${request.clusterId}`);
    }
    await makeChange({ node: this.node, network: this.#network, signal: this.#abort.signal }, request);
    return undefined;
  }

  /** Reports an error of the node or the transport, which may concern a peer. */
  #reportOfPeer(error: RaftError, peer: string | undefined): void {
    // A peer refuses calls with RAFT_STOPPED for a moment whenever it starts or stops.
    if (error.code === "RAFT_STOPPED") return;
    this.#report((peer !== undefined && handshakeError(peer, error.cause)) || error);
  }

  #fail(error: unknown): void {
    if (this.#state === "opening") {
      this.#abort.abort(error);
    } else {
      const reject = (): void => this.#closed.reject(error);
      this.#closing ??= this.#close(error).then(reject, reject);
    }
  }

  async #close(cause: unknown): Promise<void> {
    this.#abort.abort();
    this.#parts?.executor.stop(cause);
    try {
      await this.#parts?.node.stop();
    } finally {
      await this.#network.close();
      // A node that has failed closes the storage itself, and does not wait for a disk that hangs.
      if (this.#parts?.node.state !== "failed") await this.#storage.close();
    }
  }
}

function assertUnused(machine: AnyMachine): void {
  if (usedMachines.has(machine)) {
    throw new TypeError(
      "the machine has been used by a replica: create a new one, in its initial state, for each call",
    );
  }
}
