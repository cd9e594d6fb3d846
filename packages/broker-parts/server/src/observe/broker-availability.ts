import type { ClusterState } from "@mon/cluster";
import type { Logger } from "@mon/runtime";
import type { Registry } from "prom-client";
import { Availability, type AvailabilityDeps } from "./availability.ts";

/** Dependencies of {@link BrokerAvailability}. */
export interface BrokerAvailabilityDeps extends Pick<AvailabilityDeps, "now" | "monotonicNow"> {
  /** The path of a file with this name; undefined for a broker without a data directory. */
  readonly fileOf: (name: string) => string | undefined;
  /** Whether this broker accepts reports. */
  readonly isReady: () => boolean;
  /** Whether a shard of the shared store refuses writes. That is downtime, although all brokers are ready. */
  readonly hasUnavailableShard?: () => boolean;
  /** Whether too few members are left to store the copies of any report. */
  readonly lacksQuorum?: () => boolean;
  /** Undefined for a single broker. */
  readonly cluster:
    | {
        readonly nodeId: string;
        readonly state: Pick<ClusterState, "members">;
        takesReports(nodeId: string): boolean;
      }
    | undefined;
  readonly logger: Pick<Logger, "warn">;
}

/** The availability of a broker, and of its cluster as the broker sees it. */
export class BrokerAvailability {
  readonly own: Availability;
  /** Undefined for a single broker. */
  readonly cluster: Availability | undefined;

  constructor({
    fileOf,
    isReady,
    hasUnavailableShard = () => false,
    lacksQuorum = () => false,
    cluster,
    ...deps
  }: BrokerAvailabilityDeps) {
    const file = fileOf("availability.bin");
    this.own = new Availability({ ...deps, file, isAvailable: () => isReady() && !hasUnavailableShard() });
    this.cluster =
      cluster &&
      new Availability({
        ...deps,
        file: fileOf("cluster-availability.bin"),
        isAvailable: () =>
          !hasUnavailableShard() &&
          !lacksQuorum() &&
          (isReady() ||
            [...cluster.state.members.keys()].some(
              (id) => id !== cluster.nodeId && cluster.takesReports(id),
            )),
      });
  }

  async start(): Promise<void> {
    await this.own.start();
    await this.cluster?.start();
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    await this.own.stop();
    await this.cluster?.stop();
  }

  addTo(registry: Registry): void {
    this.own.addTo(
      registry,
      "mon_availability_ratio",
      "The share of time in which this broker accepted reports. Downtime counts as unavailable.",
    );
    this.cluster?.addTo(
      registry,
      "mon_cluster_availability_ratio",
      "The share of time in which any broker of the cluster accepted reports. Time in which none ran counts as unavailable.",
    );
  }
}
