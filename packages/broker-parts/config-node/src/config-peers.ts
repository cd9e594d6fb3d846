import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Client, ConnectRouter, HandlerContext } from "@connectrpc/connect";
import type { Settings } from "@mon/config/versions";
import {
  type BrokerConfigStatus,
  type ConfigFileEdit,
  ConfigPeerService,
  type GetOwnConfigResponseSchema,
} from "@mon/proto";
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

/** Checks that a call comes from the broker that it names. */
export interface MemberGate {
  /** @throws {ConnectError} PERMISSION_DENIED when it does not */
  assertMember(context: HandlerContext, nodeId: string): void;
}

/** How long a member may take to answer. One that misses its heartbeats is not asked at all. */
const timeoutMs = 6_000;

/** Sends a request to all brokers, including this one. A broker that does not respond does not block the change. */
export class ConfigPeers {
  readonly #nodeId: string;
  readonly #cluster: ConfigCluster | undefined;
  readonly #own: OwnAnswers;

  /** @param cluster - undefined for a standalone broker */
  constructor(nodeId: string, cluster: ConfigCluster | undefined, own: OwnAnswers) {
    this.#nodeId = nodeId;
    this.#cluster = cluster;
    this.#own = own;
  }

  /** @returns for each broker, the reasons why it cannot use the version, or undefined if it did not respond */
  async validate(versionId: string, settings: Settings): Promise<Map<string, readonly string[] | undefined>> {
    const request = { nodeId: this.#nodeId, versionId, settings };
    return await this.#askAll(
      async () => this.#own.validate(versionId, settings),
      async (peer) => (await peer.validateConfig(request, { timeoutMs })).problems,
    );
  }

  /** Collects the brokers' reports, sorted by broker id. Each responds once it has applied `version` or failed to. */
  async reports(version: number): Promise<BrokerReport[]> {
    const reports = await this.#askAll<BrokerReport>(
      () => this.#own.report(version),
      async (peer) => {
        const { status, values, fileEdits } = await peer.getOwnConfig(
          { nodeId: this.#nodeId, version },
          { timeoutMs },
        );
        return { status: status!, values, fileEdits };
      },
    );
    return [...reports].map(
      ([brokerId, report]) => report ?? { status: plainStatus(brokerId, false), values: [] },
    );
  }

  /** Registers `ConfigPeerService` on the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    router.service(ConfigPeerService, {
      validateConfig: ({ nodeId, versionId, settings }, context) => {
        gate.assertMember(context, nodeId);
        return { problems: [...this.#own.validate(versionId, settings)] };
      },
      getOwnConfig: async (
        { nodeId, version },
        context,
      ): Promise<MessageInitShape<typeof GetOwnConfigResponseSchema>> => {
        gate.assertMember(context, nodeId);
        const { status, values, fileEdits = [] } = await this.#own.report(version);
        return { status, values: [...values], fileEdits: [...fileEdits] };
      },
    });
  }

  async #askAll<Answer>(
    askSelf: () => Promise<Answer>,
    askPeer: (peer: Client<typeof ConfigPeerService>) => Promise<Answer>,
  ): Promise<Map<string, Answer | undefined>> {
    const members = [...(this.#cluster?.state.members.values() ?? [])].filter(
      ({ state }) => state !== "left",
    );
    const ids = [...new Set([this.#nodeId, ...members.map(({ nodeId }) => nodeId)])].sort();
    const ask = async (id: string): Promise<Answer | undefined> => {
      if (id === this.#nodeId) return await askSelf();
      try {
        return await askPeer(this.#cluster!.configPeerOf(id));
      } catch {
        // The result lists the broker as not responding, and it catches up when it returns.
        return undefined;
      }
    };
    return new Map(await Promise.all(ids.map(async (id) => [id, await ask(id)] as const)));
  }
}

/** Returns the status of a broker that has not reported its version. */
export function plainStatus(brokerId: string, hasResponded: boolean): BrokerReport["status"] {
  return { brokerId, hasResponded, version: 0, problems: [], restartKeys: [] };
}
