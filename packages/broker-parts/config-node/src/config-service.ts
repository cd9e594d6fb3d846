import type { MessageInitShape } from "@bufbuild/protobuf";
import { Code, ConnectError, type HandlerContext, type ServiceImpl } from "@connectrpc/connect";
import { brokerSchema } from "@mon/config";
import { type ConfigVersion, homeOf, newestOf, type Settings, shownValueOf } from "@mon/config/versions";
import type {
  AdminService,
  ConfigChangeOptions,
  ConfigDisagreementSchema,
  ConfigKey,
  ConfigOutcomeSchema,
  ConfigVersionSchema,
} from "@mon/proto";
import { connectionKey } from "@mon/rpc";
import type { ChangeOptions, ChangeOutcome, ConfigChanges } from "./config-changes.ts";
import type { ConfigCluster } from "./config-cluster.ts";
import type { BrokerReport, ConfigPeers } from "./config-peers.ts";
import type { Loaded, LocalConfig } from "./local-config.ts";
import { ringSettingsOf } from "./ring-keys.ts";
import type { VersionLog } from "./version-log.ts";

/** The methods of `mon.v1.AdminService` that are about the configuration. */
export type ConfigService = Pick<
  ServiceImpl<typeof AdminService>,
  "getConfig" | "changeConfig" | "rollBackConfig" | "confirmConfig" | "listConfigVersions" | "getConfigStatus"
>;

export interface ConfigServiceDeps {
  readonly nodeId: string;
  readonly local: LocalConfig;
  readonly log: VersionLog;
  readonly changes: ConfigChanges;
  readonly peers: ConfigPeers;
  /** Undefined for a standalone broker. */
  readonly cluster: ConfigCluster | undefined;
}

const confirmWithinMsMax = 86_400_000n;

/**
 * Creates the service. Reads use this broker's local state, so they work without a majority. A change names the version that it
 * is based on.
 */
export function createConfigService({
  nodeId,
  local,
  log,
  changes,
  peers,
  cluster,
}: ConfigServiceDeps): ConfigService {
  const confirmByMs = (): bigint => BigInt(log.state.confirmByMs ?? 0);
  return {
    getConfig: () => ({
      brokerId: nodeId,
      version: newestOf(log.state).number,
      confirmByMs: confirmByMs(),
      keys: keyMessages(local.loaded, cluster && ringSettingsOf(cluster.state)).map((message) => {
        const last = log.state.versions.findLast(({ changes }) =>
          changes.some(({ key }) => key === message.key),
        );
        return { ...message, changedBy: last?.author ?? "", changedAtMs: BigInt(last?.atMs ?? 0) };
      }),
    }),
    changeConfig: async ({ set, unset, options }, context) => ({
      outcome: outcomeMessage(await changes.change({ set, unset }, optionsOf(options, context))),
    }),
    rollBackConfig: async ({ version, options }, context) => ({
      outcome: outcomeMessage(await changes.rollBack(version, optionsOf(options, context))),
    }),
    confirmConfig: async ({ version }) => ({ version: await changes.confirm(version) }),
    async listConfigVersions({ withFileEdits }) {
      const reports = withFileEdits ? await peers.reports(0) : [];
      return {
        versions: log.state.versions
          .filter(({ number }) => number > 0)
          .map(versionMessage)
          .reverse(),
        fileEdits: reports
          .flatMap(({ fileEdits = [] }) => fileEdits.toReversed())
          .sort((a, b) => Number(b.atMs - a.atMs)),
        missingBrokerIds: reports.flatMap(({ status }) => (status.hasResponded ? [] : status.brokerId)),
      };
    },
    async getConfigStatus() {
      const reports = await peers.reports(0);
      const { number, settings } = newestOf(log.state);
      return {
        version: number,
        confirmByMs: confirmByMs(),
        brokers: reports.map(({ status }) => status),
        disagreements: disagreementsOf(reports, settings),
      };
    },
  };
}

function optionsOf(options: ConfigChangeOptions | undefined, { values }: HandlerContext): ChangeOptions {
  const { comment = "", baseVersion, confirmWithinMs = 0n, dryRun = false } = options ?? {};
  if (confirmWithinMs > confirmWithinMsMax) {
    const reason = `confirm_within_ms: expected at most ${confirmWithinMsMax} (a day), got ${confirmWithinMs}`;
    throw new ConnectError(reason, Code.InvalidArgument);
  }
  const author = values.get(connectionKey).caller?.displayName ?? "anonymous";
  return { author, comment, baseVersion, confirmWithinMs: Number(confirmWithinMs), isDryRun: dryRun };
}

/** @param ring - undefined for a standalone broker, which takes the ring's keys from its own sources */
function keyMessages(
  loaded: Loaded,
  ring: Settings | undefined,
): Omit<ConfigKey, "$typeName" | "changedBy" | "changedAtMs">[] {
  return brokerSchema.keys.flatMap(({ path, key: { type, options } }) => {
    const about = { description: options.description, allowed: type.expected };
    if (ring !== undefined && homeOf(path) === "ring") {
      return Object.entries(ring)
        .filter(([key]) => key.split("@")[0] === path)
        .map(([key, value]) => ({
          ...about,
          key,
          value,
          source: "ring",
          isClusterKey: true,
          needsRestart: false,
        }));
    }
    return {
      ...about,
      key: path,
      value: shownValueOf(loaded, path),
      source: loaded.settings.get(path)!.source,
      isClusterKey: homeOf(path) === "cluster",
      needsRestart: options.restart,
    };
  });
}

function versionMessage(version: ConfigVersion): MessageInitShape<typeof ConfigVersionSchema> {
  const { number, atMs, author, comment, settings, changes } = version;
  return {
    version: number,
    atMs: BigInt(atMs),
    author,
    comment,
    settings,
    changes: changes.map((change) => ({
      ...change,
      isUnset: homeOf(change.key) === "cluster" && settings[change.key] === undefined,
    })),
  };
}

function outcomeMessage({
  version,
  brokers,
  rollback,
  confirmByMs = 0,
  pendingRetentions = [],
}: ChangeOutcome): MessageInitShape<typeof ConfigOutcomeSchema> {
  return {
    version: versionMessage(version),
    brokers: [...brokers],
    confirmByMs: BigInt(confirmByMs),
    pendingRetentions: [...pendingRetentions],
    ...(rollback !== undefined && { rollback: versionMessage(rollback) }),
  };
}

function disagreementsOf(
  reports: readonly BrokerReport[],
  settings: Settings,
): MessageInitShape<typeof ConfigDisagreementSchema>[] {
  const all = reports.flatMap(({ status: { brokerId }, values }) =>
    values.map(({ key, value, source }) => ({ brokerId, key, value, source })),
  );
  return [...Map.groupBy(all, ({ key }) => key)].flatMap(([key, brokers]) => {
    const clusterValue = settings[key];
    if (clusterValue === undefined)
      return brokers.every(({ value }) => value === brokers[0]!.value) ? [] : { key, brokers };
    const others = brokers.filter(({ value, source }) => source !== "default" && value !== clusterValue);
    return others.length === 0 ? [] : { key, clusterValue, brokers: others };
  });
}
