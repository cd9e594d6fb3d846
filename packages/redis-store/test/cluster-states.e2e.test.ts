import { setTimeout as delay } from "node:timers/promises";
import { blockStart, fragmentFromSamples, Kind, type WriteFate } from "@mon/store";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { RedisStore } from "../src/index.ts";
import { Script } from "../src/servers/script.ts";
import { commandsOf } from "../src/servers/server-commands.ts";
import { slotOf } from "../src/servers/slot.ts";
import { StoreMarks } from "../src/servers/store-marks.ts";
import { admin, batch, open, optionsOf, persist, send, serverAt, textOf } from "./support/servers.ts";
import { Migration, migrationOf } from "./support/slot-migration.ts";

let deployment: RedisDeployment;

beforeAll(async () => {
  deployment = await startDeployment("cluster", { downAfterMs: 1000 });
});

afterAll(async () => {
  await deployment?.stop();
});

function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Opens servers that refresh the topology only on a hint, and prepares the migration of one slot. */
async function openWithMigration(tag: string, scripts: readonly Script[] = [], redirectionsMax = 8) {
  const servers = await open(deployment, { redirectionsMax, refreshIntervalMs: 3_600_000 }, { scripts });
  return { servers, slot: slotOf(tag), migration: migrationOf(deployment, servers, tag) };
}

test("every slot's tag leads to it, as the cluster reckons", async () => {
  const servers = await open(deployment);
  expect(servers.deployment).toBe("cluster");
  const primaries = servers.primaries();
  expect(primaries).toHaveLength(3);
  for (const { tag, slots, address } of primaries) {
    expect(await admin(serverAt(deployment, address), "CLUSTER", "KEYSLOT", `x:{${tag}}`)).toBe(slots[0]![0]);
  }
  for (const tag of ["web-1", "a.b_c", "123456789", "x"])
    expect(await admin(deployment.servers[0]!, "CLUSTER", "KEYSLOT", `monitor:metrics:{${tag}}:1`)).toBe(
      slotOf(tag),
    );
});

test("batches for all primaries go out at once and come back in order", async () => {
  const servers = await open(deployment);
  const tags = Array.from({ length: 300 }, (_, i) => `h${i}`);
  const outcomes = await servers.send(
    tags.map((tag) => batch(tag, `SET k:{${tag}} ${tag}`, `GET k:{${tag}}`)),
  );
  expect(outcomes.map((outcome) => outcome.error ?? textOf(outcome.replies[1]!))).toEqual(tags);
});

test("every primary gets a mark of the same store, which goes where its slot goes (R27)", async () => {
  const [tag] = (await open(deployment)).primaries().map((primary) => primary.tag);
  const { servers, migration } = await openWithMigration(tag!);
  const deps = {
    servers,
    cluster: () => "",
    keyOf: (tag: string) => `monitor:meta:{${tag}}`,
    onEmptied: () => {},
  };
  const all = Array.from(
    { length: 3 },
    (_, i) => new StoreMarks({ ...deps, servers: commandsOf(servers), newStoreId: () => `store-${i}` }),
  );
  onTestFinished(() => {
    for (const marks of all) marks.close();
  });
  const reports = await Promise.all(all.map((marks) => marks.start()));
  const { store } = reports[0]!;
  expect(reports.map((report) => report.store)).toEqual([store, store, store]);
  for (const { address, tag } of servers.primaries())
    expect(textOf(await admin(serverAt(deployment, address), "GET", `monitor:meta:{${tag}}`))).toContain(
      store,
    );
  await migration.begin();
  await migration.finish();
  const source = `127.0.0.1:${migration.source.port}`;
  const firstTag = () => servers.primaries().find(({ name }) => name === source)?.tag;
  // A command for the moved slot triggers a refresh of the topology.
  await send(servers, tag!, [`SET x:{${tag}} 1`]);
  await until("the new topology", () => firstTag() !== tag);
  expect(await all[0]!.look()).toEqual({ store, emptied: [], marked: [source] });
});

test("copies are counted on the primary that has the slot (P1)", async () => {
  const servers = await open(deployment, { waitTimeoutMs: 200 });
  expect(await send(servers, "a", ["SET x:{a} 1"], { copies: 2 })).toMatchObject({
    replies: ["OK"],
    copies: 2,
  });
  expect(await send(servers, "a", ["SET x:{a} 1"], { copies: 3 })).toMatchObject({
    error: { fault: "too-few-copies", isInDoubt: true },
  });
});

