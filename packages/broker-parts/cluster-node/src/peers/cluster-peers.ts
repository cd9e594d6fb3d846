import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import type { ClusterState, PeerHealth } from "@mon/cluster";
import type { BrokerLoadSchema, CopyProgressSchema } from "@mon/proto";
import { epochOf } from "@mon/replication";
import type { Fragment, WriteFate } from "@mon/store";
import type { Heartbeats } from "../members/heartbeats.ts";
import type { Impairment } from "../members/impairments.ts";
import { forwardTo } from "../shared-store/forwarding.ts";
import type { MemberServices } from "./member-services.ts";
import type { PeerClients, PeerConnection } from "./peer-clients.ts";

interface ClusterPeersDeps {
  readonly nodeId: string;
  readonly state: () => ClusterState;
  readonly clients: PeerClients;
  /** Returns undefined until the broker knows its cluster. */
  readonly heartbeats: () => Heartbeats | undefined;
  /** Returns undefined until the member is started. */
  readonly services: () => MemberServices | undefined;
}

/** The connections to the other members, and what heartbeats say about each member. */
export class ClusterPeers {
  /** The id of this broker. */
  readonly nodeId: string;
  readonly #deps: ClusterPeersDeps;

  constructor(deps: ClusterPeersDeps) {
    this.nodeId = deps.nodeId;
    this.#deps = deps;
  }

  /** The state that lists the members. */
  get state(): ClusterState {
    return this.#deps.state();
  }

  /** The newest epoch of the ring that any member is known to have. After a stall, heartbeats show it before the log does. */
  get newestEpoch(): number {
    return Math.max(epochOf(this.state), this.#heartbeats?.newestEpoch ?? 0);
  }

  /** The connection to a member. @throws {ConnectError} UNAVAILABLE at once when it does not answer heartbeats */
  peer(nodeId: string): PeerConnection {
    if (this.isHeard(nodeId)) return this.#connectionTo(nodeId);
    throw new ConnectError(`${nodeId} does not answer heartbeats`, Code.Unavailable);
  }

  /**
   * Forwards fragments to another member, which stores them.
   *
   * @returns one result for each fragment, in order
   * @throws {ConnectError} RESOURCE_EXHAUSTED when it has no room; any other when it is not known whether it stored them
   */
  async forward(nodeId: string, fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    return await forwardTo(this.#connectionTo(nodeId).flushes, this, fragments);
  }

  /** Whether another member answers heartbeats. */
  isHeard(nodeId: string): boolean {
    return this.#heartbeats?.isHeard(nodeId) === true;
  }

  /** Returns a member's health according to the failure detector, or undefined for this broker and for non-members. */
  healthOf(nodeId: string): PeerHealth | undefined {
    return this.#heartbeats?.healthOf(nodeId);
  }

  /** How long ago another member answered last, in milliseconds. */
  silentMsOf(nodeId: string): number | undefined {
    return this.#heartbeats?.silentMsOf(nodeId);
  }

  /** Whether a member's silence may be due to stalls of this process. */
  isExcused(nodeId: string): boolean {
    return this.#heartbeats?.isExcused(nodeId) === true;
  }

  /** Why a member, which may be this broker, should get no work that others can do. It is undefined for one that is healthy or dead. */
  impairmentOf(nodeId: string): Impairment | undefined {
    return this.#heartbeats?.health.impairmentOf(nodeId);
  }

  /** Records a write or a read that a member did not answer in time. */
  noteTimeout(nodeId: string): void {
    this.#heartbeats?.health.noteTimeout(nodeId);
  }

  /** The recent share of the time in which the busiest other member that takes writes was busy. */
  get peerBusyShare(): number {
    return this.#heartbeats?.health.peerBusyShare ?? 0;
  }

  /** Whether a member, which may be this broker, is expected to accept writes. */
  takesReports(nodeId: string): boolean {
    if (nodeId !== this.nodeId) return this.#heartbeats?.takesReports(nodeId) ?? false;
    const { replicas, takesReports } = this.#deps.services() ?? {};
    return !(replicas?.refusesCopies ?? takesReports?.() === false);
  }

  /** Returns the copy progress that a member last reported during a ring change. */
  copyingOf(nodeId: string): MessageInitShape<typeof CopyProgressSchema> | undefined {
    if (nodeId === this.nodeId) return this.#deps.services()?.replicas?.copying;
    return this.#heartbeats?.answerOf(nodeId)?.copying;
  }

  /** Returns a member's load, or undefined if it has not reported it recently. */
  loadOf(nodeId: string): MessageInitShape<typeof BrokerLoadSchema> | undefined {
    if (nodeId === this.nodeId) return this.#deps.services()?.load?.();
    return this.#heartbeats?.answerOf(nodeId)?.load;
  }

  get #heartbeats(): Heartbeats | undefined {
    return this.#deps.heartbeats();
  }

  #connectionTo(nodeId: string): PeerConnection {
    const address = this.state.members.get(nodeId)?.peerAddress;
    if (address === undefined) throw new ConnectError(`${nodeId} is not a member`, Code.Unavailable);
    return this.#deps.clients.of(nodeId, address);
  }
}
