import { randomBytes, randomUUID } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { makeDirectory } from "@mon/base/node";
import { type ClusterState, originOf } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import { writeDurably } from "@mon/runtime";
import * as z from "zod";
import { ClusterStartError } from "./cluster-start-error.ts";
import { type PeerAddresses, readPeersFile, writePeersFile } from "./peers-file.ts";

/** A broker's identity in its cluster. It is stored in the data directory, and lost with it. */
export interface ClusterIdentity {
  readonly nodeId: string;
  /** Created with the data directory. A broker that lost its disk gets another. */
  readonly incarnation: string;
  /** Empty until it is known. */
  readonly clusterId: string;
  /**
   * - `forming`: the broker is creating a cluster, and may have started its log;
   * - `joining`: it is searching for a cluster to join or form, and may already have been admitted;
   * - `member`: it has a Raft log of the cluster.
   */
  readonly stage: "forming" | "joining" | "member";
  /** Peer ports of the members, by node id, as last known. */
  readonly peers: PeerAddresses;
  /** Whether callers of the cluster need tokens, as last known. */
  readonly isGuarded?: boolean | undefined;
  /** Whether calls on the peer port need the peer secret. It is never reset. */
  readonly isPeerSecretRequired?: boolean | undefined;
}

const schema: z.ZodType<ClusterIdentity & { version: number }> = z.object({
  version: z.literal(1),
  nodeId: z.string().min(1),
  incarnation: z.string().min(1),
  clusterId: z.string(),
  stage: z.enum(["forming", "joining", "member"]),
  peers: z.record(z.string(), z.string()),
  isGuarded: z.boolean().optional(),
  isPeerSecretRequired: z.boolean().optional(),
});

/** Where an identity is kept. */
type IdentityPlace = Pick<BrokerConfig, "dataDir" | "cluster">;

/** `identity.json`, which is replaced atomically on each change. */
export class IdentityFile {
  readonly #path: string;
  readonly #peersFile: string | undefined;
  #identity: ClusterIdentity;

  private constructor({ dataDir, cluster }: IdentityPlace, identity: ClusterIdentity) {
    this.#path = pathIn(dataDir);
    this.#peersFile = cluster.peersFile;
    this.#identity = identity;
  }

  /**
   * Reads the identity of a broker, or creates one when it has to form or join a cluster, or was in one before its data directory was
   * lost.
   *
   * @returns undefined for a standalone broker
   * @throws {ClusterStartError} when its settings contradict its identity
   */
  static open(config: BrokerConfig): IdentityFile | undefined {
    const { bootstrap, join: list, peersFile } = config.cluster;
    const known = IdentityFile.find(config);
    if (known !== undefined) {
      if (peersFile !== undefined) writePeersFile(peersFile, known.identity.peers);
      return known;
    }
    const peers = peersFile === undefined ? {} : readPeersFile(peersFile);
    const hasPeers = list !== undefined || Object.keys(peers).length > 0;
    if (!hasPeers && !bootstrap) return undefined;
    // A broker that knows of peers first searches for their cluster, and may form one later.
    return IdentityFile.create(config, {
      incarnation: newIncarnation(),
      clusterId: hasPeers ? "" : randomUUID(),
      stage: hasPeers ? "joining" : "forming",
      peers,
    });
  }

  /**
   * Reads the identity of a broker.
   *
   * @returns undefined for one that has not been in a cluster
   * @throws {ClusterStartError} when its settings contradict its identity
   */
  static find({ dataDir, nodeId, cluster }: BrokerConfig): IdentityFile | undefined {
    const path = pathIn(dataDir);
    const known = read(path);
    if (known !== undefined) {
      assertFits(known, { dataDir, nodeId, cluster });
      return new IdentityFile({ dataDir, cluster }, known);
    }
    const log = logIn(dataDir);
    if (log === undefined) return undefined;
    const reason = `${path} is missing, and the cluster's log is in ${log}: ${adviceFor(nodeId)}`;
    throw new ClusterStartError("data", reason);
  }

  /** Gives a broker a new identity. @throws {ClusterStartError} when that cannot be written */
  static create(
    { dataDir, nodeId, cluster }: IdentityPlace & Pick<BrokerConfig, "nodeId">,
    identity: Omit<ClusterIdentity, "nodeId">,
  ): IdentityFile {
    if (cluster.peersFile !== undefined) writePeersFile(cluster.peersFile, identity.peers);
    const file = new IdentityFile({ dataDir, cluster }, { nodeId, ...identity });
    file.update({});
    return file;
  }

  get identity(): ClusterIdentity {
    return this.#identity;
  }

