import { cpuSeconds } from "../cpu-time.ts";
import type { Cluster } from "./cluster.ts";
import { startEtcd } from "./etcd-cluster.ts";
import { fillKeys, type LoadResult, runLoad } from "./load.ts";
import { openStreamConnection, openUnaryConnection, type PutConnection, putPaths } from "./put-connection.ts";
import { ServiceCluster } from "./service-cluster.ts";

/** The server that is measured, and the kind of call. */
export type Lane = "etcd" | "mon stream" | "mon unary";
export const lanes: readonly Lane[] = ["etcd", "mon stream", "mon unary"];

/** One measurement of one lane. */
export interface PutVisit extends LoadResult {
  readonly lane: Lane;
  readonly clients: number;
  /** Processor time of all members. */
  readonly serverCpuSeconds: number;
}

export interface PutRaceOptions {
  readonly directory: string;
  readonly clients: readonly number[];
  readonly seconds: number;
  readonly warmSeconds: number;
  readonly rounds: number;
  readonly progress: (text: string) => void;
}

/** The warm-up time of each lane. */
const warmUpSeconds = 5;
const fillClients = 1_000;

/**
 * Sends puts to etcd and to the key-value service. Both run throughout, so the idle one's overhead is the same for all. The
 * lanes are measured in turn, in reverse order in every other round.
 */
export async function racePuts(options: PutRaceOptions): Promise<PutVisit[]> {
  const { clients, directory, progress, rounds } = options;
  await using etcd = await startEtcd(directory);
  await using mon = await ServiceCluster.start(directory);
  for (const [lane, cluster] of [
    ["etcd", etcd],
    ["mon stream", mon],
  ] as const) {
    const connection = await openConnection(lane, cluster.leaderPort, fillClients);
    await fillKeys(connection, fillClients).finally(() => connection.close());
  }
  progress("both have all keys");
  // Both servers are warmed up, so that the steady state is measured.
  for (const lane of lanes)
    await visitLane(lane, lane === "etcd" ? etcd : mon, 64, { ...options, seconds: warmUpSeconds });
  progress("both are warm");
  const visits: PutVisit[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const count of clients) {
      for (const lane of round % 2 === 0 ? lanes : lanes.toReversed()) {
        const visit = await visitLane(lane, lane === "etcd" ? etcd : mon, count, options);
        visits.push(visit);
        const rate = Math.round(visit.puts / visit.seconds).toLocaleString("en");
        progress(`round ${round + 1} of ${rounds}, ${lane}, ${count} clients: ${rate} puts/s`);
      }
    }
  }
  return visits;
}

async function visitLane(
  lane: Lane,
  cluster: Cluster,
  clients: number,
  { seconds, warmSeconds }: PutRaceOptions,
): Promise<PutVisit> {
  if (cluster instanceof ServiceCluster) await cluster.findLeader();
  const connection = await openConnection(lane, cluster.leaderPort, clients);
  try {
    await runLoad(connection, clients, warmSeconds);
    const cpuOf = (): number => cluster.pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
    const cpuBefore = cpuOf();
    const result = await runLoad(connection, clients, seconds);
    return { lane, clients, ...result, serverCpuSeconds: cpuOf() - cpuBefore };
  } finally {
    connection.close();
  }
}

async function openConnection(lane: Lane, port: number, clients: number): Promise<PutConnection> {
  switch (lane) {
    case "etcd":
      return await openUnaryConnection(port, putPaths.etcd, clients);
    case "mon unary":
      return await openUnaryConnection(port, putPaths.mon, clients);
    case "mon stream":
      return await openStreamConnection(port);
  }
}
