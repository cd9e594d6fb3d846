import { Code, ConnectError } from "@connectrpc/connect";
import { answered } from "../agreement/answered.ts";
import type { ClusterNode } from "../cluster-node.ts";
import { decodeTokens, encodeTokens, type StandaloneTokens } from "./standalone-tokens.ts";
import { tokenStoreOf } from "./token-store.ts";

interface TokenBackupDeps {
  readonly cluster: ClusterNode | undefined;
  readonly standalone: StandaloneTokens;
  readonly now: () => number;
}

/** Saves the tokens of a standalone broker or of a cluster, as hashes, in the backups of a store. */
export class TokenBackup {
  readonly name = "tokens";
  readonly #deps: TokenBackupDeps;

  constructor(deps: TokenBackupDeps) {
    this.#deps = deps;
  }

  save(): string | undefined {
    const { cluster, standalone } = this.#deps;
    const { state } = cluster ?? standalone;
    return state.tokens.size > 0 ? encodeTokens(state) : undefined;
  }

  /**
   * Adds the saved tokens that the broker lacks, but only on request: they turn authentication on, and some may have been revoked
   * since.
   *
   * @returns the number of tokens that were added, or would be in a dry run
   */
  async restore(
    saved: string,
    options: { readonly dryRun: boolean; readonly withTokens?: boolean },
  ): Promise<number> {
    if (!options.withTokens) return 0;
    const { cluster, standalone, now } = this.#deps;
    const store = tokenStoreOf(cluster, standalone);
    return await answered(async () => {
      const own = await store.read();
      const missing = [...decodeTokens(saved).tokens].filter(
        ([id, { expiresAtMs = Number.POSITIVE_INFINITY }]) => !own.tokens.has(id) && expiresAtMs > now(),
      );
      // An admin's token goes first, so that an interrupted restore cannot lock everybody out.
      missing.sort(([, a], [, b]) => Number(b.role === "admin") - Number(a.role === "admin"));
      if (!own.isGuarded && missing.length > 0 && missing[0]![1].role !== "admin") {
        const reason = "the backup has no valid admin token: create one, and restore its tokens again";
        throw new ConnectError(reason, Code.FailedPrecondition);
      }
      if (!options.dryRun)
        for (const [id, { createdAtMs, ...token }] of missing)
          await store.propose({ kind: "addToken", id, ...token, atMs: createdAtMs });
      return missing.length;
    });
  }
}
