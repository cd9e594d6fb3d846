import { hostname } from "node:os";
import { formatHostAndPort } from "@mon/base/internal";
import { announcedVersion, type MemberFacts } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";

/** The inputs of {@link memberFacts}. */
export interface MemberFactsSource {
  readonly config: Pick<BrokerConfig, "listen" | "cluster">;
  readonly identity: Pick<MemberFacts, "nodeId" | "incarnation">;
  /** Ports that it listens on. */
  readonly agentPort: number;
  readonly peerPort: number;
  readonly version: string;
  /** The newest version of replicated commands that it knows. */
  readonly knownVersion: number;
}

/** Returns the facts that a broker reports about itself to its cluster. */
export function memberFacts(source: MemberFactsSource): MemberFacts {
  const { config, identity, agentPort, peerPort, version } = source;
  const { advertisedHost, listenAddress, zone = "", weightPercent } = config.cluster;
  const addressOf = (address: string, port: number): string => {
    const isWildcard = address === "0.0.0.0" || /^[0:]+$/.test(address);
    const host = advertisedHost ?? (isWildcard ? hostname() : address);
    return formatHostAndPort({ host, port });
  };
  return {
    nodeId: identity.nodeId,
    incarnation: identity.incarnation,
    agentAddress: addressOf(config.listen.address, agentPort),
    peerAddress: addressOf(listenAddress, peerPort),
    zone,
    weight: weightPercent / 100,
    version: announcedVersion(version, source.knownVersion),
  };
}
