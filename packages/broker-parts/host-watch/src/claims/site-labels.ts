import type { LabelPairs, OpenPart, OwnLabels, RecordLabels } from "@mon/shared-state";

type Labels = Iterable<readonly [string, string]>;

/** The dependencies of {@link SiteLabels}. */
export interface SiteLabelsDeps {
  readonly part: Pick<OpenPart<OwnLabels, RecordLabels>, "state" | "isCurrent" | "propose">;
  /** Returns this broker's external labels, one set for each place that configures some. The first that is not empty is recorded. */
  readonly brokerSets: () => readonly Labels[];
  /** Whether a label distinguishes the replicas of an HA pair. */
  readonly isReplicaLabel: (name: string) => boolean;
}

const proposalTimeoutMs = 2_000;

/** Decides which external labels an agent adds to its series: none if they are the cluster's own, and otherwise all. */
export class SiteLabels {
  readonly #deps: SiteLabelsDeps;
  /** The last set of this broker that was the cluster's. It is not recorded again, so brokers that differ do not take turns. */
  #recordedKey: string | undefined;

  constructor(deps: SiteLabelsDeps) {
    this.#deps = deps;
  }

  /** @returns undefined if that cannot be decided now, because it needs a majority */
  async addedLabels(presented: Labels): Promise<LabelPairs | undefined> {
    const { part, brokerSets } = this.#deps;
    const labels = this.#normalized(presented);
    const key = JSON.stringify(labels);
    const ofBroker = brokerSets()
      .map((set) => this.#normalized(set))
      .filter((set) => set.length > 0);
    const isBrokers = ofBroker.some((set) => JSON.stringify(set) === key);
    const isOwn = (): boolean => JSON.stringify(part.state.labels) === key;
    if (!part.isCurrent) return undefined;
    try {
      const options = { signal: AbortSignal.timeout(proposalTimeoutMs) };
      // If the labels of the brokers and the agents have changed together, the series continue.
      if (isBrokers && !isOwn() && this.#recordedKey !== key)
        await part.propose({ labels, replaces: true }, options);
      else if (part.state.labels === undefined)
        await part.propose({ labels: ofBroker[0] ?? labels }, options);
    } catch {
      // The agent keeps its labels, and asks again.
      return undefined;
    }
    if (!isOwn()) return labels;
    if (isBrokers) this.#recordedKey = key;
    return [];
  }

  #normalized(labels: Labels): LabelPairs {
    return [...new Map(labels)]
      .filter(([name, value]) => name !== "" && value !== "" && !this.#deps.isReplicaLabel(name))
      .sort(([a], [b]) => (a < b ? -1 : 1));
  }
}
