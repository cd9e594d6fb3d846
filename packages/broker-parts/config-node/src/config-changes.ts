import { randomUUID } from "node:crypto";
import { resolve } from "node:path";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import { applyCommand, assertKeepsCoverage, ClusterRefusal } from "@mon/cluster";
import type { BrokerConfig } from "@mon/config";
import {
  type ConfigVersion,
  differenceOf,
  homeOf,
  newestOf,
  type VersionDraft,
  type VersionsState,
} from "@mon/config/versions";
import type { PendingRetentionSchema } from "@mon/proto";
import type { ConfigCluster } from "./config-cluster.ts";
import { type BrokerReport, type ConfigPeers, plainStatus } from "./config-peers.ts";
import { type Edit, type EditBase, edited, refusal, rollbackEdit } from "./edit.ts";
import type { LocalConfig } from "./local-config.ts";
import { ringCommandOf, ringSettingsOf } from "./ring-keys.ts";
import type { VersionLog } from "./version-log.ts";

type PendingRetentions = readonly MessageInitShape<typeof PendingRetentionSchema>[];

/** Reports what the retention of a configuration would delete, and when. It changes nothing, and never rejects. */
export type PreviewRetention = (config: BrokerConfig) => Promise<PendingRetentions>;

export interface ConfigChangesDeps {
  readonly local: LocalConfig;
  readonly log: VersionLog;
  readonly peers: ConfigPeers;
  /** Undefined for a standalone broker. */
  readonly cluster: ConfigCluster | undefined;
  /** Resolves when the versions satisfy a predicate, or after a few seconds. */
  readonly until: (isWanted: (state: VersionsState) => boolean) => Promise<void>;
  readonly previewRetention: PreviewRetention;
  readonly now: () => number;
}

/** Who changes the configuration, and how. */
export interface ChangeOptions {
  readonly author: string;
  readonly comment: string;
  /** The version that the author has seen; undefined for the newest. */
  readonly baseVersion: number | undefined;
  /** 0 for a change that needs no confirmation. */
  readonly confirmWithinMs: number;
  readonly isDryRun: boolean;
}

/** The result of a change. */
export interface ChangeOutcome {
  /** The new version. Its number is 0 if nothing was committed. */
  readonly version: ConfigVersion;
  readonly brokers: readonly BrokerReport["status"][];
  /** The version that rolled it back immediately, if any. */
  readonly rollback?: ConfigVersion | undefined;
  readonly confirmByMs?: number | undefined;
  readonly pendingRetentions?: PendingRetentions;
}

/** The keys that decide when stored data is deleted. */
const retentionKeys: ReadonlySet<string> = new Set([
  "store.retentionMs",
  "store.retentionRules",
  "store.retentionGraceMs",
  "store.redis.hostRetentionMs",
]);

/** Maximum proposals of a commit whose outcome is unknown, for example because the leader died. */
const attemptsMax = 3;

/**
 * Applies a configuration change to all brokers: each validates it, the log commits it, and each applies it and reports back. The
 * methods throw `ConnectError`s, with the codes that `AdminService` documents.
 */
export class ConfigChanges {
  readonly #deps: ConfigChangesDeps;

  constructor(deps: ConfigChangesDeps) {
    this.#deps = deps;
  }

  async change(edit: Edit, options: ChangeOptions): Promise<ChangeOutcome> {
    return await this.#make(() => edit, false, options);
  }

