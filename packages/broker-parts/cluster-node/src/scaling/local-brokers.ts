import { mkdir, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { parseHostAndPort } from "@mon/base/address";
import { type Authority, createKeyPair } from "@mon/certificates";
import { uriOf } from "@mon/cluster";
import { assignmentsOf, type BrokerConfig, brokerSchema } from "@mon/config";
import {
  type BrokerProvider,
  type BrokerRequest,
  type InstanceState,
  type ProviderCallOptions,
  ProviderError,
} from "@mon/hostmgr/scaling";
import { ProcessProvider } from "@mon/hostmgr-node";

/** What new brokers are made from. */
export interface LocalBrokersOptions {
  /** This broker's own: new ones are configured as it is, but for what is one broker's alone. */
  readonly config: BrokerConfig;
  /** Where they, and what is written down of them, are. */
  readonly directory: string;
  /** Peer ports of the cluster's brokers. */
  readonly peers: () => readonly string[];
  /** Signs their certificates; undefined where this broker signs none. */
  readonly authority: Authority | undefined;
}

/** What is one broker's alone. Backups are set for one broker where all share a store. */
const ownKeys: ReadonlySet<string> = new Set([
  "nodeId",
  "dataDir",
  "listen.grpcPort",
  "listen.httpPort",
  "store.backup.everyMs",
  "cluster.bootstrap",
  "cluster.join",
  "cluster.peersFile",
  "cluster.listenPort",
  "cluster.tls.certFile",
  "cluster.tls.keyFile",
]);
const validityMs = 365 * 86_400_000;

/**
 * Runs brokers on this machine, by the program that this one runs. Each has a directory below the given one, with its data, its log
 * and, where brokers show each other certificates, one that is signed for it.
 */
export class LocalBrokers implements BrokerProvider {
  readonly #options: LocalBrokersOptions;
  readonly #directory: string;

  /** @throws {RangeError} elsewhere than on Linux */
  constructor(options: LocalBrokersOptions) {
    this.#options = options;
    this.#directory = resolve(options.directory);
    this.#processes();
  }

  async create(request: BrokerRequest, options: ProviderCallOptions): Promise<void> {
    const { config } = this.#options;
    const { nodeId } = request;
    // One that runs reads its files.
    if ((await this.look(nodeId, options)) !== "absent") return;
    await mkdir(join(this.#directory, nodeId), { recursive: true, mode: 0o700 });
    const isSecured = config.cluster.tls.certFile !== undefined;
    const certificate = isSecured ? await this.#certify(nodeId) : [];
    options.signal.throwIfAborted();
    const { set, env } = assignmentsOf(brokerSchema, config, (path) => !ownKeys.has(path));
    const args = [
      ...["--node-id", nodeId, "--data-dir", join(this.#directory, nodeId, "data")],
      ...["--grpc-port", "0", "--http-port", "0", "--peer-port", "0"],
      ...["--join", this.#options.peers().join(",")],
      ...[...set, ...certificate].flatMap((assignment) => ["--set", assignment]),
    ];
    const program = [process.execPath, ...process.execArgv, process.argv[1]!, ...args];
    // What it prints is its log.
    const log = join(this.#directory, nodeId, "log");
    const command = ["/bin/sh", "-c", 'exec "$@" >> "$0" 2>&1', log, ...program] as const;
    await this.#processes(command, { ...ownEnvironment(), ...env }).create(request, options);
  }

  async delete(request: BrokerRequest, options: ProviderCallOptions): Promise<void> {
    await this.#processes().delete(request, options);
  }

  look(nodeId: string, options: ProviderCallOptions): Promise<InstanceState> {
    return this.#processes().look(nodeId, options);
  }

  list(options: ProviderCallOptions): Promise<readonly string[]> {
    return this.#processes().list(options);
  }

  /** All that is known of processes is in their folder. */
  #processes(
    command: readonly [string, ...string[]] = ["false"],
    env?: Record<string, string>,
  ): ProcessProvider {
    return new ProcessProvider({ command, stateFolder: join(this.#directory, "processes"), env });
  }

  /** @returns settings of the new broker */
  async #certify(nodeId: string): Promise<string[]> {
    const { authority, peers } = this.#options;
    if (authority === undefined) {
      const reason =
        "cluster.tls.caKeyFile is not set, and is needed to sign the certificate of a new broker";
      throw new ProviderError("PROVIDER_REFUSED", reason);
    }
    const { publicKey, privateKey } = createKeyPair();
    // All are on this machine, and reached as this one is.
    const hosts = new Set(peers().flatMap((address) => parseHostAndPort(address)?.host ?? []));
    const uri = uriOf({ role: "peer", name: nodeId });
    const signed = authority.issue({
      publicKey,
      name: nodeId,
      uri,
      validityMs,
      nowMs: Date.now(),
      hosts: [...hosts],
    });
    const files = { certFile: `${signed}${authority.certificate}`, keyFile: privateKey };
    return await Promise.all(
      Object.entries(files).map(async ([name, pem]) => {
        const path = join(this.#directory, nodeId, `${name}.pem`);
        await writeFile(path, pem, { mode: 0o600 });
        return `cluster.tls.${name}=${path}`;
      }),
    );
  }
}

/** This process's environment without settings: those in force are given as arguments. */
function ownEnvironment(): Record<string, string> {
  const entries = Object.entries(process.env).filter(
    (entry): entry is [string, string] => entry[1] !== undefined && !entry[0].startsWith("MON_"),
  );
  return Object.fromEntries(entries);
}
