import type { Redis } from "ioredis";
import type { ServerAddress } from "../wire/link.ts";
import { clockSkewOf, instantOfTime } from "./clock-skew.ts";
import type { ServerFacts } from "./facts.ts";
import { ServerError } from "./server-error.ts";
import { nameOf } from "./server-links.ts";

/** The oldest Redis version that has all the commands that the store uses. */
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

/** Descriptions of the server modes, for error messages. */
const modes: Readonly<Record<string, string>> = {
  standalone: "a single server",
  sentinel: "a sentinel",
  cluster: "a node of a cluster",
};

/** The mode that a server must be in for each kind of deployment. */
export type Mode = "standalone" | "sentinel" | "cluster";

/**
 * Checks that a server runs in the configured mode and has a supported version.
 *
 * @throws {ServerError} STORE_UNUSABLE, with the expected and the actual value
 */
export function assertMode(address: ServerAddress, info: Info, expected: Mode): void {
  // Valkey 8 and newer call this field `server_mode`.
  const mode = info.get("redis_mode") ?? info.get("server_mode") ?? "standalone";
  if (mode !== expected) {
    const hint = { standalone: "url", sentinel: "sentinels and masterName", cluster: "cluster nodes" }[mode];
    throw mismatch(
      address,
      `expected ${modes[expected]}, got ${modes[mode] ?? mode}; that is configured as ${hint ?? "nothing known"}`,
    );
  }
  // Valkey reports in this field the Redis version that it is compatible with.
  const version = info.get("redis_version") ?? "0";
  const [major = 0, minor = 0] = version.split(".").map(Number);
  if (major < versionMin[0] || (major === versionMin[0] && minor < versionMin[1]))
    throw mismatch(address, `expected version ${versionMin.join(".")} or later, got ${version}`);
}

/** Whether a server reports the role of a replica, under its old or its new name. */
export function isReplica(info: Info): boolean {
  const role = info.get("role");
  return role === "slave" || role === "replica";
}

/** Whether a server reports the role of a primary. A sentinel reports no role. */
export function isPrimary(info: Info): boolean {
  const role = info.get("role");
  return role === "master" || role === "primary";
}

/** The default of `min-replicas-max-lag`. A replica that hangs or is cut off stays online for a minute, but its lag grows. */
const lagSecondsMax = 10;

/** Returns the number of a primary's replicas that are online, and have responded recently. */
export function replicasInSync(info: Info): number {
  return onlineReplicas(info).filter(isInSync).length;
}

/** Returns `host:port` of the replicas that {@link replicasInSync} counts. */
export function replicaNamesInSync(info: Info, primaryName: string): string[] {
  const primary = { host: primaryName.replace(/:\d+$/, ""), port: 0 };
  return onlineReplicas(info)
    .filter(isInSync)
    .map((line) => replicaAddress(line, primary))
    .map(({ host, port }) => `${host}:${port}`);
}

function isInSync(line: string): boolean {
  return Number(/\blag=(\d+)/.exec(line)?.[1] ?? 0) <= lagSecondsMax;
}

/** Returns the addresses of a primary's replicas that are online. A loopback address means the primary's own machine. */
export function replicaAddresses(info: Info, primary: ServerAddress): ServerAddress[] {
  return onlineReplicas(info)
    .map((line) => replicaAddress(line, primary))
    .filter(({ port }) => port > 0);
}

/** Returns the address in one of {@link onlineReplicas}. The port is 0 if the replica has announced none. */
export function replicaAddress(line: string, primary: ServerAddress): ServerAddress {
  const [, host = "", port = 0] = /\bip=([^,]+),port=(\d+)/.exec(line) ?? [];
  return { host: host === "127.0.0.1" || host === "::1" ? primary.host : host, port: Number(port) };
}

/** Returns the description of each replica that is online. */
export function onlineReplicas(info: Info): string[] {
  return [...info].flatMap(([name, value]) =>
    /^(slave|replica)\d+$/.test(name) && /state=online/.test(value) ? value : [],
  );
}

/** @throws {ServerError} STORE_UNUSABLE for a replica, naming its primary */
export function assertPrimary(address: ServerAddress, info: Info): void {
  if (isReplica(info)) throw mismatch(address, replicaProblem(info));
}

/** Why a connection is closed when its server responds with READONLY. */
export const demotedReason = "it has become a replica: name the new primary, or promote this server again";

/** Returns the error message, with the remedy, for a server that is a replica. */
export function replicaProblem(info: Info): string {
  return `it is a replica of ${info.get("master_host")}:${info.get("master_port")}: name the primary`;
}

function mismatch(address: ServerAddress, message: string): ServerError {
  const facts = { fault: "mismatch", isRetryable: false, isInDoubt: false } as const;
  return new ServerError("STORE_UNUSABLE", `redis at ${nameOf(address)}: ${message}`, facts);
}

/**
 * Reads the settings and state of a primary. Settings that the user may not read are undefined.
 *
 * @param now - the local clock, in milliseconds since the Unix epoch
 */
export async function factsOf(redis: Redis, address: ServerAddress, now: () => number): Promise<ServerFacts> {
  const askedAtMs = now();
  const serverMs = instantOfTime(await redis.time());
  const clockSkewMs = clockSkewOf(serverMs, askedAtMs, now());
  const info = infoFrom(await redis.info());
  const [appendFsync, save, minReplicas] = await Promise.all([
    settingOf(redis, "appendfsync"),
    settingOf(redis, "save"),
    settingOf(redis, "min-replicas-to-write"),
  ]);
  // INFO has this field only while min-replicas-to-write is in effect.
  const impliedMinReplicas = info.has("min_slaves_good_slaves") ? 1 : undefined;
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
    minReplicasToWrite: minReplicas === undefined ? impliedMinReplicas : Number(minReplicas),
    clockSkewMs,
  };
}

/** Returns a setting of a server; undefined if CONFIG is unavailable, as on managed servers and to restricted users. */
export function settingOf(redis: Redis, name: string): Promise<string | undefined> {
  // ioredis types the reply to CONFIG GET as unknown.
  return redis.config("GET", name).then(
    (reply) => (reply as string[])[1],
    () => undefined,
  );
}
