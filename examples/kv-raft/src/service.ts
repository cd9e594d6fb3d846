import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { Code, ConnectError, type Interceptor, type ServiceImpl } from "@connectrpc/connect";
import { RaftError, type RaftErrorCode, type RaftNode } from "@mon/raft";
import { CommandSchema, type KeyValueService } from "./gen/kv/v1/kv_pb.ts";
import type { State } from "./state.ts";

/** Implements the client API. Every call is safe to retry, although a retried put may overwrite a newer one. */
export function createService(
  node: RaftNode<undefined>,
  state: State,
  urlOf: (id: string) => string | undefined,
): ServiceImpl<typeof KeyValueService> {
  const propose = (command: MessageInitShape<typeof CommandSchema>) =>
    node.propose(toBinary(CommandSchema, create(CommandSchema, command)));
  const isMember = (id: string) => node.read(() => node.status().committedConf.voters.includes(id));

  return {
    async put(request) {
      await propose({ change: { case: "put", value: request } });
      return {};
    },
    async get({ key }) {
      const value = await node.read(() => state.values.get(key));
      return value === undefined ? {} : { value };
    },
    async listMembers() {
      const { committedConf, leaderId } = await node.read(() => node.status());
      return { ids: [...committedConf.voters], leaderUrl: (leaderId && urlOf(leaderId)) ?? "" };
    },
    async addMember(request) {
      const { id, url } = request;
      if (id === "" || !url.startsWith("http://") || !URL.canParse(url))
        throw new ConnectError(
          `expected an id and an http:// URL, got "${id}" and "${url}"`,
          Code.InvalidArgument,
        );
      // Replicate the URL first, so that the leader can reach the new member.
      await propose({ change: { case: "setUrl", value: request } });
      if (!(await isMember(id))) await node.addVoter(id);
      return {};
    },
    async removeMember({ id }) {
      if (await isMember(id)) await node.remove(id);
      return {};
    },
  };
}

/** Status codes for Raft errors. After any error that is not listed, the call had no effect and the client should retry it. */
const codes: Partial<Record<RaftErrorCode, Code>> = {
  RAFT_OUTCOME_UNKNOWN: Code.Unknown,
  RAFT_CHANGE_REFUSED: Code.FailedPrecondition,
  RAFT_PROPOSAL_TOO_LARGE: Code.InvalidArgument,
};

/** Turns Raft's errors into status codes. */
export const raftErrors: Interceptor = (next) => async (request) => {
  try {
    return await next(request);
  } catch (error) {
    if (!(error instanceof RaftError)) throw error;
    throw new ConnectError(error.message, codes[error.code] ?? Code.Unavailable);
  }
};
