/** Why a broker cannot be a member of its cluster. The message says what to do. */
export class ClusterStartError extends Error {
  override readonly name = "ClusterStartError";
  /** `data`: what is in the data directory; `configuration`: its settings. */
  readonly fault: "data" | "configuration";

  constructor(fault: "data" | "configuration", message: string, options: ErrorOptions = {}) {
    super(message, options);
    this.fault = fault;
  }

  /** An error of another copy of this package is known by its name: npm installs two where versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === ClusterStartError
      ? error instanceof Error && error.name === "ClusterStartError"
      : super[Symbol.hasInstance](error);
  }
}

/** The error that ends a broker which its cluster refuses. @param code - of the refusal */
export function refusedStart(nodeId: string, code: string, reason: string): ClusterStartError {
  const message = `the cluster refuses ${nodeId}: ${reason}`;
  if (code === "CLUSTER_OTHER_INCARNATION") return new ClusterStartError("data", message);
  if (code !== "CLUSTER_MISMATCH") return new ClusterStartError("configuration", message);
  const advice = "check --join, or join that cluster with an empty data directory";
  return new ClusterStartError("configuration", `${message}: ${advice}`);
}
