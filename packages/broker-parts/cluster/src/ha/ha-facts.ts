/** The settings for HA pairs, and the pairs of which any broker stores both replicas. */
export interface HaFacts {
  readonly replicaLabel: string | undefined;
  readonly groupLabels: readonly string[];
  /** The labels that distinguish the replicas of such pairs, each with two of its values. */
  readonly unconfigured: ReadonlyMap<string, readonly string[]>;
  /** Whether a recent write had no election, because of the limits on groups. */
  readonly hasUntracked: boolean;
  /** Some targets whose discarded samples were no duplicates, and whether each has its own election by now. */
  readonly losses?: readonly { readonly target: string; readonly isElected: boolean }[];
}
