import { join, resolve } from "node:path";
import type { Authority } from "@mon/certificates";
import { type PeerTls, StandaloneTokens } from "@mon/cluster-node";
import type { ClusterNode } from "@mon/cluster-node/member";
import type { BrokerConfig } from "@mon/config";
import type { LocalConfig } from "@mon/config-node";
import type { BrokerProvider } from "@mon/hostmgr/scaling";
import type { Clock } from "@mon/intake";
import type { AuditLog, BrokerIdentity } from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { Page, TlsFiles } from "@mon/server";
import type { MetricStore } from "@mon/store";
import type { CreatedStore, Migrations } from "@mon/store-node";
import { version } from "../version.ts";

/** What a broker is made of; `main.ts` makes these. */
export interface BrokerDeps {
  /** The configuration at the start. */
  readonly config: BrokerConfig;
  readonly local: LocalConfig;
  readonly setLogLevel: (level: BrokerConfig["log"]["level"]) => void;
  readonly created: CreatedStore;
  /** Moves of the store to another one; undefined for a broker in a cluster. */
  readonly migrations: Migrations | undefined;
  readonly page: Page;
  /** The certificate of the ports for callers; its content may change. */
  readonly tls: TlsFiles | undefined;
  /** The certificate that other brokers see; as above. */
  readonly peerTls: PeerTls | undefined;
  /** Signs the certificates of brokers that show a join token; undefined where this broker signs none. */
  readonly authority: Authority | undefined;
  readonly audit: AuditLog;
  /** Undefined for a broker that is alone. */
  readonly cluster: ClusterNode | undefined;
  /** The code that only members run; undefined for a broker that is alone. */
  readonly member: typeof import("@mon/cluster-node/member") | undefined;
  /** Adds and removes brokers of the cluster; undefined when nothing does. */
  readonly scalingProvider: BrokerProvider | undefined;
  readonly hostNames: readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
}

/** What every area of a broker is built from. */
export interface Context extends BrokerDeps {
  readonly identity: BrokerIdentity;
  /** The current configuration, in which live keys change while the broker runs. */
  readonly inForce: { config: BrokerConfig };
  /** The store. During a migration it stands for both the source and the target. */
  readonly store: MetricStore;
  /** The tokens that were made while the broker was in no cluster. */
  readonly standaloneTokens: StandaloneTokens;
  /** Returns the path of a file in the data directory, or undefined for a broker that stores in memory. */
  readonly fileOf: (name: string) => string | undefined;
}

export function createContext(deps: BrokerDeps): Context {
  const { config, created, migrations } = deps;
  return {
    ...deps,
    identity: { brokerId: config.nodeId, version },
    inForce: { config },
    standaloneTokens: StandaloneTokens.open(config),
    store: migrations?.store ?? created.store,
    fileOf: (name) => (config.store.kind === "memory" ? undefined : join(resolve(config.dataDir), name)),
  };
}
