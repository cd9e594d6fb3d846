import type { TokenState } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import {
  backupOf,
  type CollectionBackup,
  LocalLog,
  type LocalPart,
  type OpenPart,
  type TokenCommand,
  tokensPart,
} from "@mon/shared-state/internal";
import type { ClusterMember } from "../cluster-member.ts";
import { memberOf } from "../members/cluster-service.ts";

export type TokenStore = Pick<OpenPart<TokenState, TokenCommand>, "state" | "catchUp" | "propose">;

/** The tokens of a broker that is in no cluster, in `tokens.json` in its data directory. */
export class StandaloneTokens {
  readonly #part: LocalPart<TokenState, TokenCommand>;

  private constructor(log: LocalLog) {
    this.#part = log.open(tokensPart);
  }

  /** @throws {Error} with a `path` when the file exists and cannot be read */
  static open(config: Pick<BrokerConfig, "dataDir" | "store">): StandaloneTokens {
    return new StandaloneTokens(LocalLog.of(config));
  }

  get state(): TokenState {
    return this.#part.state;
  }

  /** Applies a change once it is on disk. @throws {ClusterRefusal} as a cluster does; the error of the file system */
  apply(command: TokenCommand): void {
    this.#part.replace(tokensPart.apply(this.state, command));
  }
}

/** Saves the tokens of a standalone broker or of a cluster, as hashes, in the backups of a store. */
export class TokenBackup {
  readonly name = "tokens";
  readonly #backup: CollectionBackup;

  constructor(deps: {
    readonly cluster: ClusterMember | undefined;
    readonly standalone: StandaloneTokens;
    readonly now: () => number;
  }) {
    this.#backup = backupOf(
      tokensPart.collections[0]!,
      tokenStoreOf(deps.cluster, deps.standalone),
      deps.now,
    );
    // Callers of 0.4.0 may pass these on as functions, and subclasses of 0.3.0 override them as methods.
    this.save = this.save.bind(this);
    this.restore = this.restore.bind(this);
  }

  save(): string | undefined {
    return this.#backup.save();
  }

  restore(saved: string, options: Parameters<CollectionBackup["restore"]>[1]): Promise<number> {
    return this.#backup.restore(saved, options);
  }
}

/** Returns the tokens of the cluster, or else those of a standalone broker. @throws {ConnectError} FAILED_PRECONDITION without either */
export function tokenStoreOf(
  cluster: ClusterMember | undefined,
  standalone: StandaloneTokens | undefined,
): TokenStore {
  if (cluster !== undefined || standalone === undefined)
    return memberOf(cluster).consensus.sharedLog.open(tokensPart);
  return {
    get state() {
      return standalone.state;
    },
    catchUp: async () => {},
    propose: async (command) => standalone.apply(command),
  };
}
