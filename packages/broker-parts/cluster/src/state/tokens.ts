import { assertGrant } from "../access/token.ts";
import { type ClusterState, type JoinToken, tokensMax } from "./cluster-state.ts";
import type { CommandOf } from "./command.ts";
import { ClusterRefusal } from "./refusal.ts";

/** The part of the state that has the tokens. A standalone broker has only this part. */
export type TokenState = Pick<ClusterState, "tokens" | "joinTokens" | "isGuarded">;

/** Adds a token with which one broker gets a certificate, and drops expired ones. */
export function addJoinToken(state: ClusterState, command: CommandOf<"addJoinToken">): ClusterState {
  const { id, secretHash, expiresAtMs, nodeId, atMs } = command;
  const joinTokens = new Map<string, JoinToken>();
  for (const [known, token] of state.joinTokens) if (token.expiresAtMs > atMs) joinTokens.set(known, token);
  assertRoom(joinTokens.size);
  return { ...state, joinTokens: joinTokens.set(id, { secretHash, expiresAtMs, nodeId }) };
}

/** Uses a join token, which works once. */
export function useJoinToken(state: ClusterState, command: CommandOf<"useJoinToken">): ClusterState {
  const { id, nodeId, atMs } = command;
  const token = state.joinTokens.get(id);
  if (token === undefined || token.expiresAtMs <= atMs || token.nodeId !== nodeId) {
    const reason = `the join token for ${nodeId} is unknown, was used or has expired`;
    throw new ClusterRefusal("CLUSTER_TOKEN_INVALID", reason);
  }
  const joinTokens = new Map(state.joinTokens);
  joinTokens.delete(id);
  return { ...state, joinTokens };
}

/** Adds a token for callers. */
export function addToken<State extends TokenState>(state: State, command: CommandOf<"addToken">): State {
  const { id, secretHash, role, isOperator, userHeader, hostPattern, expiresAtMs, note, atMs } = command;
  try {
    assertGrant({ role, hostPattern });
  } catch (error) {
    throw new ClusterRefusal("CLUSTER_MALFORMED", (error as RangeError).message);
  }
  assertRoom(state.tokens.size);
  const ends = expiresAtMs === undefined ? {} : { expiresAtMs };
  const token = {
    secretHash,
    role,
    hostPattern,
    createdAtMs: atMs,
    note,
    ...ends,
    ...(isOperator && { isOperator }),
    ...(userHeader !== undefined && { userHeader }),
  };
  return { ...state, isGuarded: true, tokens: new Map(state.tokens).set(id, token) };
}

/** Removes a token, also one of a broker that has not joined yet. */
export function revokeToken<State extends TokenState>(state: State, { id }: CommandOf<"revokeToken">): State {
  const tokens = new Map(state.tokens);
  const joinTokens = new Map(state.joinTokens);
  const isKnown = [tokens.delete(id), joinTokens.delete(id)].includes(true);
  if (!isKnown) throw new ClusterRefusal("CLUSTER_TOKEN_INVALID", `there is no token with the id ${id}`);
  return { ...state, tokens, joinTokens };
}

function assertRoom(tokens: number): void {
  if (tokens < tokensMax) return;
  throw new ClusterRefusal(
    "CLUSTER_FULL",
    `the cluster has ${tokensMax} tokens, which is the limit: revoke some first`,
  );
}
