#!/usr/bin/env node
import { hostname } from "node:os";
import { resolve } from "node:path";
import { checkAlertRouting } from "@mon/alert-node";
import { formatHostAndPort, isNewerVersion } from "@mon/base/internal";
import { restrictDirectory, systemClock } from "@mon/base/node";
import { originOf } from "@mon/cluster";
import { ClusterStartError, configuredRing, IdentityFile, readPeerTls } from "@mon/cluster-node";
import { type BrokerConfig, printConfig } from "@mon/config";
import { ConfigError } from "@mon/config-file/internal";
import { LocalConfig } from "@mon/config-node";
import { RaftError } from "@mon/raft";
import { AuditLog } from "@mon/rpc";
import { auditLogger, createLogger, type Logger, memoryLimitBytes, setLogLevel } from "@mon/runtime";
import { loadPromql, OwnAgent, Page } from "@mon/server";
import { StoreError } from "@mon/store";
import {
  type CreatedStore,
  checkRedis,
  checkRetentionRules,
  createStore,
  Migrations,
  recordLossOffline,
  sharedStoreLoss,
} from "@mon/store-node";
import { readAuthority } from "./authority-files.ts";
import { Broker } from "./broker.ts";
import { Certificates } from "./certificates.ts";
import { checkFiles, checkFilesAndRules } from "./check-files.ts";
import { loadBrokerConfig, readCommandLine } from "./command-line.ts";
import { tuneCompiler } from "./compiler.ts";
import { ExitCode } from "./exit-code.ts";
import { tuneGarbageCollection } from "./garbage-collection.ts";
import { fitToMemory, fittedKeys } from "./memory.ts";
import { returnMemoryUnderPressure } from "./memory-pressure.ts";
import { createProvider } from "./scaling/create-provider.ts";
import { notifySystemd } from "./systemd.ts";
import { version } from "./version.ts";

/** The error codes of `listen` when the port or the address is unavailable. */
const listenErrors = new Set<unknown>(["EADDRINUSE", "EADDRNOTAVAIL", "EACCES", "ENOTFOUND", "EAI_AGAIN"]);
/** Matches the error codes of a Raft log that is locked, damaged, or not writable. */
const unusableLog = /^RAFT_(STORAGE|LOG|SNAPSHOT|WRONG)_/;
/** The folder of the built console, relative to this file in a checkout. */
const pageDirectory = resolve(import.meta.dirname, "../../dashboard/dist");

process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  // EPIPE means that the reader closed the pipe early, as `head` does. The log uses a separate stream.
  if (error.code !== "EPIPE") fail(`could not write the output: ${error.message}`);
});

try {
  await main();
} catch (error) {
  // For a startup error, the operator needs the reason and not a stack trace.
  fail(error, "one line");
}

