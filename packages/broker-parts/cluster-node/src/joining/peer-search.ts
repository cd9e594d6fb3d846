import { type ClusterState, type MemberFacts, softwareVersion } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import type { JoinResponse } from "@mon/proto/internal";
import type { PeerCredentials } from "../access/peer-credentials.ts";
import type { PeerClients } from "../peers/peer-clients.ts";
import { askToJoin } from "./ask-to-join.ts";
import type { IdentityFile } from "./identity-file.ts";
import { type FoundPeer, type SurveyedSeed, surveyPeers } from "./peer-survey.ts";
import type { Attempt } from "./retry.ts";
import { resolveSeeds, type Seed, systemResolver } from "./seeds.ts";

/** Former addresses of members that are asked in addition to the configured ones: enough to find a member that runs. */
const knownMax = 64;

export interface PeerSearchDeps {
  readonly config: Pick<BrokerConfig, "cluster">;
  readonly identity: IdentityFile;
  /** The facts that this broker reports about itself. */
  readonly facts: MemberFacts;
  readonly isStoreShared: boolean;
  /** What the cluster has agreed on, as far as this broker knows. */
  readonly state: () => ClusterState;
  readonly clients: PeerClients;
  readonly credentials: PeerCredentials | undefined;
  /** Returns the peer addresses from multicast beacons, and the reason if there are none. */
  readonly discovered: () => { readonly addresses: readonly Seed[]; readonly problem: string } | undefined;
  /** Aborts all work in progress. */
  readonly signal: AbortSignal;
}

/** What a search found. */
export interface FoundPeers {
  /** The configured addresses in their order, then the known ones. */
  readonly seeds: readonly SurveyedSeed[];
  /** The other brokers that responded, without duplicates. */
  readonly others: readonly FoundPeer[];
  /** The reasons why the remaining addresses did not respond. */
  readonly failures: readonly string[];
}

/** Finds other brokers, and tracks members whose address has changed. */
export class PeerSearch {
  /** Whether this broker answers that it is about to form a cluster. */
  isForming = false;
  readonly #deps: PeerSearchDeps;
  /** Members whose address differs from the cluster's record, by id, with the recorded and the actual address. */
  readonly #moved = new Map<string, { readonly from: string | undefined; readonly to: string }>();

  constructor(deps: PeerSearchDeps) {
    this.#deps = deps;
  }

  /** This broker's identity, as it reports it to others. */
  get self(): FoundPeer {
    const { identity, facts, state } = this.#deps;
    const { nodeId, incarnation, clusterId } = identity.identity;
    const { peerAddress } = facts;
    const ringEpoch = state().ring.epoch;
    return {
      nodeId,
      incarnation,
      clusterId,
      isForming: this.isForming,
      ringEpoch,
      address: peerAddress,
      peerAddress,
      version: softwareVersion(facts.version),
    };
  }

  /** Returns a member's address: the recorded one, unless a search has since found it elsewhere. */
  addressOf(nodeId: string): string | undefined {
    const known = this.#knownAddressOf(nodeId);
    const moved = this.#moved.get(nodeId);
    return moved !== undefined && moved.from === known ? moved.to : known;
  }

  /** Identifies the brokers at the configured addresses, and at the last known addresses of members. */
  async find(): Promise<FoundPeers> {
    const { config, identity, clients, signal } = this.#deps;
    const { incarnation, clusterId, peers } = identity.identity;
    let silence = "";
    const discovered = (): readonly Seed[] => {
      const { addresses = [], problem = "" } = this.#deps.discovered() ?? {};
      silence = problem;
      return addresses;
    };
    const configured = await resolveSeeds(config.cluster.join ?? "", { ...systemResolver, discovered });
    const asked = new Set(configured.flatMap(({ name, addresses }) => [name, ...addresses]));
    const known = Object.values(peers)
      .filter((address) => !asked.has(address))
      .slice(0, knownMax)
      .map((address) => ({ name: address, addresses: [address] }));
    const seeds = await surveyPeers([...configured, ...known], { clients, self: this.self, signal });
    const answers = new Map(seeds.flatMap((seed) => seed.answers).map((peer) => [peer.incarnation, peer]));
    answers.delete(incarnation);
    const others = [...answers.values()];
    for (const other of others) if (clusterId !== "" && other.clusterId === clusterId) this.#note(other);
    const failures = [...seeds.flatMap((seed) => seed.failures), silence].filter(Boolean);
    return { seeds, others, failures };
  }

  /**
   * Asks members to add this broker, or to update its address.
   *
   * @throws {ClusterStartError} when it is refused
   */
  async join(members: readonly FoundPeer[]): Promise<Attempt<JoinResponse>> {
    const { identity, facts, isStoreShared, clients, credentials, signal } = this.#deps;
    const addresses = members.map(({ address }) => address);
    const { clusterId } = identity.identity;
    return await askToJoin(addresses, {
      clients,
      credentials,
      clusterId,
      member: facts,
      isStoreShared,
      signal,
    });
  }

  #knownAddressOf(nodeId: string): string | undefined {
    const { state, identity } = this.#deps;
    return state().members.get(nodeId)?.peerAddress ?? identity.identity.peers[nodeId];
  }

  /** Remembers the address of a member until the cluster knows it. */
  #note({ nodeId, peerAddress }: FoundPeer): void {
    const from = this.#knownAddressOf(nodeId);
    if (from === peerAddress) this.#moved.delete(nodeId);
    else this.#moved.set(nodeId, { from, to: peerAddress });
  }
}