test("replicas answer reads, and say how old they may be", async () => {
  const servers = await open(deployment);
  await send(servers, "a", ["SET x:{a} 7"], { copies: 2 });
  const [answer] = await servers.read([batch("a", "GET x:{a}")], { from: "replica" });
  expect(answer).toMatchObject({ replies: [bytesOf("7")] });
  expect(answer?.error === undefined && answer?.ageMs).toBeGreaterThan(0);
  // Three primaries with links for writes and for reads, and the replica that was asked.
  expect(new Set(servers.use().map(({ name }) => name)).size).toBe(4);
  expect(await servers.read([batch("a", "GET x:{a}")])).toMatchObject([{ ageMs: 0 }]);
});

test("ASK: what has left the slot's old server is done at the new one, the rest where it is", async () => {
  const { servers, migration } = await openWithMigration("ask");
  await send(servers, "ask", ["SET stays:{ask} 1", "SET moves:{ask} 1"]);
  await migration.begin();
  await migration.move("moves:{ask}");
  const lines = ["INCR stays:{ask}", "INCR moves:{ask}", "INCRBY moves:{ask} 2", "GET stays:{ask}"];
  const outcome = await send(servers, "ask", lines, { copies: 2 });
  expect(outcome).toMatchObject({
    replies: [2, 2, 4, bytesOf("2")],
    copies: 2,
  });
  // No key exists on both servers, so the migration can finish.
  await migration.finish();
  expect(await send(servers, "ask", ["GET stays:{ask}", "GET moves:{ask}"])).toMatchObject({
    replies: [bytesOf("2"), bytesOf("4")],
  });
});

test("MOVED: the batch is done at the slot's new server, the next goes there at once", async () => {
  const { servers, migration } = await openWithMigration("moved");
  await send(servers, "moved", ["SET x:{moved} 1"]);
  await migration.begin();
  await migration.finish();
  expect(await send(servers, "moved", ["INCR x:{moved}", "INCR x:{moved}"], { copies: 2 })).toMatchObject({
    replies: [2, 3],
    copies: 2,
  });
  await admin(migration.source, "CONFIG", "RESETSTAT");
  expect(await send(servers, "moved", ["INCR x:{moved}"])).toMatchObject({ replies: [4] });
  expect(textOf(await admin(migration.source, "INFO", "commandstats"))).not.toContain("cmdstat_incr:");
});

test("TRYAGAIN: a command on keys on both sides waits until the slot is whole again", async () => {
  const script = new Script("return redis.call('INCR', KEYS[1]) + redis.call('INCR', KEYS[2])");
  const { servers, migration } = await openWithMigration("both", [script], 64);
  await send(servers, "both", ["SET a:{both} 1", "SET b:{both} 1"]);
  await migration.begin();
  await migration.move("a:{both}");
  const lines = [`EVALSHA ${script.sha} 2 a:{both} b:{both}`];
  const impatient = await open(deployment, { redirectionsMax: 2 }, { scripts: [script] });
  const refused = await send(impatient, "both", lines);
  expect(refused.error).toMatchObject({ fault: "unserved", isRetryable: true });
  expect(refused.error?.message).toContain("TRYAGAIN");
  expect(refused.error?.message).toContain(`slot ${slotOf("both")} is being moved`);
  const pending = send(servers, "both", lines);
  await migration.finish();
  expect(await pending).toMatchObject({ replies: [4] });
});

test("the newest value of a host stays while the slot of the manifest is moving, also with several writers", async () => {
  const { migration } = await openWithMigration("m", [], 16);
  const blockStartMs = blockStart("h", Date.now());
  const store = new RedisStore({
    servers: optionsOf(deployment),
    now: () => blockStartMs + 1,
  });
  await store.open();
  onTestFinished(() => store.close());
  const write = async (offsetMs: number): Promise<WriteFate | undefined> => {
    const sample = { name: "a", labels: [], kind: Kind.gauge, value: offsetMs, flags: 0 };
    const [fate] = await store.write([fragmentFromSamples("h", blockStartMs + offsetMs, [sample])]);
    return fate;
  };
  for (const offsetMs of [60_001, 60_002]) expect(await write(offsetMs)).toMatchObject({ status: "stored" });
  await migration.begin();
  const [fate] = await Promise.all([write(60_003), write(60_004)]);
  expect(fate).toMatchObject({ status: "stored" });
  const [host] = await store.latest(["h"]);
  expect(host?.lastSeenMs).toBeGreaterThanOrEqual(blockStartMs + 60_003);
  await migration.finish();
});

