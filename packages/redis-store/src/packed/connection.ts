import { randomBytes } from "node:crypto";
import { BinaryCommands } from "../engine/binary-commands.ts";
import { manifestTag } from "../engine/engine-keys.ts";
import type { KeySpace } from "../keys/key-space.ts";
import type { MigrationTarget } from "../migration/batch.ts";
import { Migration, migrationScripts } from "../migration/migration.ts";
import { needsMigration } from "../migration/preconditions.ts";
import { resolveServersOptions, type ServersOptions } from "../options.ts";
import * as queueScripts from "../queue/queue-scripts.ts";
import { ReportQueue, type ReportQueueOptions } from "../queue/report-queue.ts";
import { openServers } from "../servers/redis-servers.ts";
import { assertAllowed } from "../servers/required-commands.ts";
import type { Script } from "../servers/script.ts";
import { commandsOf } from "../servers/server-commands.ts";
import { ServerWatch, type ServerWatchDeps } from "../servers/server-watch.ts";
import type { Servers } from "../servers/servers.ts";
import { discoverTopology, isPrimaryAt } from "../servers/topology-source.ts";
import type { WritePolicy } from "../servers/write-guard.ts";

export interface ConnectionDeps extends ServerWatchDeps {
  /** The Redis servers and the settings of the connections to them. */
  readonly servers: ServersOptions;
  /** Limits of the report queue. */
  readonly queue?: ReportQueueOptions;
  /**
   * Whether to convert a store of release 0.5.0 or earlier, which those releases cannot open afterwards. All their processes must have
   * stopped. Default false, with which such a store is refused.
   */
  readonly migrates?: boolean;
}

/** What a store adds to the caller's dependencies. */
export interface ConnectionOwner {
  readonly keys: KeySpace;
  readonly policy: WritePolicy;
  readonly scripts: readonly Script[];
  readonly target: MigrationTarget;
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly signal: AbortSignal;
}

/** The servers of an open store, and the parts that need nothing else. */
export interface Connection {
  readonly servers: Servers;
  readonly commands: BinaryCommands;
  readonly watch: ServerWatch;
  readonly queue: ReportQueue;
  readonly migration: Migration;
}

/**
 * Connects, checks the servers, and marks them as having the engine's keys. A store that is refused stays as it is.
 *
 * @throws {StoreError} STORE_UNUSABLE, STORE_UNAVAILABLE, STORE_VERSION_UNKNOWN
 */
export async function connect(deps: ConnectionDeps, owner: ConnectionOwner): Promise<Connection> {
  const { now, logger } = deps;
  const { keys, policy, target, wait, signal } = owner;
  const scripts = [...owner.scripts, ...Object.values(queueScripts), ...migrationScripts];
  const servers = await openServers(deps.servers, { scripts, now, probeKey: keys.probe("") });
  const texts = commandsOf(servers);
  const resolved = resolveServersOptions(deps.servers);
  const watch = new ServerWatch(
    {
      servers: texts,
      keys,
      layout: "packed",
      policy,
      topologyRefusal: () => servers.topologyRefusal,
      isPrimary: (address) => isPrimaryAt(address, resolved),
      discover: () => discoverTopology(resolved),
    },
    deps,
  );
  const { guard } = watch;
  try {
    await Promise.all([
      guard.look(),
      ...servers.primaries().map((one) => assertAllowed({ servers: texts, keys }, one, resolved)),
    ]);
    const commands = new BinaryCommands(servers, guard.copies, () => void guard.look());
    const stateKey = `${keys.prefix}:migration:{${manifestTag}}`;
    const refusal = (): string | undefined => guard.refusal?.reason;
    const migration = new Migration({
      servers,
      commands,
      keys,
      stateKey,
      target,
      refusal,
      now,
      wait,
      logger,
    });
    const begins = await needsMigration({
      servers: texts,
      keys,
      now,
      wait: (ms) => wait(ms, signal),
      migrates: deps.migrates ?? false,
      cluster: deps.cluster?.() ?? "",
      formerWriter: deps.lastWrites?.writer,
    });
    // The progress is recorded first. Otherwise a crash could leave new marks, and nothing that points to the old keys.
    if (begins) await watch.checkCommands().then(() => migration.begin());
    await watch.start();
    const queue = new ReportQueue(
      { servers, keys, consumer: randomBytes(8).toString("hex"), guard },
      deps.queue,
    );
    return { servers, commands, watch, queue, migration };
  } catch (error) {
    await servers.close();
    throw error;
  }
}
