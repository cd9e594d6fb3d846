import { setTimeout as delay } from "node:timers/promises";
import { createEnrollPeerService } from "@mon/cluster-node";
import { EnrollPeerService } from "@mon/proto";
import { rehearseQuery } from "@mon/server";
import type { Fragment, WriteFate } from "@mon/store";
import { type BrokerDeps, type BrokerParts, composeBroker } from "./compose.ts";

/** Where a broker listens. */
export interface Addresses {
  readonly grpcPort: number;
  readonly httpPort: number;
  /** Undefined for a broker that is alone. */
  readonly peerPort?: number;
}

/** One running broker, started once and stopped once. `compose.ts` has its parts. */
export class Broker {
  readonly #deps: BrokerDeps;
  readonly #parts: BrokerParts;

  constructor(deps: BrokerDeps) {
    this.#deps = deps;
    this.#parts = composeBroker(deps);
  }

  /** Opens the store, then the ports, then joins its cluster if it has one. @throws what any of them throws, with nothing left open */
  async start(): Promise<Addresses> {
    const { created, cluster } = this.#deps;
    const { telemetry, clockWatch, store, ports, hosts, configuration } = this.#parts;
    telemetry.start();
    await store.open();
    try {
      await clockWatch.start(created.ownStore);
      await this.#parts.descriptions.start();
      await this.#rehearse();
      const addresses = await this.#listen();
      // A broker that has just joined did not know its cluster when it opened the store.
      if (cluster !== undefined) await created.redis?.claim();
      await configuration.start();
      this.#parts.load.start();
      store.start();
      this.#parts.replication?.start();
      this.#parts.scaling?.start();
      await hosts.start();
      this.#parts.lifecycle.serve();
      this.#parts.readiness.start();
      await this.#parts.availability.start();
      await this.#parts.alerts.start();
      return addresses;
    } catch (error) {
      telemetry.stop();
      clockWatch.stop();
      configuration.stop();
      await Promise.all([
        ports.close(),
        hosts.discovery.stop(),
        this.#parts.descriptions.stop(),
        cluster?.stop(),
      ]);
      await store.close();
      throw error;
    }
  }

  /**
   * Stops: tells callers, answers the reports it has taken, stores them, and closes everything. Callers that are still connected
   * after `shutdown.drainTimeoutMs` are cut off.
   */
  async stop(): Promise<void> {
    const { cluster, logger } = this.#deps;
    const { inForce, configuration, lifecycle, hosts, alerts, intake, ports, store } = this.#parts;
    const { drainTimeoutMs } = inForce.config.shutdown;
    lifecycle.drain();
    configuration.stop();
    const cutOff = setTimeout(() => {
      logger.warn("cutting off calls that did not end in time");
      ports.destroy();
    }, drainTimeoutMs * 0.8);
    await Promise.all([hosts.finishHistory(), alerts.stop()]);
    // The ports stay open meanwhile, so that health checks see it going. A member takes more in, so that may have no end.
    const patience = delay(drainTimeoutMs * 0.2, undefined, { ref: false });
    await Promise.race([intake.drain(), patience]);
    await ports.close();
    clearTimeout(cutOff);
    await intake.drain();
    ports.endCalls();

    const { telemetry, load, scaling, clockWatch, availability, readiness, metadataWriter } = this.#parts;
    const { replication, descriptions } = this.#parts;
    const running = [
      telemetry,
      load,
      scaling,
      hosts,
      clockWatch,
      availability,
      readiness,
      metadataWriter,
      descriptions,
      store,
      replication,
      cluster,
    ];
    for (const part of running) await part?.stop();
    await store.close();
  }

  /** Shows and trusts what the certificate files hold now, from the next connection on. */
  renewTls(): void {
    const { tls, cluster } = this.#deps;
    if (tls !== undefined) this.#parts.ports.renewTls(tls);
    cluster?.renewTls();
  }

  /** Reads the configuration file again. */
  reload(): void {
    this.#parts.configuration.reload();
  }

  /** Answers one query, so that the first caller need not wait for the code to be compiled. */
  async #rehearse(): Promise<void> {
    try {
      await rehearseQuery(this.#parts.queries, this.#deps.created.ownStore);
    } catch (error) {
      // The first query takes longer then, no more.
      this.#deps.logger.debug({ err: error }, "could not rehearse a query");
    }
  }

  /** Opens the ports for callers, then the one for other brokers, by which it joins its cluster. */
  async #listen(): Promise<Addresses> {
    const { config, cluster } = this.#deps;
    const { ports, portNames, hosts } = this.#parts;
    const open = await ports.listen(config.listen.address, config.listen);
    portNames.set(open.grpcPort, "grpc").set(open.httpPort, "http");
    if (open.otlpGrpcPort !== undefined) portNames.set(open.otlpGrpcPort, "otlp_grpc");
    if (open.otlpHttpPort !== undefined) portNames.set(open.otlpHttpPort, "otlp_http");
    await hosts.discovery.listen();
    if (cluster === undefined) return open;
    const peerPort = await this.#join(open.grpcPort);
    if (cluster.peerPort !== undefined) portNames.set(cluster.peerPort, "peer");
    return { ...open, peerPort };
  }

  #join(agentPort: number): Promise<number> {
    const { replication, sharedWatches, hosts, alerts, configuration, enrolment, readiness, load, store } =
      this.#parts;
    return this.#deps.cluster!.start({
      agentPort,
      take: (fragments, bytes) => this.#takeFromPeer(fragments, bytes),
      replicas: replication,
      hosts: hosts.watch,
      watches: sharedWatches,
      alerts: { routes: (router, gate) => alerts.peerRoutes(router, gate) },
      config: {
        routes: (router, gate) => {
          configuration.routes(router, gate);
          store.routes(router, gate);
          this.#parts.descriptions.routes(router, gate);
        },
      },
      certificates: {
        routes: (router, gate) =>
          void router.service(EnrollPeerService, createEnrollPeerService(enrolment, gate)),
      },
      takesReports: () => readiness.isReady,
      load: () => load.message,
      discovery: hosts.discovery,
    });
  }

  /** @returns undefined while too many bytes of other brokers are under way */
  #takeFromPeer(fragments: readonly Fragment[], bytes: number): Promise<readonly WriteFate[]> | undefined {
    const { intake, peerBudget } = this.#parts;
    if (!peerBudget.tryAcquire(bytes)) return undefined;
    return intake.take(fragments).finally(() => peerBudget.release(bytes));
  }
}
