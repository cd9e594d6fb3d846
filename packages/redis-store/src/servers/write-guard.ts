import { setTimeout as delay } from "node:timers/promises";
import type { Durability, WriteFate } from "@mon/store";
import type { ServerAddress } from "../wire/link.ts";
import { type Copies, copiesOn } from "./copies.ts";
import { InSyncReplicas } from "./in-sync-replicas.ts";
import { type Info, infoFrom } from "./inspection.ts";
import type { ServerCommands } from "./server-commands.ts";
import type { Primary } from "./servers.ts";

/** What a store demands of its servers before it acknowledges a write. */
export interface WritePolicy {
  /** A fixed number of servers that must have a write. By default, these are the primary and its replicas that are in sync. */
  readonly copies?: number | undefined;
  readonly acceptsLoss?: boolean;
  readonly requiresPersistence?: boolean;
}

export interface WriteGuardDeps {
  readonly servers: ServerCommands;
  /** Asks a server whether it is a primary. It never rejects. */
  readonly isPrimary: (address: ServerAddress) => Promise<boolean>;
  /** Called before writes stop waiting for a replica. It must not reject. */
  readonly onReplicaLost?: () => Promise<void>;
  /** Called with each reading of a primary's `evicted_keys`, and the id of its process. */
  readonly onEvictedKeys?: (server: string, runId: string, evictedKeys: number) => void;
}

/** The memory of a primary, as its `maxmemory` counts it. */
export interface ServerMemory {
  readonly name: string;
  readonly usedBytes: number;
  readonly maxBytes: number;
}

/** What is known of one primary's process. */
interface PrimaryState {
  readonly info: Info;
  readonly replicas: InSyncReplicas;
  /** The primary and the replicas that writes wait for. */
  readonly copies: number;
  /** Until this monotonic time, writes keep waiting for a replica that has been promoted. */
  readonly failoverEndMs: number;
}

const intervalMs = 1_000;
/** How long a primary, and a replica that has left it, may take to respond. */
const timeoutMs = 1_000;
/** How long the store may take to learn of a failover. If it has not by then, the replica was only detached. */
const failoverMsMax = 9_000;
const sections = ["server", "memory", "persistence", "stats", "replication"].map(
  (section) => ["INFO", section] as const,
);

/**
 * Decides whether the servers can keep what they acknowledge, and how many replicas a write waits for. It reads each primary's INFO
 * once a second, which managed services also allow.
 */
export class WriteGuard {
  readonly copies: Copies;
  readonly #policy: WritePolicy;
  readonly #deps: WriteGuardDeps;
  /** By the name of the primary. */
  readonly #states = new Map<string, PrimaryState>();
  /** The running check of each primary, and the one that follows it. */
  readonly #running = new Map<string, Promise<void>>();
  readonly #next = new Map<string, Promise<void>>();
  /** The tags of the shards that have had a replica. */
  readonly #replicated = new Set<string>();
  #timer: NodeJS.Timeout | undefined;
  readonly #onChanged = (): void => void this.look();

  constructor(policy: WritePolicy, deps: WriteGuardDeps) {
    this.#policy = policy;
    this.#deps = deps;
    const count = (server: string): number => this.#states.get(server)?.copies ?? 1;
    const recount = async (server: string): Promise<number> => {
      const before = count(server);
      await this.#lookAt(server);
      // A server that has been replaced meanwhile cannot tell which replicas the write needed.
      return this.#states.get(server)?.copies ?? Math.max(before, 2);
    };
    this.copies = policy.copies ?? { count, recount };
  }

  /** Runs the first check, and starts the periodic ones. */
  async start(): Promise<void> {
    this.close();
    this.#deps.servers.on("changed", this.#onChanged);
    this.#timer = setInterval(this.#onChanged, intervalMs).unref();
    await this.look();
  }