test("a slot that moves on and on under load: nothing acknowledged is lost, nothing done twice that may not be", async () => {
  const { servers, migration } = await openWithMigration("load", [], 16);
  const acknowledged: number[] = [];
  let isMoving = true;
  const writing = (async () => {
    for (let i = 0; isMoving; i++) {
      const lines = [`HSET h${i % 7}:{load} ${i} ${i}`, `ZADD z:{load} ${i} ${i}`];
      const { error } = await send(servers, "load", lines);
      if (error === undefined) acknowledged.push(i);
      else {
        expect(error).toMatchObject({ isRetryable: true });
        await delay(error.retryDelayMs);
      }
    }
  })();
  const back = new Migration(slotOf("load"), [migration.target, migration.source], [migration.source]);
  for (const one of [migration, back, migration, back]) {
    await one.begin();
    await one.finish();
  }
  isMoving = false;
  await writing;
  const fields = new Set<string>();
  for (let n = 0; n < 7; n++) {
    const outcome = await send(servers, "load", [`HKEYS h${n}:{load}`]);
    if (outcome.error !== undefined) throw outcome.error;
    for (const field of outcome.replies[0] as Uint8Array[]) fields.add(textOf(field));
  }
  expect(acknowledged.length).toBeGreaterThan(10);
  expect(acknowledged.filter((i) => !fields.has(String(i)))).toEqual([]);
});

test("CLUSTERDOWN: a slot without a server is refused, and found again", async () => {
  const servers = await open(deployment);
  const slot = slotOf("down");
  await send(servers, "down", ["SET x:{down} 1"]);
  const [primary] = servers.primaries().filter(({ slots }) => slots.some(([a, b]) => a <= slot && slot <= b));
  const server = serverAt(deployment, primary!.address);
  await admin(server, "CLUSTER", "DELSLOTS", String(slot));
  onTestFinished(async () => {
    await admin(server, "CLUSTER", "ADDSLOTS", String(slot)).catch(() => {});
  });
  const outcome = await send(servers, "down", ["SET x:{down} 1"]);
  expect(outcome.error).toMatchObject({ fault: "unserved", isRetryable: true, isInDoubt: false });
  expect(outcome.error?.message).toContain("CLUSTERDOWN");
  await admin(server, "CLUSTER", "ADDSLOTS", String(slot));
  await persist(servers, "down", ["SET x:{down} 1"]);
});

test("SIGKILL of a primary: writers go on at its replica, and nothing with two copies is lost (P3)", async () => {
  const servers = await open(deployment);
  const { address, tag } = servers.primaries()[0]!;
  const other = servers.primaries()[1]!;
  const acknowledged: string[] = [];
  let isDead = false;
  const writing = (async () => {
    for (let i = 0; !isDead; i++) {
      const { error } = await send(servers, tag, [`SET k${i}:{${tag}} 1`], { copies: 2 });
      if (error === undefined) acknowledged.push(`k${i}:{${tag}}`);
      else await delay(error.retryDelayMs);
    }
  })();
  await until("some writes", () => acknowledged.length > 50);
  await serverAt(deployment, address).kill();
  isDead = true;
  await writing;
  expect(await send(servers, other.tag, [`SET x:{${other.tag}} 1`])).toMatchObject({ replies: ["OK"] });
  await persist(servers, tag, [`SET last:{${tag}} 1`]);
  expect(await send(servers, tag, [`EXISTS ${acknowledged.join(" ")}`])).toMatchObject({
    replies: [acknowledged.length],
  });
  expect(servers.primaries().map(({ name }) => name)).not.toContain(`127.0.0.1:${address.port}`);
});

test("ASK: the error names the slot when the target of its move is dead", async () => {
  await using own = await startDeployment("cluster");
  const servers = await open(own);
  const migration = migrationOf(own, servers, "dead");
  await send(servers, "dead", ["SET moves:{dead} 1"]);
  await migration.begin();
  await migration.move("moves:{dead}");
  await migration.target.kill();
  const { error } = await send(servers, "dead", ["INCR moves:{dead}"]);
  expect(error).toMatchObject({ code: "STORE_UNAVAILABLE", isRetryable: true, isInDoubt: true });
  expect(error?.message).toContain(`slot ${slotOf("dead")} is being moved`);
});