async function main(): Promise<void> {
  const { read, action, recovery } = readCommandLine(process.argv.slice(2), process.env);
  if (action === "check") {
    const loaded = loadBrokerConfig(read());
    await checkFilesAndRules(loaded);
    const { refusals, unreachable } = await checkRedis(loaded.config);
    if (unreachable !== undefined)
      process.stderr.write(`mon-broker: the settings of Redis were not checked: ${unreachable}\n`);
    for (const refusal of refusals) process.stderr.write(`mon-broker: ${refusal}\n`);
    if (refusals.length > 0) process.exit(ExitCode.configInvalid);
    process.stdout.write(
      `the configuration is valid${unreachable === undefined ? "" : ", but Redis was not checked"}\n`,
    );
    return;
  }
  if (action === "print") {
    // Unless these keys are set, their values depend on the available memory or on the cluster's ring.
    const adjusted = [
      ...fittedKeys,
      ...["copies", "shardBucketMs", "virtualNodes", "weightPercent"].map((key) => `cluster.${key}`),
    ];
    process.stdout.write(
      printConfig(loadBrokerConfig(read()), { origins: true, secretReferences: true, adjusted }),
    );
    return;
  }
  // LevelDB creates its files itself, so only the mask can keep them from other users.
  process.umask(0o077);
  const local = new LocalConfig({
    read,
    load: loadBrokerConfig,
    checkFiles,
  });
  checkRetentionRules(local.started);
  await checkAlertRouting(local.started.config);
  const config = fitToMemory(local.started, memoryLimitBytes());
  restrictDirectory(config.dataDir);
  if (action === "recover") {
    const say = (text: string): void => void process.stdout.write(text);
    const { recoverCluster } = await import("@mon/cluster-node/member");
    await recoverCluster(
      {
        config,
        tls: readPeerTls(config),
        version,
        say,
        recordLoss: (loss) => recordLossOffline(config, loss),
        sharedStoreLoss: (backupAtMs) => sharedStoreLoss(config, backupAtMs),
      },
      recovery,
    );
    if (!recovery.thenStart) return;
  }
  const logger = createLogger(config.nodeId, config.log.level);
  const certificates = new Certificates(config, logger);
  const audited = auditLogger(logger);
  const audit = new AuditLog(audited, () => performance.now());
  const identity = IdentityFile.open(config);
  const member = identity && (await import("@mon/cluster-node/member"));
  const cluster =
    identity &&
    member &&
    new member.ClusterMember({
      config,
      identity,
      version,
      logger,
      audit,
      scope: config.store.kind === "redis" ? "shared" : "local",
      tls: certificates.peers,
      fatal: fail,
      storeClockProblem: (): string | undefined => created.redis?.clockProblem,
      configuredRing: configuredRing(local.own),
    });
  const storeDeps = { now: systemClock.now, logger, cluster: () => originOf(cluster?.clusterId ?? "") };
  const create = (other: BrokerConfig): CreatedStore => createStore(other, storeDeps);
  const found = Migrations.of({ config, create, clock: systemClock, logger });
  // Cluster members cannot migrate their store, because all of them would have to switch together.
  const migrations = cluster === undefined ? found : undefined;
  if (cluster !== undefined) found.assertSettled();
  const { created } = found;
  const authority = readAuthority(config);
  const ownAgentToken = process.env.MON_AGENT_OWN_TOKEN;
  // Brokers that the autoscaler starts must not inherit it.
  delete process.env.MON_AGENT_OWN_TOKEN;
  // `mon start` connects its agent to this broker, and reloads both together.
  const notifyLauncher = (event: "reloadable" | "reloaded" | object): void => {
    if (ownAgentToken && process.connected) process.send?.(event);
  };
  const broker = new Broker({
    config,
    local,
    created,
    migrations,
    setLogLevel: (level) => setLogLevel(logger, audited, level),
    page: await Page.load(pageDirectory),
    tls: certificates.ports,
    peerTls: certificates.peers,
    authority,
    audit,
    cluster,
    ownAgent: ownAgentToken ? new OwnAgent(ownAgentToken) : undefined,
    onReloaded: () => notifyLauncher("reloaded"),
    member,
    // The provider gets only the local configuration: new brokers receive the cluster-wide keys when they join.
    scalingProvider: cluster && (await createProvider({ config: local.own.config, cluster, authority })),
    hostNames: [hostname(), config.nodeId, config.listen.address],
    clock: systemClock,
    logger,
  });
  const addresses = await broker.start();
  certificates.watch(() => broker.renewTls());
  stopOnSignal(broker, local, logger);
  // Without a file there is nothing to reload, so SIGHUP keeps its default action and ends the process when its terminal closes.
  if ((local.configFile ?? config.alerts.prometheusConfig ?? config.alerts.alertmanagerConfig) !== undefined)
    process.on("SIGHUP", () => broker.reload());
  notifyLauncher("reloadable");
  const scheme = config.tls.certFile === undefined ? "http" : "https";
  const urlOf = (port: number): string =>
    `${scheme}://${formatHostAndPort({ host: config.listen.address, port })}`;
  if (config.insecure)
    logger.warn(
      "listening without encryption: until there are tokens, anyone who can reach the ports can read and write all data",
    );
  const serving = {
    ...addresses,
    dataDir: resolve(config.dataDir),
    prometheusConfig: config.alerts.prometheusConfig,
    alertmanagerConfig: config.alerts.alertmanagerConfig,
    grpc: urlOf(addresses.grpcPort),
    http: urlOf(addresses.httpPort),
  };
  logger.info(serving, "serving");
  notifyLauncher({ ...serving, tls: config.tls });
  notifySystemd();
  tuneGarbageCollection();
  tuneCompiler();
  returnMemoryUnderPressure();
  loadPromql().catch((error: unknown) => logger.error({ err: error }, "cannot load the PromQL engine"));
}

