/** Why a broker cannot be a member of its cluster. The message says what to do. */
export class ClusterStartError extends Error {
  override readonly name = "ClusterStartError";
  /** Whether the problem is in the data directory or in the configuration. */
  readonly fault: "data" | "configuration";

  constructor(fault: "data" | "configuration", message: string, options: ErrorOptions = {}) {
    super(message, options);
    this.fault = fault;
  }
}

/** Returns the fatal error for a broker that its cluster refuses. @param code - the code of the refusal */
export function refusedStart(nodeId: string, code: string, reason: string): ClusterStartError {
  const message = `the cluster refuses ${nodeId}: ${reason}`;
  if (code === "CLUSTER_OTHER_INCARNATION") return new ClusterStartError("data", message);
  if (code !== "CLUSTER_MISMATCH") return new ClusterStartError("configuration", message);
  const advice = "check --join, or join that cluster with an empty data directory";
  return new ClusterStartError("configuration", `${message}: ${advice}`);
}
