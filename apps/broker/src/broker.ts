import { setTimeout as delay } from "node:timers/promises";
import { createEnrollPeerService } from "@mon/cluster-node";
import { EnrollPeerService } from "@mon/proto/internal";
import type { Fragment, WriteFate } from "@mon/store";
import type { BrokerDeps } from "./compose/context.ts";
import { type BrokerParts, composeBroker } from "./compose.ts";

/** The ports on which a broker listens. */
export interface Addresses {
  readonly grpcPort: number;
  readonly httpPort: number;
  /** Undefined for a standalone broker. */
  readonly peerPort?: number;
}

/** Starts and stops the parts of a broker in order; `compose.ts` creates them. A broker can be started only once. */
export class Broker {
  readonly #deps: BrokerDeps;
  readonly #parts: BrokerParts;

  constructor(deps: BrokerDeps) {
    this.#deps = deps;
    this.#parts = composeBroker(deps);
  }

  /** Opens the store, then the ports, then joins the cluster, if any. If a step fails, it closes everything and rethrows. */
  async start(): Promise<Addresses> {
    const { created, cluster } = this.#deps;
    const { ports, configuration, alerts, administration, load } = this.#parts;
    const { clockWatch } = this.#parts.time;
    const { lifecycle, readiness, availability, availabilityPeers } = this.#parts.health;
    const { storeNode: store, replication } = this.#parts.storage;
    const { telemetry, descriptions, rejectionFile, haPairs } = this.#parts.ingestion;
    const hosts = this.#parts.hosts.node;
    this.#parts.prometheusFile.configure(this.#deps.config.alerts);
    telemetry.start();
    await store.open();
    try {
      await clockWatch.start(created.ownStore);
      await descriptions.start();
      await rejectionFile.start();
      await haPairs.start();
      const addresses = await this.#listen();
      // Claim the Redis again: a broker that has just joined did not know its cluster id when it opened the store.
      if (cluster !== undefined) await created.redis?.claim();
      await configuration.start();
      load.start();
      store.start();
      replication?.start();
      this.#parts.ingestion.labelChange.start();
      administration.scaling?.start();
      this.#parts.hosts.scrapeGroups.start();
      await hosts.start();
      this.#parts.unusedFiles.start();
      lifecycle.serve();
      readiness.start();
      await availability.start();
      availabilityPeers?.start();
      await alerts.start();
      this.#parts.canary.start();
      this.#parts.backups.loaded();
      return addresses;
    } catch (error) {
      telemetry.stop();
      clockWatch.stop();
      configuration.stop();
      await Promise.all([
        ports.close(),
        hosts.discovery.stop(),
        this.#parts.hosts.scrapeGroups.stop(),
        this.#parts.prometheusFile.stop(),
        descriptions.stop(),
        rejectionFile.stop(),
        haPairs.stop(),
        this.#parts.ingestion.labelChange.stop(),
        cluster?.stop(),
      ]);
      await this.#parts.deletes.ofCluster?.stop();
      await store.close();
      throw error;
    }
  }

