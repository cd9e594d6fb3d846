import { EventEmitter, once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { create } from "@bufbuild/protobuf";
import type { ConnectRouter } from "@connectrpc/connect";
import { type ConfigVersion, newestOf, type Settings } from "@mon/config/versions";
import { type ConfigFileEdit, ConfigFileEditSchema } from "@mon/proto";
import type { MemberGate } from "@mon/rpc";
import { addGauge, type Logger, Recurring } from "@mon/runtime";
import type { SharedLog } from "@mon/shared-state";
import { ConfigChanges, type PreviewRetention } from "./config-changes.ts";
import type { ConfigCluster } from "./config-cluster.ts";
import { ConfigFileWatch } from "./config-file-watch.ts";
import { type BrokerReport, ConfigPeers } from "./config-peers.ts";
import { type ConfigService, createConfigService } from "./config-service.ts";
import { FileEditLog } from "./file-edit-log.ts";
import { type Configure, type LocalConfig, problemLines } from "./local-config.ts";
import { SettingsBackup } from "./settings-backup.ts";
import { openVersions, type VersionLog } from "./version-log.ts";
import { VersionReconciler } from "./version-reconciler.ts";

/** What the configuration needs of the broker that it runs in. */
export interface ConfigNodeDeps {
  readonly local: LocalConfig;
  /** Undefined for a standalone broker. */
  readonly cluster: ConfigCluster | undefined;
  /** Has the versions: the log of the cluster, or that in the data directory. */
  readonly log: SharedLog;
  readonly configure: Configure;
  /** Called after each attempt to apply the newest version, when {@link ConfigNode.isSettled} may have changed. */
  readonly reconciled: () => void;
  /** Lets the result of a change say what a shorter retention deletes. */
  readonly previewRetention: PreviewRetention;
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
  readonly logger: Logger;
}

/** The status of a broker's configuration, for operators. */
export interface ConfigFacts {
  /** The reasons why the broker cannot apply the newest version or its changed file. */
  readonly problems: readonly string[];
  readonly restartKeys: readonly string[];
  readonly overridden: LocalConfig["overridden"];
  /** A version that is rolled back unless it is confirmed. */
  readonly unconfirmed: { readonly version: number; readonly leftMs: number } | undefined;
}

/** How often the file is polled and the reconciler runs. */
const periodMs = 1_000;
/** How long startup waits for the newest version. Without a majority, the broker then serves with its saved version. */
const catchUpMs = 3_000;
/** How long a call waits for a version to be applied, or rolled back. */
const waitMs = 5_000;
/** How long the edits of other brokers' files are cached. */
const peerEditsTtlMs = 10_000;
const peerEditsWaitMs = 500;

/** Manages the configuration of a running broker: it follows the file and the cluster's versions, and accepts changes. */
export class ConfigNode {
  readonly service: ConfigService;
  readonly backup: SettingsBackup;
  readonly #deps: ConfigNodeDeps;
  readonly #log: VersionLog;
  readonly #peers: ConfigPeers;
  readonly #reconciler: VersionReconciler;
  readonly #fileWatch: ConfigFileWatch | undefined;
  readonly #reconciling: Recurring = new Recurring(() => this.#reconcile(), periodMs);
  readonly #watching: Recurring = new Recurring(() => this.#pollFile(), periodMs);
  /** Emits `round` after each attempt to reconcile. */
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #editLog: FileEditLog;
  #peerEdits: readonly ConfigFileEdit[] = [];
  #peerEditsAtMs = 0;
  #fileProblems: readonly string[] = [];

  constructor(deps: ConfigNodeDeps) {
    this.#deps = deps;
    const { local, cluster, now, previewRetention } = deps;
    const { nodeId } = local.started.config;
    const log = openVersions(deps.log);
    this.#log = log;
    this.#editLog = new FileEditLog(local, deps.logger);
    this.#reconciler = new VersionReconciler({
      ...deps,
      nodeId,
      log,
      applied: (version, changed) => this.#logVersion(version, changed),
    });
    const peers = new ConfigPeers(nodeId, cluster, {
      validate: (versionId, settings) => this.#validate(versionId, settings),
      report: (version) => this.#report(version),
    });
    this.#peers = peers;
    const changes = new ConfigChanges({
      local,
      log,
      peers,
      cluster,
      now,
      previewRetention,
      until: (isWanted) => this.#until(() => isWanted(log.state), waitMs),
    });
    this.service = createConfigService({ nodeId, local, log, changes, peers, cluster });
    this.backup = new SettingsBackup(
      log,
      changes,
      async () => (await previewRetention(local.loaded.config)).length > 0,
    );
    this.#fileWatch = local.configFile && new ConfigFileWatch(local.configFile.path, local.configFile.text);
  }

  /**
   * Whether the broker has applied the newest version, and that version needs no confirmation. Until then, retention must not
   * delete data.
   */
  get isSettled(): boolean {
    return this.#reconciler.isSettled;
  }

  /**
   * When each version was made or a file was edited, and which keys changed, the oldest first. An edit has the version 0. The edits of
   * other brokers are awaited only briefly, so that a slow broker does not delay the caller.
   */
  async history(): Promise<
    {
      readonly version: number;
      readonly atMs: number;
      readonly keys: readonly string[];
      readonly author: string;
    }[]
  > {
    await Promise.race([this.#refreshPeerEdits(), delay(peerEditsWaitMs, undefined, { ref: false })]);
    const edits = [...this.#editLog.edits, ...this.#peerEdits].map((edit) => ({
      ...edit,
      number: 0,
      author: "",
    }));
    return [...this.#log.state.versions.filter(({ number }) => number > 0), ...edits]
      .map(({ number, atMs, changes, author }) => ({
        version: number,
        author,
        atMs: Number(atMs),
        keys: changes.map(({ key }) => key),
      }))
      .sort((a, b) => a.atMs - b.atMs);
  }

  get facts(): ConfigFacts {
    const { local, now } = this.#deps;
    const { state } = this.#log;
    return {
      problems: [...this.#reconciler.problems, ...this.#fileProblems],
      restartKeys: local.restartKeys,
      overridden: local.overridden,
      unconfirmed:
        state.confirmByMs === undefined
          ? undefined
          : { version: newestOf(state).number, leftMs: Math.max(0, state.confirmByMs - now()) },
    };
  }

  addMetrics(registry: Parameters<typeof addGauge>[0]): void {
    const { local } = this.#deps;
    addGauge(
      registry,
      "mon_config_version",
      "The version of the configuration in force.",
      () => local.version?.number ?? 0,
    );
    addGauge(
      registry,
      "mon_config_problems",
      "Reasons why the newest version or a changed file is not in force.",
      () => this.facts.problems.length,
    );
    addGauge(
      registry,
      "mon_config_restart_keys",
      "Changed keys that wait for a restart.",
      () => local.restartKeys.length,
    );
  }

  /** Catches up with the cluster, if a majority answers within seconds, and follows it and the file from then on. */
  async start(): Promise<void> {
    this.#recordFileEdit();
    this.#logIdleKeys();
    this.#log.subscribe(() => this.#reconciling.wake());
    this.#reconciling.wake();
    if (this.#fileWatch !== undefined) this.#watching.wake();
    await this.#until(() => this.#reconciler.isCaughtUp, catchUpMs);
    // An edit of the file from before the start may be waiting for the disk.
    await openVersions(this.#deps.local.log).catchUp();
  }

  /** Stops scheduling work. A round that is waiting for a majority ends when the log is closed. */
  stop(): void {
    void this.#watching.stop();
    void this.#reconciling.stop();
  }

  /** Reloads the broker's configuration file. An invalid file changes nothing. */
  reload(): void {
    const { local, configure, logger } = this.#deps;
    try {
      logger.info({ changed: local.reload(configure) }, "configuration reloaded");
      this.#fileProblems = [];
      this.#recordFileEdit();
      this.#logIdleKeys();
      this.#reconciling.wake();
    } catch (error) {
      this.#fileProblems = problemLines(error).map((problem) => `cannot use the changed file: ${problem}`);
      logger.error({ err: error }, "could not read the configuration again");
    }
  }

  /** Registers `ConfigPeerService` on the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    this.#peers.routes(router, gate);
  }

  async #reconcile(): Promise<void> {
    try {
      await this.#reconciler.reconcile(() => {
        this.#deps.reconciled();
        this.#events.emit("round");
      });
    } catch (error) {
      // Either there is no majority, or another broker proposed first. The next round retries whatever is still needed.
      this.#deps.logger.debug({ err: error }, "could not reconcile the configuration");
    }
  }

  #recordFileEdit(): void {
    // Once a standalone broker has versions, the reconciler creates one for each edit of these keys.
    const versioned = this.#log.state.own;
    this.#editLog.record(Math.floor(this.#deps.now()), (key) => versioned?.[key] !== undefined);
  }

  async #refreshPeerEdits(): Promise<void> {
    const { local, cluster, now } = this.#deps;
    if (cluster === undefined || Math.abs(now() - this.#peerEditsAtMs) < peerEditsTtlMs) return;
    this.#peerEditsAtMs = now();
    this.#peerEdits = (await this.#peers.reports(0))
      .flatMap(({ fileEdits = [] }) => fileEdits)
      .filter(({ brokerId }) => brokerId !== local.started.config.nodeId);
  }

  async #pollFile(): Promise<void> {
    const text = await this.#fileWatch?.look();
    if (text === undefined) return;
    // A SIGHUP may already have reloaded this content.
    if (text !== this.#deps.local.configFile?.text || this.#fileProblems.length > 0) this.reload();
  }

  #validate(versionId: string, settings: Settings): readonly string[] {
    try {
      this.#deps.local.validate(settings);
    } catch (error) {
      return problemLines(error);
    }
    this.#reconciler.noteValidated(versionId);
    return [];
  }

  async #report(version: number): Promise<BrokerReport> {
    const { local } = this.#deps;
    await this.#until(() => this.#reconciler.triedVersion >= version, waitMs);
    const { problems, restartKeys } = this.facts;
    return {
      status: {
        brokerId: local.started.config.nodeId,
        hasResponded: true,
        version: local.version?.number ?? 0,
        problems: [...problems],
        restartKeys: [...restartKeys],
      },
      values: local.ownValues,
      fileEdits: this.#editLog.edits.map(({ atMs, path, changes }) =>
        create(ConfigFileEditSchema, {
          brokerId: local.started.config.nodeId,
          atMs: BigInt(atMs),
          path,
          changes: [...changes],
        }),
      ),
    };
  }

  async #until(isDone: () => boolean, timeoutMs: number): Promise<void> {
    const signal = AbortSignal.timeout(timeoutMs);
    // On timeout, the caller continues with the current state.
    while (!isDone() && !signal.aborted) await once(this.#events, "round", { signal }).catch(() => {});
  }

  #logVersion({ number, author, comment }: ConfigVersion, changed: readonly string[]): void {
    this.#deps.logger.info({ version: number, author, comment, changed }, "configuration version applied");
    this.#logIdleKeys();
  }

  #logIdleKeys(): void {
    const { local, logger } = this.#deps;
    const keys = local.restartKeys;
    if (keys.length > 0) logger.warn({ keys }, "changed, but needs a restart");
    for (const { key, value, source, inForce } of local.overridden)
      logger.warn(`${key} is ${value} in ${source}, which has no effect: monctl config has set ${inForce}`);
  }
}
