import type { CallOptions, Client, ConnectRouter } from "@connectrpc/connect";
import type { Settings } from "@mon/config/versions";
import type { BrokerConfigStatus, ConfigFileEdit } from "@mon/proto";
import { ConfigPeerService } from "@mon/proto/internal";
import { callPeers, type MemberGate, otherMembers, type Peers, servePeers } from "@mon/rpc";
import type { ConfigCluster } from "./config-cluster.ts";
import type { OwnValue } from "./local-config.ts";

/** The configuration of one broker. */
export interface BrokerReport {
  readonly status: Omit<BrokerConfigStatus, "$typeName" | "$unknown">;
  readonly values: readonly OwnValue[];
  readonly fileEdits?: readonly ConfigFileEdit[];
}

/** This broker's handlers for configuration requests, whether they come from itself or from peers. */
export interface OwnAnswers {
  /** @returns why it cannot use a version; empty when it can */
  validate(versionId: string, settings: Settings): readonly string[];
  /** Resolves when it has applied the version or failed to, or after a few seconds. */
  report(version: number): Promise<BrokerReport>;
}

/** How long a member may take to answer. One that misses its heartbeats is not asked at all. */
const timeoutMs = 6_000;

/** Sends a request to all brokers, including this one. A broker that does not respond does not block the change. */
export class ConfigPeers {
  readonly #peers: Peers<Client<typeof ConfigPeerService>>;
  readonly #own: OwnAnswers;

  /** @param cluster - undefined for a standalone broker */
  constructor(nodeId: string, cluster: ConfigCluster | undefined, own: OwnAnswers) {
    const others = (): string[] => otherMembers(cluster, nodeId);
    this.#peers = { nodeId, others, peerOf: (id) => cluster!.configPeerOf(id) };
    this.#own = own;
  }

  /** @returns for each broker, the reasons why it cannot use the version, or undefined if it did not respond */
  async validate(versionId: string, settings: Settings): Promise<Map<string, readonly string[] | undefined>> {
    const request = { nodeId: this.#peers.nodeId, versionId, settings };
    return await this.#askAll(
      async () => this.#own.validate(versionId, settings),
      async (peer, options) => (await peer.validateConfig(request, options)).problems,
    );
  }

  /** Collects the brokers' reports, sorted by broker id. Each responds once it has applied `version` or failed to. */
  async reports(version: number): Promise<BrokerReport[]> {
    const request = { nodeId: this.#peers.nodeId, version };
    const reports = await this.#askAll<BrokerReport>(
      () => this.#own.report(version),
      async (peer, options) => {
        const { status, values, fileEdits } = await peer.getOwnConfig(request, options);
        return { status: status!, values, fileEdits };
      },
    );
    return [...reports].map(
      ([brokerId, report]) => report ?? { status: plainStatus(brokerId, false), values: [] },
    );
  }

  /** Registers `ConfigPeerService` on the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    servePeers(router, gate, ConfigPeerService, {
      validateConfig: ({ versionId, settings }) => ({
        problems: [...this.#own.validate(versionId, settings)],
      }),
      getOwnConfig: async ({ version }) => {
        const { status, values, fileEdits = [] } = await this.#own.report(version);
        return { status, values: [...values], fileEdits: [...fileEdits] };
      },
    });
  }

  async #askAll<Answer>(
    askSelf: () => Promise<Answer>,
    askPeer: (peer: Client<typeof ConfigPeerService>, options: CallOptions) => Promise<Answer>,
  ): Promise<Map<string, Answer | undefined>> {
    const { nodeId, others } = this.#peers;
    // A broker that does not respond stays undefined, and catches up when it returns.
    const all = new Map<string, Answer | undefined>(
      [nodeId, ...others()].sort().map((id) => [id, undefined]),
    );
    const [own] = await Promise.all([
      askSelf(),
      callPeers(this.#peers, { timeoutMs }, async (peer, { peerId, options }) => {
        all.set(peerId, await askPeer(peer, options));
      }),
    ]);
    return all.set(nodeId, own);
  }
}

/** Returns the status of a broker that has not reported its version. */
export function plainStatus(brokerId: string, hasResponded: boolean): BrokerReport["status"] {
  return { brokerId, hasResponded, version: 0, problems: [], restartKeys: [] };
}