  /** Commits the content of an earlier version as a new one. */
  async rollBack(number: number, options: ChangeOptions): Promise<ChangeOutcome> {
    const comment = options.comment || `rollback to version ${number}`;
    return await this.#make((state, base) => rollbackEdit(state, number, base), true, {
      ...options,
      comment,
    });
  }

  /**
   * Confirms a version, so that it is not rolled back.
   *
   * @param number - 0 for the newest version
   * @returns the number of the confirmed version
   */
  async confirm(number: number): Promise<number> {
    const { log } = this.#deps;
    await log.catchUp();
    const version = number || newestOf(log.state).number;
    const assertWaiting = (): void => {
      const newest = newestOf(log.state);
      if (newest.number === version && log.state.confirmByMs !== undefined) return;
      const reason = newest.isRevert ? newest.comment : `version ${version} waits for no confirmation`;
      throw new ConnectError(reason, Code.Aborted);
    };
    assertWaiting();
    try {
      await log.propose({ type: "confirm", version });
    } catch (error) {
      if (!isUnavailable(error)) assertWaiting();
      throw error;
    }
    return version;
  }

  async #make(
    editOf: (state: VersionsState, base: EditBase) => Edit,
    isRollback: boolean,
    { author, comment, baseVersion, confirmWithinMs, isDryRun }: ChangeOptions,
  ): Promise<ChangeOutcome> {
    const { local, log, cluster, previewRetention, now } = this.#deps;
    await log.catchUp();
    const { state } = log;
    const { number: newest, settings } = newestOf(state);
    assertMayFollow(state, baseVersion ?? newest, isRollback);
    const ring = cluster && { ...ringSettingsOf(cluster.state), ...state.ringChanges };
    const file = local.configFile && resolve(local.configFile.path);
    const base = { settings, ring, own: local.own, file };
    const draft = { id: randomUUID(), atMs: now(), author, comment, ...edited(editOf(state, base), base) };
    if (draft.changes.length === 0) return { version: { ...draft, number: 0 }, brokers: [] };
    const brokers = await this.#validate(draft);
    const pendingRetentions = draft.changes.some(({ key }) => retentionKeys.has(key))
      ? await previewRetention(local.validate(draft.settings).config)
      : [];
    if (isDryRun) return { version: { ...draft, number: 0 }, brokers, pendingRetentions };
    const confirmByMs = confirmWithinMs === 0 ? undefined : now() + confirmWithinMs;
    await this.#commit(draft, newest, isRollback, confirmByMs);
    const outcome = await this.#outcomeOf({ ...draft, number: newest + 1 });
    return outcome.rollback === undefined ? { ...outcome, pendingRetentions } : outcome;
  }

  async #validate({ id, settings, changes }: VersionDraft): Promise<ChangeOutcome["brokers"]> {
    const { peers, cluster, now } = this.#deps;
    const ofRing = changes.filter(({ key }) => homeOf(key) === "ring");
    try {
      const wanted = Object.fromEntries(ofRing.map(({ key, after }) => [key, after]));
      if (cluster !== undefined && ofRing.length > 0) {
        const command = ringCommandOf(wanted, now());
        applyCommand(cluster.state, command);
        assertKeepsCoverage(cluster.state, command, (nodeId) => cluster.healthOf(nodeId));
      }
    } catch (error) {
      throw error instanceof ClusterRefusal ? refusal([error.message]) : error;
    }
    const verdicts = [...(await peers.validate(id, settings))];
    const lines = verdicts.flatMap(([brokerId, problems = []]) =>
      problems.map((line) => ({ brokerId, line })),
    );
    const problems = [...Map.groupBy(lines, ({ line }) => line)].map(
      ([line, same]) => `${same.map(({ brokerId }) => brokerId).join(", ")}: ${line}`,
    );
    if (problems.length > 0) throw refusal(problems);
    return verdicts.map(([brokerId, found]) => plainStatus(brokerId, found !== undefined));
  }

  async #commit(
    draft: VersionDraft,
    base: number,
    isRollback: boolean,
    confirmByMs: number | undefined,
  ): Promise<void> {
    const { log, local } = this.#deps;
    for (let attempt = 1; ; attempt++) {
      try {
        return await log.propose({
          type: "commit",
          base,
          draft,
          isRollback,
          confirmByMs,
          own: local.ownSettings,
        });
      } catch (error) {
        if (!isUnavailable(error)) assertMayFollow(log.state, base, isRollback);
        if (!isUnavailable(error) || attempt === attemptsMax) throw error;
      }
    }
  }

  /** Waits for the brokers, and for the rollback when one of them has failed. */
  async #outcomeOf(version: ConfigVersion): Promise<ChangeOutcome> {
    const { log, peers, until } = this.#deps;
    const { number } = version;
    let reports = await peers.reports(number);
    const isKept = reports.every(({ status }) => !status.hasResponded || status.version === number);
    await until(
      (state) => newestOf(state).number > number || (isKept && Object.keys(state.ringChanges).length === 0),
    );
    const { versions, confirmByMs } = log.state;
    const rollback = versions.find((each) => each.number === number + 1 && each.isRevert);
    if (rollback !== undefined) reports = await peers.reports(rollback.number);
    const isNewest = versions.at(-1)?.number === number;
    return {
      version,
      brokers: reports.map(({ status }) => status),
      rollback,
      confirmByMs: isNewest ? confirmByMs : undefined,
    };
  }
}

function assertMayFollow(state: VersionsState, base: number, isRollback: boolean): void {
  const newest = newestOf(state);
  if (base > newest.number)
    throw new ConnectError(`there is no version ${base}: the newest is ${newest.number}`, Code.Aborted);
  if (base < newest.number) {
    const later = state.versions.filter(({ number }) => number > base);
    const lines = differenceOf(later).map(
      ({ key, before, after }) => `\n  ${key}: ${before || "none"} → ${after || "none"}`,
    );
    const reason = `the change was made against version ${base}, and ${newest.author} has made version ${newest.number} since`;
    throw new ConnectError(
      `${reason}; look at the difference, then try again${lines.slice(0, 10).join("")}`,
      Code.Aborted,
    );
  }
  if (state.confirmByMs !== undefined && !isRollback) {
    const remedy = `monctl config confirm, or monctl config rollback ${newest.number - 1}`;
    throw new ConnectError(
      `version ${newest.number} waits for its confirmation: run ${remedy}`,
      Code.Aborted,
    );
  }
}

function isUnavailable(error: unknown): boolean {
  return ConnectError.from(error).code === Code.Unavailable;
}