  /** Changes it; it is on disk when this returns. @throws {ClusterStartError} when it cannot be written */
  update(change: Partial<ClusterIdentity>): void {
    this.#identity = { ...this.#identity, ...change };
    const directory = resolve(this.#path, "..");
    try {
      makeDirectory(directory);
      writeDurably(this.#path, `${JSON.stringify({ version: 1, ...this.#identity }, undefined, 2)}\n`);
    } catch (cause) {
      const reason = `the data directory ${directory} cannot be written: ${reasonOf(cause)}`;
      throw new ClusterStartError("data", reason, { cause });
    }
    if (change.peers !== undefined) this.#keepPeers(change.peers);
  }

  /** Saves what a restart needs before the log is read: the members' addresses, and whether callers need tokens. */
  follow({ members, isGuarded }: ClusterState): void {
    if (isGuarded && this.#identity.isGuarded !== true) this.update({ isGuarded: true });
    const those = [...members.values()].filter((member) => member.state !== "left");
    const peers = Object.fromEntries(those.map(({ nodeId, peerAddress }) => [nodeId, peerAddress]).sort());
    if (JSON.stringify(peers) !== JSON.stringify(this.#identity.peers)) this.update({ peers });
  }

  #keepPeers(peers: PeerAddresses): void {
    if (this.#peersFile === undefined) return;
    try {
      writePeersFile(this.#peersFile, peers);
    } catch {
      // The file was writable at startup. Its old content is still useful, and the next change tries again.
    }
  }
}

/** Returns a random id for a data directory that is entering a cluster. */
export function newIncarnation(): string {
  return randomBytes(8).toString("hex");
}

/** Returns the directory of a cluster's Raft log. A recovered cluster gets a new one, so the cluster id selects the valid log. */
export function raftDirectory(dataDir: string, clusterId: string): string {
  return join(resolve(dataDir), `raft${clusterId.slice(originOf(clusterId).length)}`);
}

/** Returns the path of any Raft log in the data directory, or undefined if there is none. */
function logIn(dataDir: string): string | undefined {
  if (!existsSync(dataDir)) return undefined;
  if (!statSync(dataDir).isDirectory())
    throw new ClusterStartError(
      "data",
      `the data directory ${dataDir} is a file: choose another with --data-dir`,
    );
  const name = readdirSync(dataDir).find((each) => /^raft(\.|$)/.test(each));
  return name === undefined ? undefined : join(resolve(dataDir), name);
}

function pathIn(dataDir: string): string {
  return join(resolve(dataDir), "identity.json");
}

function read(path: string): ClusterIdentity | undefined {
  if (!existsSync(path)) return undefined;
  try {
    const json: unknown = JSON.parse(readFileSync(path, "utf8"));
    if (Object(json).version > 1) throw new RangeError("a newer release wrote it: upgrade this broker");
    const { version: _, ...identity } = schema.parse(json);
    return identity;
  } catch (cause) {
    throw new ClusterStartError(
      "data",
      `${path}, the identity of this broker, cannot be read: ${reasonOf(cause)}`,
      { cause },
    );
  }
}

function assertFits(
  { nodeId, clusterId, stage, peers }: ClusterIdentity,
  wanted: Pick<BrokerConfig, "cluster" | "dataDir" | "nodeId">,
): void {
  const { cluster, dataDir } = wanted;
  if (wanted.nodeId !== nodeId) {
    throw new ClusterStartError(
      "configuration",
      `nodeId: the data directory ${dataDir} belongs to ${nodeId}, not to ${wanted.nodeId}: ` +
        `start it as ${nodeId}, or give ${wanted.nodeId} another data directory`,
    );
  }
  const hasPeers = cluster.join !== undefined || Object.keys(peers).length > 0;
  const isOther =
    (stage === "forming" && cluster.join !== undefined && !cluster.bootstrap) ||
    (stage === "joining" && !hasPeers && cluster.bootstrap);
  if (isOther) {
    throw new ClusterStartError(
      "configuration",
      `cluster: ${nodeId} was started with --${stage === "forming" ? "bootstrap" : "join"} before, and not with the other: ` +
        "start it so again, or give it an empty data directory",
    );
  }
  if (stage === "joining" && !hasPeers) {
    throw new ClusterStartError(
      "configuration",
      `cluster.join: ${nodeId} has not joined its cluster yet: name the brokers that it should join`,
    );
  }
  const log = raftDirectory(dataDir, clusterId);
  if (stage === "member" && !existsSync(log)) {
    throw new ClusterStartError("data", `the cluster's log is missing in ${log}: ${adviceFor(nodeId)}`);
  }
}

function adviceFor(nodeId: string): string {
  return `bring it back, or remove ${nodeId} from the cluster (monctl cluster remove ${nodeId}) and let it join with an empty data directory`;
}

function reasonOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}
