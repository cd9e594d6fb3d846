import type { VerifyResult } from "@mon/store/internal";
import {
  type Backend,
  type Reserve,
  type ReserveDeps,
  type SharingTimes,
  type Storage,
  type VerifyDeps,
  verifySegments,
} from "@mon/store-engine/internal";
import type { ServersOptions } from "../options.ts";
import { openServers } from "../servers/redis-servers.ts";
import type { Script } from "../servers/script.ts";
import type { Servers } from "../servers/servers.ts";
import { BinaryCommands } from "./binary-commands.ts";
import { DeleteNotices, noticeScripts } from "./delete-notices.ts";
import { EngineKeys } from "./engine-keys.ts";
import { Manifest, manifestScripts, type StoreAccess } from "./manifest.ts";
import { type BlobPolicy, RedisBlobs } from "./redis-blobs.ts";
import { journalScripts, RedisJournals } from "./redis-journals.ts";
import { logScripts } from "./redis-log.ts";
import { RedisRecords, recordScripts } from "./redis-records.ts";
import { defaultTimes, sharingOf } from "./redis-sharing.ts";

export interface RedisBackendDeps {
  readonly servers: ServersOptions;
  readonly now: () => number;
  /** The prefix of all keys. Default `monitor`. */
  readonly prefix?: string;
  /** The number of servers, primary included, that must have a write. Default 1. */
  readonly copies?: number;
  readonly times?: Partial<SharingTimes>;
  /** Connects and applies the policies of a complete store. Without it, no key expires, and nothing checks the servers. */
  readonly services?: StoreServices;
}

export interface StoreServices extends BlobPolicy, Pick<Backend, "createReserve"> {
  /** Returns how long a new journal must last, or infinity. */
  journalLifetimeMs(): number;
  /** @param scripts - those of the back end */
  connect(
    scripts: readonly Script[],
  ): Promise<{ readonly servers: Servers; readonly commands: BinaryCommands }>;
  /** Reads what the policies need from the manifest's slot. It is called before each opening. */
  prepare(): Promise<void>;
}

/** What outlasts the openings of a store. */
interface Connected extends StoreAccess {
  readonly servers: Servers;
  readonly blobs: RedisBlobs;
}

/** Keeps the journals, blobs and records of the storage engine in Redis. */
export class RedisBackend implements Backend {
  readonly location: string;
  readonly #deps: RedisBackendDeps;
  readonly #keys: EngineKeys;
  #connected: Connected | undefined;

  /** @throws {RangeError} if the prefix is invalid */
  constructor(deps: RedisBackendDeps) {
    const { prefix = "monitor" } = deps;
    this.location = `the keys ${prefix}:* in Redis`;
    this.#deps = deps;
    this.#keys = new EngineKeys(prefix);
  }

  async open(): Promise<Storage> {
    this.#connected ??= await this.#connect();
    const connected = this.#connected;
    const { services, times } = this.#deps;
    await services?.prepare();
    const lifetimeMs = (): number => services?.journalLifetimeMs() ?? Number.POSITIVE_INFINITY;
    const journals = new RedisJournals(connected, lifetimeMs);
    const notices = this.#isCluster ? new DeleteNotices(connected, lifetimeMs) : undefined;
    const shared = sharingOf({ ...connected, journals, notices, times: { ...defaultTimes, ...times } });
    return { database: new RedisRecords(connected), journals, blobs: connected.blobs, shared };
  }

  /** The other shards of a cluster are watched and serve the queue while the manifest's is down. */
  get canOpenLater(): boolean {
    return this.#isCluster;
  }

  get #isCluster(): boolean {
    return this.#connected?.servers.deployment === "cluster";
  }

  async #connect(): Promise<Connected> {
    const { now, copies = 1 } = this.#deps;
    const scripts = [
      ...manifestScripts,
      ...logScripts,
      ...recordScripts,
      ...journalScripts,
      ...noticeScripts,
    ];
    const watched = await this.#deps.services?.connect(scripts);
    const servers = watched?.servers ?? (await openServers(this.#deps.servers, { scripts, now }));
    const commands = watched?.commands ?? new BinaryCommands(servers, copies);
    const access = { commands, keys: this.#keys, manifest: new Manifest(commands, this.#keys) };
    return { ...access, servers, blobs: new RedisBlobs(access, now, this.#deps.services) };
  }

  async assertCanOpen(): Promise<void> {
    await this.#connected?.manifest.probe();
  }

  /** Counts only the segments. */
  async bytes(): Promise<number> {
    return this.#connected?.blobs.bytes ?? 0;
  }

  verify({ contents, pace }: VerifyDeps): Promise<VerifyResult> {
    return verifySegments(contents, pace);
  }

  createReserve(deps: ReserveDeps): Reserve | undefined {
    return this.#deps.services?.createReserve(deps);
  }

  /** Disconnects. Idempotent. */
  async close(): Promise<void> {
    this.#connected?.blobs.close();
    await this.#connected?.servers.close();
  }
}
