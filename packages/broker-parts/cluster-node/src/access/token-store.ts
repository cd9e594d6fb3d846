import type { TokenState } from "@mon/cluster";
import type { ClusterNode } from "../cluster-node.ts";
import { memberOf } from "../members/cluster-service.ts";
import type { StandaloneTokens, TokenCommand } from "./standalone-tokens.ts";

/** Where a broker's tokens are kept. */
export interface TokenStore {
  read(): Promise<TokenState>;
  propose(command: TokenCommand): Promise<unknown>;
}

/** Returns the cluster, or the token store of a standalone broker. @throws {ConnectError} FAILED_PRECONDITION if there is neither */
export function tokenStoreOf(
  cluster: ClusterNode | undefined,
  standalone: StandaloneTokens | undefined,
): TokenStore {
  if (cluster !== undefined || standalone === undefined) return memberOf(cluster);
  return { read: async () => standalone.state, propose: async (command) => standalone.apply(command) };
}
