/** Label values by name. An empty value is equivalent to a missing label. */
export type Labels = Readonly<Record<string, string>>;

/** Targets that change together, such as the ports of one pod. */
export interface TargetGroup {
  /** Identifies the group within its source. */
  readonly id: string;
  /** The labels of all its targets. A target's own label takes precedence. */
  readonly labels: Labels;
  /** Each target has the label `__address__`. */
  readonly targets: readonly Labels[];
}

/** Receives what a {@link TargetSource} finds. */
export interface TargetSink {
  /**
   * Replaces all groups of the source. The source must not modify them afterwards.
   *
   * @param error - why some of the groups may be out of date or missing
   */
  update(groups: readonly TargetGroup[], error?: string): void;
  /** Reports a failure. The last groups stay in use, and the next `update` ends the failure. */
  fail(error: string): void;
}

/** Finds targets, for example in DNS or Kubernetes. */
export interface TargetSource {
  /**
   * Reports to the sink until the signal is aborted, and settles when it has released its resources. If it rejects before
   * then, it is run again after a delay. A source whose targets never change may resolve early.
   */
  run(sink: TargetSink, signal: AbortSignal): Promise<void>;
}
