import { setTimeout as delay } from "node:timers/promises";
import { putRequest } from "./load.ts";
import { openStreamConnection, type PutConnection } from "./put-connection.ts";
import { ServiceCluster } from "./service-cluster.ts";

/** The number of puts that are always in flight. */
const loadClients = 64;
/** How often a put is tried while there is no leader. */
const probeMs = 2;
/** How long a round runs before its leader dies. */
const calmMs = 300;
const giveUpMs = 30_000;

export interface FailoverOptions {
  readonly directory: string;
  readonly rounds: number;
  readonly progress: (text: string) => void;
}

/**
 * Repeatedly kills the leader under load, with default timeouts. Each killed member restarts on its data before the next
 * round.
 *
 * @returns for each round, the milliseconds from the kill until a put that was sent after it is acknowledged
 */
export async function measureFailovers({ directory, progress, rounds }: FailoverOptions): Promise<number[]> {
  await using cluster = await ServiceCluster.start(directory);
  const taken: number[] = [];
  for (let round = 1; round <= rounds; round++) {
    const ms = await failOver(cluster);
    taken.push(ms);
    progress(`failover ${round} of ${rounds}: ${ms.toFixed(0)} ms`);
    await cluster.restartKilled();
  }
  return taken;
}

async function failOver(cluster: ServiceCluster): Promise<number> {
  const connections = await Promise.all(cluster.followerPorts.map((port) => openStreamConnection(port)));
  const stopLoad = startLoad(connections);
  try {
    await delay(calmMs);
    const killedMs = performance.now();
    cluster.killLeader();
    return (await nextAcknowledgement(connections)) - killedMs;
  } finally {
    stopLoad();
    for (const connection of connections) connection.close();
  }
}

/** Starts clients that send to the followers, which forward puts to the leader. Returns a function that stops them. */
function startLoad(connections: readonly PutConnection[]): () => void {
  let isStopped = false;
  const put = putRequest("load");
  const client = (connection: PutConnection): void => {
    connection.put(put, (ok) => {
      if (isStopped) return;
      if (ok) client(connection);
      else void delay(probeMs).then(() => isStopped || client(connection));
    });
  };
  for (let at = 0; at < loadClients; at++) client(connections[at % connections.length]!);
  return () => {
    isStopped = true;
  };
}

/** Keeps sending puts to all members, without waiting for responses, until one is acknowledged. */
async function nextAcknowledgement(connections: readonly PutConnection[]): Promise<number> {
  const { promise, resolve } = Promise.withResolvers<number>();
  const put = putRequest("probe");
  const endMs = performance.now() + giveUpMs;
  let isAcknowledged = false;
  const done = (ok: boolean): void => {
    if (!ok || isAcknowledged) return;
    isAcknowledged = true;
    resolve(performance.now());
  };
  while (!isAcknowledged) {
    if (performance.now() > endMs) throw new Error(`waited ${giveUpMs} ms for a put to be acknowledged`);
    for (const connection of connections) connection.put(put, done);
    await Promise.race([promise, delay(probeMs)]);
  }
  return await promise;
}
