import type { ConnectRouter, ServiceImpl } from "@connectrpc/connect";
import type { DescribeMetrics, MetricMetadata } from "@mon/intake";
import type { MetadataService } from "@mon/proto";
import type { MemberGate } from "@mon/rpc";
import { JsonFile, type Logger, Recurring } from "@mon/runtime";
import { Kind } from "@mon/store";
import { loadMetadata, metadataJson } from "./metadata-file.ts";
import { type MetadataCluster, MetadataPeers } from "./metadata-peers.ts";
import { MetadataTable, type SentMetadata } from "./metadata-table.ts";

/** Dependencies of {@link MetricDescriptions}. */
export interface MetricDescriptionsDeps {
  readonly brokerId: string;
  /** Undefined for a standalone broker. */
  readonly cluster: MetadataCluster | undefined;
  /** Undefined for a broker that keeps no files. */
  readonly file: string | undefined;
  /** The name under which the samples of a metric are stored. */
  readonly storedName: (sent: string, kind: Kind) => string;
  /** How long a description is kept after it was last sent. */
  readonly retentionMs: () => number;
  /** Whole milliseconds since the Unix epoch. */
  readonly now: () => number;
  readonly logger: Logger;
}

/** How often descriptions are copied from other members, expired and saved. */
const upkeepMs = 5_000;

/** The type, help text and unit of metrics. Every broker keeps all of them, in memory and in a file. */
export class MetricDescriptions {
  readonly #deps: MetricDescriptionsDeps;
  readonly #file: JsonFile;
  readonly #table = new MetadataTable();
  readonly #peers: MetadataPeers | undefined;
  readonly #upkeep = new Recurring((signal) => this.#keepUp(signal), upkeepMs);
  #savedVersion = 0;

  constructor(deps: MetricDescriptionsDeps) {
    this.#deps = deps;
    this.#file = new JsonFile({ path: deps.file, content: "the metadata of metrics", logger: deps.logger });
    this.#peers = deps.cluster && new MetadataPeers(deps.brokerId, deps.cluster, this.#table);
  }

  /** Receives descriptions from protocols other than mon's own. */
  readonly describe: DescribeMetrics = (metadata) => this.#add(metadata, () => Kind.unspecified);

  /** `mon.v1.MetadataService`. */
  get service(): ServiceImpl<typeof MetadataService> {
    return {
      describeMetrics: ({ metrics }) => {
        this.#add(metrics, (type) => (type === "counter" ? Kind.counter : Kind.gauge));
        return {};
      },
    };
  }

  /** The descriptions of each metric, the most recently seen first, including what other members have just received. */
  async read(signal: AbortSignal): Promise<ReadonlyMap<string, readonly MetricMetadata[]>> {
    await this.#peers?.pull(signal);
    return this.#table.byName;
  }

  /** Like {@link read}, without asking the other members. What they have received arrives within seconds. */
  get known(): ReadonlyMap<string, readonly MetricMetadata[]> {
    return this.#table.byName;
  }

  /** Removes the descriptions of metrics from all members, until a sender sends them again. */
  forget(names: Iterable<string>): void {
    for (const name of names) this.#table.delete(name, this.#deps.now());
  }

  /** Adds the service for other members to the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    this.#peers?.routes(router, gate);
  }

  /** Reads the file and starts the periodic upkeep. A damaged file does not prevent the broker from starting. */
  async start(): Promise<void> {
    await this.#file.load((json) => loadMetadata(json, this.#table, this.#deps.now()));
    this.#upkeep.wake();
  }

  /** Ends the upkeep and saves the last changes. */
  async stop(): Promise<void> {
    await this.#upkeep.stop();
    await this.#save();
  }

  /**
   * @param kindOf - maps a metric type to the kind that the protocol gives its samples. The translated name depends on that
   *   kind
   */
  #add(metadata: readonly SentMetadata[], kindOf: (type: string) => Kind): void {
    const nowMs = this.#deps.now();
    for (const { name, type, help, unit } of metadata)
      this.#table.add({ name: this.#deps.storedName(name, kindOf(type)), type, help, unit }, nowMs);
  }

  async #keepUp(signal: AbortSignal): Promise<void> {
    await this.#peers?.pull(signal);
    this.#table.expire(this.#deps.now() - this.#deps.retentionMs());
    await this.#save();
  }

  async #save(): Promise<void> {
    const { version } = this.#table;
    if (version === this.#savedVersion) return;
    if (await this.#file.save(metadataJson(this.#table.since(0)))) this.#savedVersion = version;
  }
}
