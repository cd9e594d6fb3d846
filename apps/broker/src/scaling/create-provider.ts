import { InvalidInputError } from "@mon/base/internal";
import type { Authority } from "@mon/certificates";
import type { ClusterMember } from "@mon/cluster-node";
import type { BrokerConfig } from "@mon/config";
import { ConfigError } from "@mon/config-file/internal";
import type { BrokerProvider } from "@mon/hostmgr/scaling";
import { WebhookProvider } from "@mon/hostmgr-node";

/** The parts of this broker that a scaling provider may need. */
export interface ProviderSource {
  readonly config: BrokerConfig;
  readonly cluster: ClusterMember;
  /** Undefined if this broker has no CA key. */
  readonly authority: Authority | undefined;
}

/** The operator's scaling webhook may be at any address that the webhook client does not always forbid. */
const anywhere = ["0.0.0.0/0", "::/0"];

/**
 * Creates the provider that `scaling.provider` names, which starts and stops brokers. Returns undefined if scaling is manual.
 *
 * @throws {ConfigError} if the provider cannot work here: `process` needs Linux, and `kubernetes` needs a kubeconfig
 */
export async function createProvider(from: ProviderSource): Promise<BrokerProvider | undefined> {
  try {
    return await providerBy(from);
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    const value = JSON.stringify(from.config.scaling.provider);
    const place = { origin: "default", source: "this machine" } as const;
    const expected = "a provider that works here";
    throw new ConfigError([{ path: "scaling.provider", value, expected, hint: error.message, ...place }]);
  }
}

/** Validation of the configuration guarantees that the keys which `webhook` and `kubernetes` need are set. */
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
      // The Kubernetes client takes half a second and 80 MB to load, so it is imported on demand.
      return (await import("./pods.ts")).podsOf(kubernetes.statefulSet!);
    default:
      return provider satisfies never;
  }
}
