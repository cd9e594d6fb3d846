import fs from "node:fs";
import path from "node:path";
import { freePorts } from "../../harness/free-port.ts";
import { metricValue } from "../../harness/metrics-text.ts";
import { startCluster } from "../queries/fleet/cluster.ts";
import { redisContender, saveRedis, startRedisIn } from "../queries/fleet/redis.ts";
import { get, urlOf } from "../queries/fleet/run.ts";
import { type QueryServer, startMon, startPrometheus, startVictoriaMetrics } from "../queries/servers.ts";

export const serverKinds = ["mon", "redis", "victoria-metrics", "prometheus", "cluster"] as const;
export type ServerKind = (typeof serverKinds)[number];

export function isMon(kind: ServerKind): boolean {
  return kind !== "victoria-metrics" && kind !== "prometheus";
}

/** A history that is kept must not expire between runs. */
const retention = "365d";

export interface BusyServer extends QueryServer {
  /** The ids of the hosts that a cluster has marked as down, in order. */
  readonly downHosts?: readonly string[];
  /** Returns a cluster's Raft term, which each election raises. */
  term?(): Promise<number>;
  /** Stops the broker and writes the data of its Redis to the server's folder. Other servers keep their data there anyway. */
  save?(): Promise<void>;
}

/**
 * Starts a server without a cache of results.
 *
 * @param brokerSettings - apply only to mon
 */
export async function startServer(
  kind: ServerKind,
  folder: string,
  brokerSettings: readonly string[],
): Promise<BusyServer> {
  const settings = ["query.cacheBytesMax=0", `store.retentionMs=${retention}`, ...brokerSettings];
  fs.mkdirSync(folder, { recursive: true });
  switch (kind) {
    case "mon":
      return await startMon(folder, settings);
    case "redis":
      return await startOnRedis(folder, settings);
    case "cluster":
      return await startThreeBrokers(folder, settings);
    case "prometheus":
      return await startPrometheus(folder, [`--storage.tsdb.retention.time=${retention}`]);
    case "victoria-metrics":
      return await startVictoriaMetrics(folder, [
        "-search.disableCache",
        "-search.latencyOffset=0s",
        `-retentionPeriod=${retention}`,
      ]);
  }
}

async function startOnRedis(folder: string, settings: readonly string[]): Promise<BusyServer> {
  await using stack = new AsyncDisposableStack();
  const redis = stack.use(await startRedisIn(folder));
  const broker = stack.use(await redisContender(folder, redis, settings).start());
  const started = stack.move();
  return {
    pid: broker.pid,
    otherPids: [redis.servers[0]!.pid],
    port: broker.port,
    async save() {
      await broker[Symbol.asyncDispose]();
      await saveRedis(redis);
    },
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}

async function startThreeBrokers(folder: string, settings: readonly string[]): Promise<BusyServer> {
  // The members know each other by these ports, so the ports are kept with their data.
  const portsFile = path.join(folder, "peer-ports.json");
  if (!fs.existsSync(portsFile)) fs.writeFileSync(portsFile, JSON.stringify(await freePorts(3)));
  const peerPorts: number[] = JSON.parse(fs.readFileSync(portsFile, "utf8"));
  const downHosts: string[] = [];
  const cluster = await startCluster(path.join(folder, "brokers"), peerPorts, settings, {
    logged({ msg, hostId }) {
      if (msg === "a host is down") downHosts.push(String(hostId));
    },
  });
  const term = async (): Promise<number> =>
    metricValue(await get(`${urlOf(cluster)}/metrics`), "mon_raft_term");
  return { ...cluster, downHosts, term };
}
