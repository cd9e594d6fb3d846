import type { PlainRedisStore, RedisStore } from "@mon/redis-store";
import type { RedisLayout } from "@mon/redis-store/internal";
import { StoreError } from "@mon/store";
import { Redis } from "ioredis";
import type { RedisDeployment } from "../../harness/redis/deployment.ts";
import type { RedisServer } from "../../harness/redis/redis-server.ts";
import { until } from "../../harness/until.ts";
import { SetupError } from "../../setup.mjs";
import type { ReportLedger } from "./report-ledger.ts";
import type { ReportedStore } from "./reported-store.ts";
import type { Workload } from "./workload.ts";

/** What a scenario needs to inject a fault. */
export interface FaultContext<Store extends ReportedStore = RedisStore | PlainRedisStore> {
  readonly deployment: RedisDeployment;
  readonly layout: RedisLayout;
  /** The prefix of all keys of the round. */
  readonly prefix: string;
  readonly store: Store;
  readonly ledger: ReportLedger;
  readonly workload: Workload;
  /** Returns a seeded random number from 0 to below 1. */
  readonly random: () => number;
  /** Counts an injected fault or another event by name. */
  readonly note: (what: string, count?: number) => void;
  /** Reports a violation. */
  readonly alarm: (text: string) => void;
  /** The warnings that the store has logged. */
  readonly warnings: readonly string[];
}

/** What a scenario has before the store is opened. */
export type PreparationContext = Pick<FaultContext, "deployment" | "ledger" | "random" | "note">;

/** Flushes the journal of the store and merges. It tries again while the store is unavailable. */
export async function flush({ store, note }: FaultContext): Promise<void> {
  const isFlushed = (): Promise<boolean> =>
    store.pack(Number.MAX_SAFE_INTEGER).then(
      () => true,
      (error: unknown) => {
        if (error instanceof StoreError && error.code === "STORE_UNAVAILABLE") return false;
        throw error;
      },
    );
  await until("a flush", isFlushed, 60_000);
  note("flushes");
}

/** Sends a command directly to one server, bypassing the code under test. */
export async function admin(server: RedisServer, ...parts: string[]): Promise<unknown> {
  const redis = new Redis({
    host: "127.0.0.1",
    port: server.port,
    lazyConnect: true,
    maxRetriesPerRequest: 0,
  });
  redis.on("error", () => {
    // The command's promise rejects with the same error.
  });
  try {
    await redis.connect();
    return await redis.call(parts[0]!, ...parts.slice(1));
  } finally {
    redis.disconnect();
  }
}

/** The servers that take writes, as the store sees it. */
export function primariesOf({ deployment, store }: FaultContext): RedisServer[] {
  return (store.servers?.primaries() ?? []).map(({ address }) => {
    const server = deployment.servers.find(({ port }) => port === address.port);
    if (server === undefined)
      throw new SetupError(`port ${address.port} is not of a server of the deployment`);
    return server;
  });
}

/** Picks a seeded random item. */
export function pick<T>({ random }: FaultContext, all: readonly T[]): T {
  return all[Math.floor(random() * all.length)]!;
}

/** Waits until every primary has its expected number of replicas, all in sync. */
export async function replicasInSync(context: FaultContext): Promise<void> {
  const { deployment } = context;
  const replicas = { standalone: 0, sentinel: 2, cluster: 1 }[deployment.kind];
  const shards = deployment.kind === "cluster" ? 3 : 1;
  await until(`${replicas} replicas in sync with each primary`, async () => {
    const primaries = primariesOf(context);
    if (primaries.length !== shards) return false;
    const infos = await Promise.all(
      primaries.map((server) => admin(server, "INFO", "replication").catch(() => "")),
    );
    return infos.every((info) => {
      const text = String(info);
      return /role:master/.test(text) && (text.match(/state=online/g)?.length ?? 0) === replicas;
    });
  });
}
