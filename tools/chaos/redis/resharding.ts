import { execFile } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import type { RedisServer } from "../../harness/redis/redis-server.ts";
import { until } from "../../harness/until.ts";
import { admin, type FaultContext, flush, pick, primariesOf, replicasInSync } from "./fault-context.ts";

/** The number of slots that a round migrates with individual commands. */
const slotsByHand = 6;
/** A slot moves two keys at a time, or more if that would take too many steps: the plain layout has a key for each report. */
const keysPerStepMin = 2;
const stepsMax = 6;
/** The number of slots that `redis-cli` moves to another primary and back. */
const slotsResharded = 500;

/**
 * Moves slots that are in use, a few keys at a time and with pauses, so that they are split between two servers while hosts report. The
 * packed layout also flushes meanwhile.
 */
export async function migrateSlots(context: FaultContext): Promise<void> {
  for (let i = 0; i < slotsByHand; i++) {
    const tag = await tagInUse(context, i);
    const primaries = primariesOf(context);
    const slot = String(await admin(primaries[0]!, "CLUSTER", "KEYSLOT", tag));
    const source = await ownerOf(primaries, Number(slot));
    const target = pick(
      context,
      primaries.filter((server) => server !== source),
    );
    const sourceId = String(await admin(source, "CLUSTER", "MYID"));
    const targetId = String(await admin(target, "CLUSTER", "MYID"));
    await admin(target, "CLUSTER", "SETSLOT", slot, "IMPORTING", sourceId);
    await admin(source, "CLUSTER", "SETSLOT", slot, "MIGRATING", targetId);
    const keyCount = Number(await admin(source, "CLUSTER", "COUNTKEYSINSLOT", slot));
    const keysPerStep = Math.max(keysPerStepMin, Math.ceil(keyCount / stepsMax));
    for (;;) {
      await delay(10 + context.random() * 30);
      const keys = (await admin(source, "CLUSTER", "GETKEYSINSLOT", slot, String(keysPerStep))) as string[];
      if (keys.length === 0) break;
      await admin(source, "MIGRATE", "127.0.0.1", String(target.port), "", "0", "5000", "KEYS", ...keys);
      context.note("keys moved", keys.length);
      if (context.layout === "packed") await flush(context);
    }
    for (const server of [target, source, ...primaries])
      await admin(server, "CLUSTER", "SETSLOT", slot, "NODE", targetId);
    context.note("slots moved by hand");
  }
}

/** Returns the hash tag of a host or, in the packed layout, alternately of the manifest and of a segment. */
async function tagInUse(context: FaultContext, turn: number): Promise<string> {
  if (context.layout === "plain") return pick(context, context.ledger.hostIds);
  const pattern = `${context.prefix}:${turn % 2 === 0 ? "manifest" : "blob"}:*`;
  const keys = await Promise.all(primariesOf(context).map((server) => admin(server, "KEYS", pattern)));
  return /\{(.*?)\}/.exec(pick(context, (keys as string[][]).flat()))![1]!;
}

/** Moves a tenth of a primary's slots to another and back, as an operator does. */
export async function reshard(context: FaultContext): Promise<void> {
  const primaries = primariesOf(context);
  const source = pick(context, primaries);
  const target = pick(
    context,
    primaries.filter((server) => server !== source),
  );
  for (const [from, to] of [
    [source, target],
    [target, source],
  ] as const) {
    const [fromId, toId] = await Promise.all(
      [from, to].map(async (server) => String(await admin(server, "CLUSTER", "MYID"))),
    );
    await agrees(from);
    await redisCli(
      "reshard",
      addressOf(from),
      ...["--cluster-from", fromId!, "--cluster-to", toId!],
      ...["--cluster-slots", String(slotsResharded), "--cluster-yes"],
    );
    context.note("slots resharded", slotsResharded);
  }
  await agrees(source);
  await replicasInSync(context);
}

/** Waits until all nodes agree on the slot assignment, which they learn by gossip. */
async function agrees(server: RedisServer): Promise<void> {
  await until("a cluster that agrees who serves what", async () => {
    const report = await redisCli("check", addressOf(server)).catch(() => "");
    return (
      report.includes("All nodes agree about slots configuration") &&
      report.includes("All 16384 slots covered")
    );
  });
}

async function redisCli(...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)("redis-cli", ["--cluster", ...args], { maxBuffer: 1 << 28 });
  return stdout;
}

function addressOf({ port }: RedisServer): string {
  return `127.0.0.1:${port}`;
}

async function ownerOf(primaries: readonly RedisServer[], slot: number): Promise<RedisServer> {
  const shards = (await admin(primaries[0]!, "CLUSTER", "SLOTS")) as [number, number, [string, number]][];
  const port = shards.find(([first, last]) => first <= slot && slot <= last)?.[2][1];
  const owner = primaries.find((server) => server.port === port);
  if (owner === undefined) throw new Error(`no known primary serves slot ${slot}: port ${port}`);
  return owner;
}
