import type { Authority } from "@mon/certificates";
import type { ClusterNode } from "@mon/cluster-node/member";
import { type BrokerConfig, ConfigError } from "@mon/config";
import type { BrokerProvider } from "@mon/hostmgr/scaling";
import { WebhookProvider } from "@mon/hostmgr-node";

/** What a provider may need of this broker. */
export interface ProviderSource {
  readonly config: BrokerConfig;
  readonly cluster: ClusterNode;
  /** Undefined where this broker signs no certificates. */
  readonly authority: Authority | undefined;
}

/** Where an operator's own service may be: anywhere but where no service is. */
const anywhere = ["0.0.0.0/0", "::/0"];

/**
 * What adds and removes brokers, by `scaling.provider`; undefined when people do.
 *
 * @throws {ConfigError} where it cannot work: processes elsewhere than on Linux, pods without Kubernetes
 */
export async function createProvider(from: ProviderSource): Promise<BrokerProvider | undefined> {
  try {
    return await providerBy(from);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const value = JSON.stringify(from.config.scaling.provider);
    const place = { origin: "default", source: "this machine" } as const;
    const expected = "a provider that works here";
    throw new ConfigError([{ path: "scaling.provider", value, expected, hint: error.message, ...place }]);
  }
}

/** The configuration has what the others need. */
async function providerBy({
  config,
  cluster,
  authority,
}: ProviderSource): Promise<BrokerProvider | undefined> {
  const { provider, process, webhook, kubernetes } = config.scaling;
  switch (provider) {
    case "process": {
      const { directory } = process;
      if (directory === undefined) return undefined;
      const peers = (): string[] =>
        [...cluster.state.members.values()]
          .filter(({ state }) => state === "active")
          .map(({ peerAddress }) => peerAddress);
      const { LocalBrokers } = await import("@mon/cluster-node/member");
      return new LocalBrokers({ config, directory, peers, authority });
    }
    case "webhook":
      return new WebhookProvider({ url: webhook.url!, secret: webhook.secret!, ranges: anywhere });
    case "kubernetes":
      // Kubernetes' client takes half a second to load, and 80 MB: only clusters that use it load it.
      return (await import("./pods.ts")).podsOf(kubernetes.statefulSet!);
    default:
      return provider satisfies never;
  }
}