  close(): void {
    clearInterval(this.#timer);
    this.#deps.servers.off("changed", this.#onChanged);
  }

  /** Checks all primaries. One that does not respond keeps its state. It never rejects. */
  async look(): Promise<void> {
    const primaries = this.#deps.servers.primaries();
    for (const name of this.#states.keys())
      if (!primaries.some((primary) => primary.name === name)) this.#states.delete(name);
    await Promise.all(primaries.map(({ name }) => this.#lookAt(name)));
  }

  /** The reasons why writes are refused, each with its remedy. Any primary may hold the index of a host that is on another. */
  get refusals(): string[] {
    if (this.#policy.acceptsLoss) return [];
    return this.#deps.servers.primaries().flatMap((primary) => {
      const { name, tag } = primary;
      const info = this.#states.get(name)?.info;
      if (info === undefined) return [];
      const policy = info.get("maxmemory_policy") ?? "noeviction";
      const evicts = policy !== "noeviction" && Number(info.get("maxmemory")) > 0;
      const expectsReplica = this.#policy.copies === undefined && this.#replicated.has(tag);
      const problems = [
        evicts &&
          `has maxmemory-policy ${policy}, so it deletes acknowledged samples when it is full: run CONFIG SET maxmemory-policy noeviction`,
        this.hasOnlyCopy(name) &&
          !expectsReplica &&
          "has appendonly no, and writes wait for no replica, so a restart loses acknowledged samples: run CONFIG SET appendonly yes",
      ];
      return problems.flatMap((problem) =>
        problem
          ? `redis at ${name} ${problem}, then CONFIG REWRITE, or set store.redis.acceptsLoss to true`
          : [],
      );
    });
  }

  /** The result of every write while the servers are refused; otherwise undefined. */
  get refusal(): (WriteFate & { status: "retry" }) | undefined {
    const [reason] = this.refusals;
    return reason === undefined ? undefined : { status: "retry", reason, retryDelayMs: 2 * intervalMs };
  }

  /** Whether persistence is required, and a primary would have the only copy of a write, in memory. */
  hasOnlyCopy(server: string): boolean {
    const { requiresPersistence = false, acceptsLoss = false } = this.#policy;
    return requiresPersistence && !acceptsLoss && this.#isVolatile(server);
  }

  /** The last readings of the primaries that have a `maxmemory`. */
  get memory(): ServerMemory[] {
    return Array.from(this.#states, ([name, { info }]) => {
      const number = (field: string): number => Number(info.get(field) ?? 0);
      return {
        name,
        usedBytes: number("used_memory") - number("mem_not_counted_for_evict"),
        maxBytes: number("maxmemory"),
      };
    }).filter(({ maxBytes }) => maxBytes > 0);
  }

  /** The lowest number of servers that a write to any primary waits for. */
  get copiesMin(): number {
    const counts = this.#deps.servers.primaries().map(({ name }) => copiesOn(name, this.copies));
    return counts.length === 0 ? 1 : Math.min(...counts);
  }

  /** The durability of a write to the least durable primary. */
  get durability(): Durability {
    return [...this.#states.keys()].some((server) => this.#isVolatile(server)) ? "memory" : "process";
  }

  /** Lowers the durability of the results that may be in the memory of one server only. */
  withDurability(results: readonly WriteFate[]): readonly WriteFate[] {
    if (this.durability === "process") return results;
    return results.map((result) =>
      result.status === "stored" && result.copies === 1 ? { ...result, durability: "memory" } : result,
    );
  }

  /** A proxy that hides the field `aof_enabled` is trusted. */
  #isVolatile(server: string): boolean {
    return this.#states.get(server)?.info.get("aof_enabled") === "0" && copiesOn(server, this.copies) === 1;
  }

  /** Resolves after a check that began after this call. */
  #lookAt(server: string): Promise<void> {
    const running = this.#running.get(server);
    if (running === undefined) {
      const look = this.#read(server).finally(() => this.#running.delete(server));
      this.#running.set(server, look);
      return look;
    }
    const next =
      this.#next.get(server) ??
      running.then(() => {
        this.#next.delete(server);
        return this.#lookAt(server);
      });
    this.#next.set(server, next);
    return next;
  }

  async #read(server: string): Promise<void> {
    const { servers } = this.#deps;
    const primary = servers.primaries().find(({ name }) => name === server);
    if (primary === undefined) return;
    const signal = AbortSignal.timeout(timeoutMs);
    // The health check reports a primary that does not respond.
    const replies = await servers.read(primary.tag, sections, { signal }).catch(() => undefined);
    if (replies !== undefined) await this.#update(primary, infoFrom(replies.join("\r\n")));
  }

  async #update({ name, tag, address }: Primary, info: Info): Promise<void> {
    const { isPrimary, onReplicaLost, onEvictedKeys } = this.#deps;
    const runId = info.get("run_id") ?? "";
    const known = this.#states.get(name);
    const before = (known?.info.get("run_id") ?? "") === runId ? known : undefined;
    const replicas = before?.replicas ?? new InSyncReplicas();
    const left = replicas.update(info, address, performance.now());
    let copies = 1 + replicas.members.length;
    let failoverEndMs = before?.failoverEndMs ?? 0;
    if (before !== undefined && copies < before.copies && this.#policy.copies === undefined) {
      // A replica also leaves when it is promoted. What the old primary acknowledged after that would be lost.
      const answers = left.map((one) =>
        Promise.race([isPrimary(one), delay(timeoutMs, false, { ref: false })]),
      );
      if ((await Promise.all(answers)).includes(true)) failoverEndMs = performance.now() + failoverMsMax;
      if (performance.now() < failoverEndMs) copies = before.copies;
      else await onReplicaLost?.();
    }
    // Only a server that has had a replica, or has been one, keeps a backlog.
    if (copies > 1 || info.get("repl_backlog_active") === "1") this.#replicated.add(tag);
    this.#states.set(name, { info, replicas, copies, failoverEndMs });
    onEvictedKeys?.(name, runId, Number(info.get("evicted_keys") ?? 0));
  }
}
