import { randomUUID } from "node:crypto";
import { ClusterRefusal } from "@mon/cluster";
import {
  type ConfigVersion,
  fileAuthor,
  newestOf,
  type Settings,
  type VersionsCommand,
} from "@mon/config/versions";
import type { Logger } from "@mon/runtime";
import { additionsOf, type ConfigCommand, type ConfigState, configPart } from "@mon/shared-state";
import type { ConfigCluster } from "./config-cluster.ts";
import { type Configure, type LocalConfig, problemLines } from "./local-config.ts";
import { ringCommandOf } from "./ring-keys.ts";
import type { VersionLog } from "./version-log.ts";

/** The defaults that earlier releases had. The change of a default is not an edit, and must not undo `monctl config set`. */
const formerDefaults: Settings = {
  "limits.labelsMax": "32",
  "limits.labelValueBytesMax": "2KiB",
  "limits.httpBodyBytesMax": "256KiB",
  "store.redis.copies": "1",
  "store.redis.hostRetentionMs": "30d",
  "store.retentionMs": "7d",
  "store.retentionRules": "[]",
};

export interface VersionReconcilerDeps {
  readonly nodeId: string;
  readonly local: LocalConfig;
  readonly log: VersionLog;
  /** Undefined for a standalone broker. */
  readonly cluster: ConfigCluster | undefined;
  readonly configure: Configure;
  /** Called when a version has come into force, with the live keys that have changed. */
  readonly applied: (version: ConfigVersion, changed: readonly string[]) => void;
  readonly now: () => number;
  readonly logger: Logger;
}

/** How many ids of validated versions are remembered. Few changes are ever concurrent. */
const validatedMax = 64;
/** The maximum length of the reason in a rollback's comment. */
const reasonCharactersMax = 300;

/**
 * Keeps a broker on the newest version, and proposes what follows from a version: its rollback, or its change of the ring.
 *
 * Every step is derived from the committed state, and is idempotent. So no step depends on the broker that received the change,
 * or on a particular leader.
 */
export class VersionReconciler {
  readonly #deps: VersionReconcilerDeps;
  readonly #validated = new Set<string>();
  #isCaughtUp = false;
  #failure: { readonly version: ConfigVersion; readonly problems: readonly string[] } | undefined;

  constructor(deps: VersionReconcilerDeps) {
    this.#deps = deps;
  }

