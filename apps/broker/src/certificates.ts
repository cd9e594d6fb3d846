import { unwatchFile, watchFile } from "node:fs";
import { type PeerTls, readPeerTls } from "@mon/cluster-node";
import type { BrokerConfig } from "@mon/config";
import { ConfigError } from "@mon/config-file/internal";
import type { Logger } from "@mon/runtime";
import type { TlsFiles } from "@mon/server";
import { readTlsFiles } from "./tls-files.ts";

/** How often the certificate files are polled for changes. */
const pollIntervalMs = 5_000;

/**
 * Holds a broker's certificates, and reloads them when their files change or on SIGHUP. If the new files are invalid, such as a
 * certificate whose key has not been replaced yet, the previous certificates stay in use.
 */
export class Certificates {
  /** The certificates of the client ports; undefined without TLS. A reload updates this object in place. */
  readonly ports: TlsFiles | undefined;
  /** The certificates of the peer port; undefined without TLS. A reload updates this object in place. */
  readonly peers: PeerTls | undefined;
  readonly #config: BrokerConfig;
  readonly #logger: Logger;
  #stop: () => void = () => {};

  /** @throws {ConfigError} that names the key whose file cannot be used */
  constructor(config: BrokerConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
    this.ports = readTlsFiles(config);
    this.peers = readPeerTls(config);
  }

  /**
   * Polls the files every five seconds, and reloads them on SIGHUP. Without TLS it does nothing and installs no signal handler.
   *
   * @param renewed - called after {@link ports} and {@link peers} have been reloaded
   */
  watch(renewed: () => void): void {
    const { tls, cluster } = this.#config;
    const { certFile, keyFile, caFile } = cluster.tls;
    const files = [tls.certFile, tls.keyFile, tls.clientCaFile, certFile, keyFile, caFile].filter(
      (file) => file !== undefined,
    );
    if (files.length === 0) return;
    const renew = (): void => this.#renew(renewed);
    for (const file of files) watchFile(file, { interval: pollIntervalMs, persistent: false }, renew);
    process.on("SIGHUP", renew);
    this.#stop = () => {
      for (const file of files) unwatchFile(file, renew);
      process.off("SIGHUP", renew);
    };
  }

  stop(): void {
    this.#stop();
  }

  #renew(renewed: () => void): void {
    try {
      const ports = readTlsFiles(this.#config);
      const peers = readPeerTls(this.#config);
      if (this.ports !== undefined) Object.assign(this.ports, ports);
      if (this.peers !== undefined) Object.assign(this.peers, peers);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      this.#logger.error({ reason: error.message }, "kept the certificates: the new ones cannot be used");
      return;
    }
    renewed();
    this.#logger.info("certificates reloaded");
  }
}