/** The time for a whole stop, unless `shutdown.drainTimeoutMs` is set. The unit, the chart and the Compose file allow 60 s. */
const stopTimeoutMs = 55_000;

/** Stops the broker gracefully on the first signal. A second signal, or the drain timeout, ends the process at once. */
function stopOnSignal(broker: Broker, local: LocalConfig, logger: Logger): void {
  let isStopping = false;
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    process.on(signal, () => {
      if (isStopping) process.exit(ExitCode.broken);
      isStopping = true;
      const { config, settings } = local.loaded;
      const isDefault = settings.get("shutdown.drainTimeoutMs")?.origin === "default";
      const timeoutMs = isDefault ? stopTimeoutMs : config.shutdown.drainTimeoutMs;
      logger.info({ signal }, "stopping");
      setTimeout(() => {
        logger.error(
          `could not stop within ${timeoutMs} ms; acknowledged reports are kept, and shutdown.drainTimeoutMs can allow more time`,
        );
        process.exit(ExitCode.broken);
      }, timeoutMs).unref();
      broker.stop().then(
        () => {
          logger.info("stopped");
          process.exit(ExitCode.drained);
        },
        (error: unknown) => fail(error),
      );
    });
  }
}

/** Prints an error and exits with the matching code. Internal errors include their stack trace, unless `length` is given. */
function fail(error: unknown, length?: "one line"): never {
  const code = exitCode(error);
  const isBug = code === ExitCode.broken && length === undefined;
  process.stderr.write(`mon-broker: ${textOf(error, isBug)}\n`);
  process.exit(code);
}

function textOf(error: unknown, hasStack: boolean): string {
  if (!isStateMachineFailure(error))
    return error instanceof Error ? (hasStack && error.stack) || error.message : String(error);
  const what = isNewerVersion(error.cause) ? "has data of a newer release" : "cannot be applied";
  return `the cluster's log ${what}: ${textOf(error.cause ?? error.message, hasStack)}`;
}

/** Raft wraps what a state machine throws, so the reason is the cause of such an error. */
function isStateMachineFailure(error: unknown): error is RaftError {
  return error instanceof RaftError && error.code === "RAFT_FSM_FAILED";
}

function exitCode(error: unknown): ExitCode {
  if (error instanceof ConfigError) return ExitCode.configInvalid;
  if (isNewerVersion(isStateMachineFailure(error) ? error.cause : error)) return ExitCode.dataUnusable;
  if (error instanceof StoreError) return ExitCode.dataUnusable;
  if (error instanceof ClusterStartError)
    return error.fault === "data" ? ExitCode.dataUnusable : ExitCode.configInvalid;
  if (error instanceof RaftError && unusableLog.test(error.code)) return ExitCode.dataUnusable;
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  // An error with a `path` is a file system error, and a broker writes files only in its data directory.
  if (error instanceof Error && "path" in error) return ExitCode.dataUnusable;
  return listenErrors.has(code) ? ExitCode.portUnavailable : ExitCode.broken;
}
