import type { SeriesTarget } from "@mon/store/internal";
import { type HostShare, instanceOf } from "@mon/store/internal";

/** Collects the values of `instance` that the selected series of each host have. */
export class HostInstances {
  readonly byHost: Map<string, string[]> = new Map();
  /** The hosts that have a value in common with another. PromQL merges their series, so they must be in one share. */
  readonly linked: Set<string> = new Set();
  /** The first host of each value, and the further pairs of a host and a value. */
  readonly #firstHosts = new Map<string, string>();
  readonly #laterPairs = new Set<string>();

  addTarget(hostId: string, target: Pick<SeriesTarget, "labels">): void {
    this.add(hostId, instanceOf(hostId, target));
  }

  add(hostId: string, instance: string): void {
    const first = this.#firstHosts.get(instance);
    if (first === hostId) return;
    if (first === undefined) this.#firstHosts.set(instance, hostId);
    else {
      const pair = `${hostId} ${instance}`;
      if (this.#laterPairs.has(pair)) return;
      this.#laterPairs.add(pair);
      this.linked.add(first).add(hostId);
    }
    const known = this.byHost.get(hostId);
    if (known === undefined) this.byHost.set(hostId, [instance]);
    else known.push(instance);
  }

  shareOf(nodeId: string, hostIds: readonly string[]): HostShare {
    const instances = new Set(hostIds.flatMap((hostId) => this.byHost.get(hostId)!));
    return { nodeId, hostIds: hostIds.toSorted(), instances: [...instances] };
  }
}
