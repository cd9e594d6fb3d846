import type { Clock } from "@mon/base/internal";
import type { Authority } from "@mon/certificates";
import type { ClusterMember, PeerTls } from "@mon/cluster-node";
import type { BrokerConfig } from "@mon/config";
import type { LocalConfig } from "@mon/config-node";
import type { BrokerProvider } from "@mon/hostmgr/scaling";
import type { AuditLog, BrokerIdentity } from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { OwnAgent, Page, TlsFiles } from "@mon/server";
import { type SharedLog, UnusedFiles } from "@mon/shared-state";
import type { CompleteStore } from "@mon/store/internal";
import type { CreatedStore, Migrations } from "@mon/store-node";
import { version } from "../version.ts";

/** The dependencies of a broker, which `main.ts` creates. */
export interface BrokerDeps {
  /** The configuration at startup. */
  readonly config: BrokerConfig;
  readonly local: LocalConfig;
  readonly setLogLevel: (level: BrokerConfig["log"]["level"]) => void;
  readonly created: CreatedStore;
  /** Migrates the data to another store. It is undefined for a cluster member. */
  readonly migrations: Migrations | undefined;
  readonly page: Page;
  /** The certificates of the client ports. A reload updates the object in place. */
  readonly tls: TlsFiles | undefined;
  /** The certificates of the peer port. A reload updates the object in place. */
  readonly peerTls: PeerTls | undefined;
  /** The CA that signs certificates for brokers that present a join token; undefined if this broker has no CA key. */
  readonly authority: Authority | undefined;
  readonly audit: AuditLog;
  /** Set if `mon` has started this broker together with an agent. */
  readonly ownAgent?: OwnAgent | undefined;
  /** Called after SIGHUP or `/-/reload`. */
  readonly onReloaded?: () => void;
  /** Undefined for a standalone broker. */
  readonly cluster: ClusterMember | undefined;
  /** The lazily loaded module that only cluster members need; undefined for a standalone broker. */
  readonly member: typeof import("@mon/cluster-node/member") | undefined;
  /** Starts and stops brokers for autoscaling; undefined if no provider is configured. */
  readonly scalingProvider: BrokerProvider | undefined;
  readonly hostNames: readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The dependencies and shared state that every `compose` function receives. */
export interface Context extends BrokerDeps {
  readonly identity: BrokerIdentity;
  /** The current configuration, in which live keys change while the broker runs. */
  readonly inForce: { config: BrokerConfig };
  /** The store. During a migration it wraps both the source and the target. */
  readonly store: CompleteStore;
  /** Commits the changes of rules, boards, tokens and all other shared state. */
  readonly log: SharedLog;
  readonly unusedFiles: UnusedFiles;
  /** Returns the path of a file in the data directory, or undefined for a broker that stores in memory. */
  readonly fileOf: (name: string) => string | undefined;
}

export function createContext(deps: BrokerDeps): Context {
  const { config, local, cluster, created, migrations, clock, logger } = deps;
  const log = cluster?.consensus.sharedLog ?? local.log;
  return {
    ...deps,
    identity: { brokerId: config.nodeId, version },
    inForce: { config },
    log,
    unusedFiles: new UnusedFiles({
      nodeId: config.nodeId,
      local: local.log,
      log,
      now: () => clock.now(),
      logger,
    }),
    store: migrations?.store ?? created.store,
    fileOf: local.log.pathOf,
  };
}
