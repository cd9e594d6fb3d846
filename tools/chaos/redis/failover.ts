import { setTimeout as delay } from "node:timers/promises";
import type { RedisServer } from "../../harness/redis/redis-server.ts";
import { until } from "../../harness/until.ts";
import { admin, type FaultContext, pick, primariesOf, replicasInSync } from "./fault-context.ts";

/** SIGKILL of a primary; it comes back, empty, when another has taken its place. */
export async function killPrimary(context: FaultContext): Promise<void> {
  const old = pick(context, primariesOf(context));
  await old.kill();
  context.note("primaries killed");
  const successor = await anotherPrimary(context, old);
  await old.start();
  await follow(context, old, successor);
}

/** SIGSTOP of a primary, which goes on where it was when another has taken its place. */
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

/** SIGSTOP of a primary that ends before anybody takes it for dead. */
export async function blinkPrimary(context: FaultContext): Promise<void> {
  const primary = pick(context, primariesOf(context));
  primary.signal("SIGSTOP");
  context.note("primaries paused shortly");
  await delay(100 + context.random() * 300);
  primary.signal("SIGCONT");
}

/** Waits until a server that was replica is primary. */
async function anotherPrimary(context: FaultContext, old: RedisServer): Promise<RedisServer> {
  const before = new Set(primariesOf(context));
  const successors = (): RedisServer[] => primariesOf(context).filter((server) => !before.has(server));
  await until("another primary", () => !primariesOf(context).includes(old) && successors().length > 0);
  return successors()[0]!;
}

/** Makes a server that was primary a replica: a cluster does it by itself, sentinels would some ten seconds later. */
async function follow(context: FaultContext, old: RedisServer, successor: RedisServer): Promise<void> {
  if (context.deployment.kind === "sentinel")
    await admin(old, "REPLICAOF", "127.0.0.1", String(successor.port));
  await replicasInSync(context);
}
