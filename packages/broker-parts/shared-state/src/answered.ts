import { Code, ConnectError } from "@connectrpc/connect";
import { InvalidInputError } from "@mon/base/internal";
import { ClusterRefusal, type RefusalCode } from "@mon/cluster";
import { RaftError, type RaftErrorCode } from "@mon/raft";

/** The gRPC codes of permanent Raft errors. All others, such as an election, a lost majority or a disk failure, are retryable. */
const permanentCodes: Partial<Record<RaftErrorCode, Code>> = {
  RAFT_TRANSFER_REFUSED: Code.Aborted,
  RAFT_CHANGE_REFUSED: Code.Aborted,
  RAFT_PROPOSAL_TOO_LARGE: Code.InvalidArgument,
  RAFT_NOT_MEMBER: Code.FailedPrecondition,
};

/** The gRPC codes of refusals. Those not listed conflict with the current state, and become ABORTED. */
const refusalCodes: Partial<Record<RefusalCode, Code>> = {
  CLUSTER_UNKNOWN_MEMBER: Code.NotFound,
  CLUSTER_TOKEN_INVALID: Code.NotFound,
  CLUSTER_MALFORMED: Code.InvalidArgument,
};

/** Runs a cluster call, and converts its errors for the caller. @throws {ConnectError} UNAVAILABLE if the call may be retried */
export async function answered<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
  try {
    return await ask();
  } catch (error) {
    if (error instanceof ClusterRefusal) {
      throw new ConnectError(error.message, refusalCodes[error.code] ?? Code.Aborted);
    }
    if (error instanceof RaftError) {
      throw new ConnectError(
        `${error.code}: ${error.message}`,
        permanentCodes[error.code] ?? Code.Unavailable,
      );
    }
    if (error instanceof InvalidInputError) throw new ConnectError(error.message, Code.InvalidArgument);
    throw error;
  }
}
