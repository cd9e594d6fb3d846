import { Code, ConnectError } from "@connectrpc/connect";
import { ClusterRefusal, type RefusalCode } from "@mon/cluster";
import { RaftError, type RaftErrorCode } from "@mon/raft/storage";

/** Codes of what asking again, here or elsewhere, does not change. All else passes: an election, a majority that is away, a disk. */
const lastingCodes: Partial<Record<RaftErrorCode, Code>> = {
  RAFT_TRANSFER_REFUSED: Code.Aborted,
  RAFT_CHANGE_REFUSED: Code.Aborted,
  RAFT_PROPOSAL_TOO_LARGE: Code.InvalidArgument,
  RAFT_NOT_MEMBER: Code.FailedPrecondition,
};

/** Codes of refusals that are not about the state that something is in. */
const refusalCodes: Partial<Record<RefusalCode, Code>> = {
  CLUSTER_UNKNOWN_MEMBER: Code.NotFound,
  CLUSTER_TOKEN_INVALID: Code.NotFound,
  CLUSTER_MALFORMED: Code.InvalidArgument,
};

/** Asks the cluster something. @throws {ConnectError} for its refusals; UNAVAILABLE while it does not answer */
export async function answered<Answer>(ask: () => Promise<Answer>): Promise<Answer> {
  try {
    return await ask();
  } catch (error) {
    if (error instanceof ClusterRefusal) {
      throw new ConnectError(error.message, refusalCodes[error.code] ?? Code.Aborted);
    }
    if (error instanceof RaftError) {
      throw new ConnectError(`${error.code}: ${error.message}`, lastingCodes[error.code] ?? Code.Unavailable);
    }
    if (error instanceof RangeError) throw new ConnectError(error.message, Code.InvalidArgument);
    throw error;
  }
}
