/** Why a command changed nothing. */
export type RefusalCode =
  /** There is no cluster yet, or there is one already. */
  | "CLUSTER_NOT_FORMED"
  | "CLUSTER_ALREADY_FORMED"
  /** The command was meant for another cluster. */
  | "CLUSTER_MISMATCH"
  /** The member is unknown. */
  | "CLUSTER_UNKNOWN_MEMBER"
  /** The cluster has a member with this id and another disk: it must be removed first. */
  | "CLUSTER_OTHER_INCARNATION"
  /** The broker was removed, and is kept out until it is readmitted. */
  | "CLUSTER_REMOVED"
  /** The command will succeed later, with no action needed. */
  | "CLUSTER_NOT_YET"
  /** The member's version is too far from that of others. */
  | "CLUSTER_VERSION_MISMATCH"
  /** The member is not in a state from which this can be done. */
  | "CLUSTER_WRONG_STATE"
  /** A token that is unknown, was used, revoked or has expired. */
  | "CLUSTER_TOKEN_INVALID"
  /** The epoch is not that of the pending ring. */
  | "CLUSTER_WRONG_EPOCH"
  /** A limit was reached. The message names it. */
  | "CLUSTER_FULL"
  /** The cluster would be without a broker. */
  | "CLUSTER_LAST_MEMBER"
  /** The command has an invalid value. */
  | "CLUSTER_MALFORMED";

/** A refusal: thrown while a command is applied, and returned to the proposer. */
export class ClusterRefusal extends Error {
  override readonly name = "ClusterRefusal";
  readonly code: RefusalCode;

  constructor(code: RefusalCode, message: string) {
    super(message);
    this.code = code;
  }
}
