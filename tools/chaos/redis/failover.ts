import { setTimeout as delay } from "node:timers/promises";
import type { RedisServer } from "../../harness/redis/redis-server.ts";
import { until } from "../../harness/until.ts";
import { admin, type FaultContext, pick, primariesOf, replicasInSync } from "./fault-context.ts";

/** Kills a primary, and restarts it without data once a replica has been promoted. */
export async function killPrimary(context: FaultContext): Promise<void> {
  const old = pick(context, primariesOf(context));
  await old.kill();
  context.note("primaries killed");
  const successor = await anotherPrimary(context, old);
  await old.start();
  await follow(context, old, successor);
}

/** Pauses a primary with SIGSTOP, and resumes it once a replica has been promoted. */
export async function pausePrimary(context: FaultContext): Promise<void> {
  const old = pick(context, primariesOf(context));
  old.signal("SIGSTOP");
  context.note("primaries paused");
  let successor: RedisServer;
  try {
    successor = await anotherPrimary(context, old);
    await delay(context.random() * 500);
  } finally {
    old.signal("SIGCONT");
  }
  await follow(context, old, successor);
}

/** Pauses a primary too briefly to trigger a failover. */
export async function blinkPrimary(context: FaultContext): Promise<void> {
  const primary = pick(context, primariesOf(context));
  primary.signal("SIGSTOP");
  context.note("primaries paused shortly");
  await delay(100 + context.random() * 300);
  primary.signal("SIGCONT");
}

/** Waits until a replica has been promoted to primary. */
async function anotherPrimary(context: FaultContext, old: RedisServer): Promise<RedisServer> {
  const before = new Set(primariesOf(context));
  const successors = (): RedisServer[] => primariesOf(context).filter((server) => !before.has(server));
  await until("another primary", () => !primariesOf(context).includes(old) && successors().length > 0);
  return successors()[0]!;
}

/** Makes a former primary a replica. Redis Cluster does this automatically, but sentinels would take about ten seconds. */
async function follow(context: FaultContext, old: RedisServer, successor: RedisServer): Promise<void> {
  if (context.deployment.kind === "sentinel")
    await admin(old, "REPLICAOF", "127.0.0.1", String(successor.port));
  await replicasInSync(context);
}
