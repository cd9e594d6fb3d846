import type { Redis } from "ioredis";
import type { ServerAddress } from "../wire/link.ts";
import { clockSkewOf, instantOfTime } from "./clock-skew.ts";
import type { ServerFacts } from "./facts.ts";
import { ServerError } from "./server-error.ts";
import { nameOf } from "./server-links.ts";

/** The oldest server that has all that is used. */
const versionMin = [6, 2] as const;

/** The fields of an INFO reply. */
export type Info = ReadonlyMap<string, string>;

export function infoFrom(text: string): Info {
  const lines = text.split("\r\n").filter((line) => line.includes(":"));
  return new Map(
    lines.map((line) => {
      const colon = line.indexOf(":");
      return [line.slice(0, colon), line.slice(colon + 1)];
    }),
  );
}

/** What kind of server it says it is, in the words of the configuration. */
const modes: Readonly<Record<string, string>> = {
  standalone: "a single server",
  sentinel: "a sentinel",
  cluster: "a node of a cluster",
};

/** The mode that a server must be in for each kind of deployment. */
export type Mode = "standalone" | "sentinel" | "cluster";

/**
 * Checks that a server is of the kind that the configuration takes it for, and new enough.
 *
 * @throws {ServerError} STORE_UNUSABLE, naming what was expected and what came
 */
export function assertMode(address: ServerAddress, info: Info, expected: Mode): void {
  // Valkey has another name for it from version 8 on.
  const mode = info.get("redis_mode") ?? info.get("server_mode") ?? "standalone";
  if (mode !== expected) {
    const hint = { standalone: "url", sentinel: "sentinels and masterName", cluster: "cluster nodes" }[mode];
    throw mismatch(
      address,
      `expected ${modes[expected]}, got ${modes[mode] ?? mode}; that is configured as ${hint ?? "nothing known"}`,
    );
  }
  // Valkey says here which Redis it does as much as.
  const version = info.get("redis_version") ?? "0";
  const [major = 0, minor = 0] = version.split(".").map(Number);
  if (major < versionMin[0] || (major === versionMin[0] && minor < versionMin[1]))
    throw mismatch(address, `expected version ${versionMin.join(".")} or later, got ${version}`);
}

/** Whether a server says that it is a replica: by the old word or the new one. */
export function isReplica(info: Info): boolean {
  const role = info.get("role");
  return role === "slave" || role === "replica";
}

/** Whether a server says that it is a primary; a sentinel says nothing of the kind. */
export function isPrimary(info: Info): boolean {
  const role = info.get("role");
  return role === "master" || role === "primary";
}

/** Replicas that a primary has in sync. */
export function replicasInSync(info: Info): number {
  return [...info].filter(([name, value]) => /^(slave|replica)\d+$/.test(name) && /state=online/.test(value))
    .length;
}

/** @throws {ServerError} STORE_UNUSABLE for a replica, naming its primary */
export function assertPrimary(address: ServerAddress, info: Info): void {
  if (isReplica(info)) throw mismatch(address, replicaProblem(info));
}

/** Why a connection is closed when its server responds with READONLY. */
export const demotedReason = "it has become a replica: name the new primary, or promote this server again";

/** Says that a server is a replica, and what to do about it. */
export function replicaProblem(info: Info): string {
  return `it is a replica of ${info.get("master_host")}:${info.get("master_port")}: name the primary`;
}

function mismatch(address: ServerAddress, message: string): ServerError {
  const facts = { fault: "mismatch", isRetryable: false, isInDoubt: false } as const;
  return new ServerError("STORE_UNUSABLE", `redis at ${nameOf(address)}: ${message}`, facts);
}

/**
 * What a primary says of itself; what its user may not ask is undefined.
 *
 * @param now - this clock, milliseconds since the Unix epoch
 */
export async function factsOf(redis: Redis, address: ServerAddress, now: () => number): Promise<ServerFacts> {
  const askedAtMs = now();
  const serverMs = instantOfTime(await redis.time());
  const clockSkewMs = clockSkewOf(serverMs, askedAtMs, now());
  const info = infoFrom(await redis.info());
  const setting = async (name: string): Promise<string | undefined> => {
    try {
      // The types know no reply to CONFIG GET.
      const [, value] = (await redis.config("GET", name)) as string[];
      return value;
    } catch {
      // Managed servers, and users with few rights, have no CONFIG; what INFO says must do.
      return undefined;
    }
  };
  const [appendFsync, save, minReplicas] = await Promise.all([
    setting("appendfsync"),
    setting("save"),
    setting("min-replicas-to-write"),
  ]);
  return {
    address,
    name: nameOf(address),
    version: info.get("valkey_version") ?? info.get("redis_version") ?? "",
    replicas: replicasInSync(info),
    appendOnly: info.get("aof_enabled") === "1",
    appendFsync: appendFsync as ServerFacts["appendFsync"],
    save,
    maxMemoryBytes: Number(info.get("maxmemory") ?? 0),
    evictionPolicy: info.get("maxmemory_policy") ?? "unknown",
    minReplicasToWrite: minReplicas === undefined ? undefined : Number(minReplicas),
    clockSkewMs,
  };
}