  /** Whether the broker has heard from a majority since its start. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  /** The last version that the broker has applied, or has failed to. */
  get triedVersion(): number {
    return (this.#failure?.version ?? this.#deps.local.version)?.number ?? 0;
  }

  /** Whether the broker has applied the newest version, and that version needs no confirmation. */
  get isSettled(): boolean {
    const { local, log } = this.#deps;
    return (
      this.#isCaughtUp && local.version?.id === newestOf(log.state).id && log.state.confirmByMs === undefined
    );
  }

  /** Why the broker cannot use the newest version; empty when it can. */
  get problems(): readonly string[] {
    const failure = this.#failure;
    return (
      failure?.problems.map((problem) => `cannot apply version ${failure.version.number}: ${problem}`) ?? []
    );
  }

  /** Records that this broker accepted a version in validation. Only such a broker may roll it back, not one that was absent then. */
  noteValidated(versionId: string): void {
    this.#validated.add(versionId);
    if (this.#validated.size > validatedMax) this.#validated.delete(this.#validated.values().next().value!);
  }

  /**
   * Applies the newest version, and proposes the next command that it requires, if any.
   *
   * @param followed - called when the newest version was tried, before anything is proposed
   * @throws when the cluster does not answer; call it again then
   */
  async reconcile(followed: () => void): Promise<void> {
    const { log } = this.#deps;
    // After a restart, a member's own log may be older than its saved version.
    if (!this.#isCaughtUp) await log.catchUp();
    this.#isCaughtUp = true;
    const due = this.#foundingVersion() ?? this.#follow();
    followed();
    const command = due ?? (await this.#changeRing());
    if (command !== undefined) await log.propose(command);
  }

  /** Puts the newest version in force. @returns what has to be proposed then */
  #follow(): VersionsCommand | undefined {
    const { nodeId, log, now } = this.#deps;
    const { state } = log;
    const newest = newestOf(state);
    this.#apply(newest);
    if (this.#failure !== undefined && this.#validated.has(newest.id))
      return this.#undo("revert", newest, `${nodeId} could not apply it: ${this.#failure.problems[0]}`);
    if (state.confirmByMs === undefined) return this.#fileVersion(state);
    return now() < state.confirmByMs
      ? undefined
      : this.#undo("lapse", newest, "it was not confirmed in time");
  }

  #apply(version: ConfigVersion): void {
    const { local, configure, applied, logger } = this.#deps;
    const isNewFailure = this.#failure?.version.id !== version.id;
    this.#failure = undefined;
    if (local.version?.id !== version.id) {
      try {
        applied(version, local.apply(version, configure));
      } catch (error) {
        // Every round retries, because the cause may be a file that does not exist yet.
        this.#failure = { version, problems: problemLines(error) };
        if (isNewFailure) logger.error({ problems: this.problems }, "could not apply the configuration");
      }
    }
    if (this.#failure !== undefined || newestOf(local.file.saved.state).id === version.id) return;
    try {
      local.file.save({ state: { versions: [version], ringChanges: {} } });
    } catch (error) {
      // A full disk is reported elsewhere. The next round retries, and after a restart the broker catches up from the log.
      logger.debug({ err: error }, "could not save the configuration");
    }
  }

  #undo(type: "revert" | "lapse", { number }: ConfigVersion, reason: string): VersionsCommand {
    const { nodeId, now } = this.#deps;
    const comment = `version ${number} rolled back: ${reason.slice(0, reasonCharactersMax)}`;
    return { type, version: number, atMs: now(), author: `broker:${nodeId}`, comment };
  }

  /** A recovered cluster without settings takes the saved ones, because falling back to a shorter retention would delete data. */
  #foundingVersion(): VersionsCommand | undefined {
    const { nodeId, local, log, cluster, now } = this.#deps;
    if (cluster?.isFounder !== true) return undefined;
    const { state } = local.log.open(configPart);
    return additionsOf(configPart.collections, { nodeId, state }, log.state, now())[0]?.command;
  }

  /** On a standalone broker, editing a key in the file overrides an earlier `monctl config set` and creates a new version. */
  #fileVersion(state: ConfigState): ConfigCommand | undefined {
    const { local, now } = this.#deps;
    const known = state.own;
    if (known === undefined) return undefined;
    const { number, settings } = newestOf(state);
    const changes = local.ownValues
      .filter(({ key, value }) => (known[key] ?? value) !== value)
      .filter(
        ({ key }) => local.own.settings.get(key)!.origin !== "default" || known[key] !== formerDefaults[key],
      )
      .map(({ key, value }) => ({ key, before: settings[key] ?? known[key]!, after: value }));
    if (changes.length === 0) return undefined;
    const kept: Settings = Object.fromEntries(
      Object.entries(settings).filter(([key]) => !changes.some((change) => change.key === key)),
    );
    const draft = { id: randomUUID(), atMs: now(), author: fileAuthor, comment: "", settings: kept, changes };
    return { type: "commit", base: number, draft, isRollback: false, own: local.ownSettings };
  }

  /** The leader alone changes the ring: the late proposal of a second broker could undo a newer change. */
  async #changeRing(): Promise<VersionsCommand | undefined> {
    const { nodeId, log, cluster, now } = this.#deps;
    const { state } = log;
    const newest = newestOf(state);
    if (Object.keys(state.ringChanges).length === 0 || cluster?.raftStatus()?.leaderId !== nodeId)
      return undefined;
    try {
      await cluster.propose(ringCommandOf(state.ringChanges, now()));
    } catch (error) {
      if (!(error instanceof ClusterRefusal)) throw error;
      if (!newest.isRevert) return this.#undo("revert", newest, error.message);
    }
    return { type: "ringChanged", version: newest.number };
  }
}
