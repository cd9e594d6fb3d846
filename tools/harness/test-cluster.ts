import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { StoreScope } from "@mon/cluster";
import { ClusterMember, IdentityFile, readPeerTls } from "@mon/cluster-node";
import type { ClusterMemberDeps } from "@mon/cluster-node/member";
import { type BrokerConfig, brokerSchema, loadConfig } from "@mon/config";
import type { AuditEntry } from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { TestAuthority } from "./certificate.ts";
import { TempDirectory } from "./temp-directory.ts";

type MemberParts = Parameters<ClusterMember["start"]>[0];

/** How a member of a {@link TestCluster} is made. */
export interface TestMemberOptions {
  readonly args?: readonly string[];
  /** The default is any free port. */
  readonly peerPort?: number | undefined;
  /** The CA that signs the member's certificate. Without it, the member does not use TLS. */
  readonly authority?: TestAuthority;
  /** The node id in the certificate. The default is the member's own. */
  readonly certifiedAs?: string;
  /** The scope of the member's store. The default is the cluster's. */
  readonly scope?: StoreScope;
  /** The software version. The default is that of the first release. */
  readonly version?: string;
  /** The replicated state machines other than the cluster's own. The default is all of them. */
  readonly parts?: ClusterMemberDeps["parts"];
  /** Creates the handler for reports that other members forward. Without it, the member responds as if it were full. */
  readonly take?: (node: ClusterMember) => MemberParts["take"];
  /** Creates the handler that stores copies for other members. It is absent for a member without its own store. */
  readonly replicas?: (node: ClusterMember) => MemberParts["replicas"];
}

const silent: Logger = { debug() {}, info() {}, warn() {}, error() {}, fatal() {} };

/** Members of a cluster in this process: real sockets, real disks, no stores. */
export class TestCluster implements AsyncDisposable {
  readonly nodes: Map<string, ClusterMember> = new Map<string, ClusterMember>();
  /** Fatal errors of members that had started. */
  readonly failures: Error[] = [];
  /** Callers that were refused at the peer ports. */
  readonly refused: AuditEntry[] = [];
  readonly #temp: TempDirectory;
  readonly #scope: StoreScope;
  #peerPort = 0;

  private constructor(temp: TempDirectory, scope: StoreScope) {
    this.#temp = temp;
    this.#scope = scope;
  }

  static async create(scope: StoreScope): Promise<TestCluster> {
    return new TestCluster(await TempDirectory.create(), scope);
  }

  /** Starts a member, and resolves once it has joined. The first member bootstraps the cluster. */
  async start(nodeId: string, options: TestMemberOptions = {}): Promise<ClusterMember> {
    const isFirst = this.nodes.size === 0;
    const config = await this.#config(nodeId, isFirst, options);
    const tls = readPeerTls(config);
    const identity = IdentityFile.open(config)!;
    const fatal = (error: Error): void => void this.failures.push(error);
    const node = new ClusterMember({
      config,
      identity,
      scope: options.scope ?? this.#scope,
      version: options.version ?? "0.1.0",
      ...(options.parts !== undefined && { parts: options.parts }),
      tls,
      configuredRing: { shardBucketMs: config.cluster.shardBucketMs },
      logger: silent,
      audit: { refused: (entry) => void this.refused.push(entry) },
      storeClockProblem: () => undefined,
      fatal,
    });
    this.nodes.set(nodeId, node);
    const port = await node
      .start({
        agentPort: 7_400,
        take: options.take?.(node) ?? (() => undefined),
        replicas: options.replicas?.(node),
      })
      .catch(async (error: unknown) => {
        this.nodes.delete(nodeId);
        await node.stop();
        throw error;
      });
    if (isFirst) this.#peerPort = port;
    return node;
  }

  dataDirOf(nodeId: string): string {
    return join(this.#temp.path, nodeId);
  }

  /** The peer address of the first member. */
  get seed(): string {
    return `127.0.0.1:${this.#peerPort}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.nodes.values()].map((node) => node.stop()));
    await this.#temp[Symbol.asyncDispose]();
  }

  async #config(nodeId: string, isFirst: boolean, options: TestMemberOptions): Promise<BrokerConfig> {
    const dataDir = this.dataDirOf(nodeId);
    const files = await this.#tlsFiles(nodeId, options);
    const set = [
      ...[`nodeId=${nodeId}`, `dataDir=${dataDir}`, `cluster.listenPort=${options.peerPort ?? 0}`],
      isFirst ? "cluster.bootstrap=true" : `cluster.join=${this.seed}`,
      ...files,
      ...(options.args ?? []),
    ];
    return loadConfig(brokerSchema, { set, defaults: { nodeId } }).config;
  }

  async #tlsFiles(
    nodeId: string,
    { authority, certifiedAs = nodeId }: TestMemberOptions,
  ): Promise<readonly string[]> {
    if (authority === undefined) return [];
    const { certificate, key } = authority.issue(`spiffe://mon/broker/${certifiedAs}`);
    const contents = { certFile: certificate, keyFile: key, caFile: authority.certificate };
    return await Promise.all(
      Object.entries(contents).map(async ([name, pem]) => {
        const path = join(this.#temp.path, `${nodeId}-${name}.pem`);
        await writeFile(path, pem);
        return `cluster.tls.${name}=${path}`;
      }),
    );
  }
}
