import { mkdir, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { parseHostAndPort } from "@mon/base/internal";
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
import { readPeerSecret, writePeerSecret } from "../access/peer-secret-file.ts";

/** The options of {@link LocalBrokers}. */
export interface LocalBrokersOptions {
  /** This broker's configuration. New brokers inherit it, except for the keys that are specific to one broker. */
  readonly config: BrokerConfig;
  /** The directory for the new brokers' data, logs and process records. */
  readonly directory: string;
  /** Peer ports of the cluster's brokers. */
  readonly peers: () => readonly string[];
  /** Signs their certificates; undefined where this broker signs none. */
  readonly authority: Authority | undefined;
}

/** The keys that new brokers do not inherit. */
const ownKeys: ReadonlySet<string> = new Set([
  "nodeId",
  "dataDir",
  "listen.grpcPort",
  "listen.httpPort",
  "cluster.bootstrap",
  "cluster.join",
  "cluster.peersFile",
  "cluster.listenPort",
  "cluster.tls.certFile",
  "cluster.tls.keyFile",
]);
const validityMs = 365 * 86_400_000;

/**
 * Runs new brokers on this machine, with the same program as this process. Each gets a subdirectory with its data, its log and,
 * as its credential, a newly issued certificate or the peer secret.
 */
export class LocalBrokers implements BrokerProvider {
  readonly #options: LocalBrokersOptions;
  readonly #directory: string;

  /** @throws {RangeError} on systems other than Linux */
  constructor(options: LocalBrokersOptions) {
    this.#options = options;
    this.#directory = resolve(options.directory);
    this.#processes();
  }

  async create(request: BrokerRequest, options: ProviderCallOptions): Promise<void> {
    const { config } = this.#options;
    const { nodeId } = request;
    // A broker that already exists is left alone, because it is using its files.
    if ((await this.look(nodeId, options)) !== "absent") return;
    await mkdir(join(this.#directory, nodeId), { recursive: true, mode: 0o700 });
    const isSecured = config.cluster.tls.certFile !== undefined;
    const certificate = isSecured ? await this.#certify(nodeId) : [];
    const dataDir = join(this.#directory, nodeId, "data");
    const peerSecret = readPeerSecret(config.dataDir);
    if (peerSecret !== undefined) writePeerSecret(dataDir, peerSecret);
    options.signal.throwIfAborted();
    const { set, env } = assignmentsOf(brokerSchema, config, (path) => isInherited(path, config));
    const args = [
      ...["--node-id", nodeId, "--data-dir", dataDir],
      ...["--grpc-port", "0", "--http-port", "0", "--peer-port", "0"],
      ...["--join", this.#options.peers().join(",")],
      ...[...set, ...certificate].flatMap((assignment) => ["--set", assignment]),
    ];
    const program = [process.execPath, ...process.execArgv, process.argv[1]!, ...args];
    // The broker's output is appended to its log file.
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

  /** Creates a provider for one call. That is safe, because it keeps all its state in its folder. */
  #processes(
    command: readonly [string, ...string[]] = ["false"],
    env?: Record<string, string>,
  ): ProcessProvider {
    return new ProcessProvider({ command, stateFolder: join(this.#directory, "processes"), env });
  }

  /** Issues a certificate for a new broker. @returns the `--set` values that name its files */
  async #certify(nodeId: string): Promise<string[]> {
    const { authority, peers } = this.#options;
    if (authority === undefined) {
      const reason =
        "cluster.tls.caKeyFile is not set, and is needed to sign the certificate of a new broker";
      throw new ProviderError("PROVIDER_REFUSED", reason);
    }
    const { publicKey, privateKey } = createKeyPair();
    // New brokers run on this machine, so their certificates name the same hosts as the existing peers' addresses.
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

/** Returns this process's environment without `MON_` variables, because the effective settings are passed explicitly. */
function ownEnvironment(): Record<string, string> {
  const entries = Object.entries(process.env).filter(
    (entry): entry is [string, string] => entry[1] !== undefined && !entry[0].startsWith("MON_"),
  );
  return Object.fromEntries(entries);
}

function isInherited(key: string, { store }: BrokerConfig): boolean {
  // Each broker would write a whole file of the same shared store.
  if (key === "store.backup.everyMs") return store.kind !== "redis" || store.backup.incremental === true;
  return !ownKeys.has(key);
}