  /**
   * Shuts down gracefully: notifies clients, stores and acknowledges the reports already accepted, and closes everything.
   * Connections that are still open after 80% of `shutdown.drainTimeoutMs` are destroyed.
   */
  async stop(): Promise<void> {
    const { cluster, logger } = this.#deps;
    const { inForce, configuration, alerts, administration, ports, load } = this.#parts;
    const { clockWatch } = this.#parts.time;
    const { lifecycle, readiness, availability, availabilityPeers } = this.#parts.health;
    const { storeNode: store, replication } = this.#parts.storage;
    const { intake, telemetry, metadataWriter, descriptions, rejectionFile, haPairs } = this.#parts.ingestion;
    const hosts = this.#parts.hosts.node;
    const { drainTimeoutMs } = inForce.config.shutdown;
    lifecycle.drain();
    this.#parts.canary.stop();
    configuration.stop();
    const cutOff = setTimeout(() => {
      logger.warn("cutting off calls that did not end in time");
      ports.destroy();
    }, drainTimeoutMs * 0.8);
    await Promise.all([hosts.finishHistory(), this.#parts.prometheusFile.stop(), alerts.stop()]);
    // The ports stay open during this drain, so that health checks see the broker draining. The wait is bounded because a
    // cluster member keeps accepting reports, so its intake may never become empty.
    const drainLimit = delay(drainTimeoutMs * 0.2, undefined, { ref: false });
    await Promise.race([intake.drain(), drainLimit]);
    await ports.close();
    clearTimeout(cutOff);
    await intake.drain();
    ports.endCalls();

    const running = [
      telemetry,
      load,
      administration.scaling,
      hosts,
      this.#parts.hosts.scrapeGroups,
      clockWatch,
      availabilityPeers,
      availability,
      readiness,
      metadataWriter,
      descriptions,
      rejectionFile,
      haPairs,
      this.#parts.ingestion.labelChange,
      this.#parts.unusedFiles,
      store,
      this.#parts.deletes.ofCluster,
      replication,
      cluster,
    ];
    for (const part of running) await part?.stop();
    await store.close();
  }

  /** Applies the reloaded certificates to new connections. */
  renewTls(): void {
    const { tls, cluster } = this.#deps;
    if (tls !== undefined) this.#parts.ports.renewTls(tls);
    cluster?.renewTls();
  }

  /** Reads the configuration files again. */
  reload(): void {
    void this.#parts.reloading.reload();
  }

  /** Opens the client ports, then opens the peer port and joins the cluster. */
  async #listen(): Promise<Addresses> {
    const { config, cluster } = this.#deps;
    const { ports, portNames, hosts } = this.#parts;
    const open = await ports.listen(config.listen.address, config.listen);
    portNames.set(open.grpcPort, "grpc").set(open.httpPort, "http");
    if (open.otlpGrpcPort !== undefined) portNames.set(open.otlpGrpcPort, "otlp_grpc");
    if (open.otlpHttpPort !== undefined) portNames.set(open.otlpHttpPort, "otlp_http");
    await hosts.node.discovery.listen();
    if (cluster === undefined) return open;
    const peerPort = await this.#join(open.grpcPort);
    if (cluster.peerPort !== undefined) portNames.set(cluster.peerPort, "peer");
    return { ...open, peerPort };
  }

  #join(agentPort: number): Promise<number> {
    const { health, storage, ingestion, queries, alerts, configuration, administration, load } = this.#parts;
    const hosts = this.#parts.hosts.node;
    return this.#deps.cluster!.start({
      agentPort,
      take: (...forwarded) => this.#takeFromPeer(...forwarded),
      series: this.#parts.protocols.forwarded?.receiver,
      replicas: storage.replication,
      deletes: this.#parts.deletes.ofCluster,
      hosts: hosts.watch,
      watches: queries.sharedWatches,
      alerts: { routes: (router, gate) => alerts.peerRoutes(router, gate) },
      config: {
        routes: (router, gate) => {
          configuration.routes(router, gate);
          health.availabilityPeers?.routes(router, gate);
          storage.storeNode.routes(router, gate);
          ingestion.descriptions.routes(router, gate);
          ingestion.haPairs.peerRoutes(router, gate);
          this.#parts.protocols.otlpPeers?.peerRoutes(router, gate);
          queries.usage.routes(router, gate);
          queries.activity.routes(router, gate);
          queries.parts?.routes(router, gate);
          this.#parts.hosts.targets.peerRoutes(router, gate);
          this.#parts.hosts.scrapeGroups.peerRoutes(router, gate);
          this.#parts.claims.peerRoutes(router, gate);
        },
      },
      certificates: {
        routes: (router, gate) =>
          void router.service(EnrollPeerService, createEnrollPeerService(administration.enrolment, gate)),
      },
      takesReports: () => health.readiness.isReady,
      load: () => load.message,
      resources: () => ({
        disk: this.#deps.created.ownStore?.checkDisk(),
        isCertificateExpired: health
          .certificates()
          .some(
            ({ key, endsAtMs }) =>
              key === "cluster.tls.certFile" && endsAtMs <= this.#parts.time.correctedClock.now(),
          ),
      }),
      discovery: hosts.discovery,
    });
  }

  /** Submits fragments that another broker forwarded. @returns undefined if the budget of bytes in flight from peers is used up */
  #takeFromPeer(
    fragments: readonly Fragment[],
    bytes: number,
    epoch: number,
  ): Promise<readonly WriteFate[]> | undefined {
    const { intake } = this.#parts.ingestion;
    const { peerBudget } = this.#parts.storage;
    if (!peerBudget.tryAcquire(bytes)) return undefined;
    return intake.take(fragments, epoch).finally(() => peerBudget.release(bytes));
  }
}
