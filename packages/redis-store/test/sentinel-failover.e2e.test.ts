import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Redis } from "ioredis";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { RedisServer, removeFolder } from "../../../tools/harness/redis/redis-server.ts";
import { Relay } from "../../../tools/harness/redis/relay.ts";
import { until } from "../../../tools/harness/until.ts";
import { serversDefaults } from "../src/options.ts";
import type { Servers } from "../src/servers/servers.ts";
import { admin, batch, open, persist, send, serverAt, textOf } from "./support/servers.ts";

let deployment: RedisDeployment;

beforeAll(async () => {
  deployment = await startDeployment("sentinel", { downAfterMs: 1000 });
});

afterAll(async () => {
  await deployment?.stop();
});

function primaryOf(servers: Servers): RedisServer {
  return serverAt(deployment, servers.primaries()[0]!.address);
}

/** Writes keys until it is told to stop; gives those that were acknowledged. */
function startWriting(servers: Servers, copies: number): { acknowledged: string[]; stop(): Promise<void> } {
  const acknowledged: string[] = [];
  let isStopped = false;
  const done = (async () => {
    for (let i = 0; !isStopped; i++) {
      const { error } = await send(servers, "a", [`SET k${i}:{a} 1`], { copies });
      if (error === undefined) acknowledged.push(`k${i}:{a}`);
      else await delay(error.retryDelayMs);
    }
  })();
  return {
    acknowledged,
    stop: async () => {
      isStopped = true;
      await done;
    },
  };
}

async function countOf(servers: Servers, keys: readonly string[]): Promise<number> {
  const [outcome] = await servers.read([batch("a", `EXISTS ${keys.join(" ")}`)]);
  if (outcome?.error !== undefined) throw outcome.error;
  return outcome?.replies[0] as number;
}

/** Makes a server that was primary follow the present one; sentinels would do the same some ten seconds later. */
async function follow(servers: Servers, old: RedisServer): Promise<void> {
  const { address } = servers.primaries()[0]!;
  await admin(old, "REPLICAOF", "127.0.0.1", String(address.port));
  await until("two replicas in sync", async () => {
    const info = textOf(await admin(address, "INFO", "replication"));
    return /role:master[\s\S]*state=online[\s\S]*state=online/.test(info);
  });
}

test("the primary is found by its name; three copies are its and the replicas'", async () => {
  const servers = await open(deployment);
  expect(servers.deployment).toBe("sentinel");
  expect(servers.primaries()).toMatchObject([{ name: `127.0.0.1:${deployment.servers[0]!.port}` }]);
  expect(servers.facts()).toMatchObject([{ replicas: 2, evictionPolicy: "noeviction", appendOnly: true }]);
  expect(await send(servers, "a", ["SET x:{a} 1"], { copies: 3 })).toMatchObject({ copies: 3 });
  const [read] = await servers.read([batch("a", "GET x:{a}")], { from: "replica" });
  expect(read?.error === undefined && read?.ageMs).toBeGreaterThan(0);
});

// Before any failover: until its leader has told them, the other sentinels may name the dead primary.
test("a sentinel that is gone is not missed", async () => {
  const [first] = deployment.sentinels;
  await first!.kill();
  const servers = await open(deployment);
  expect(await send(servers, "a", ["PING"])).toMatchObject({ replies: ["PONG"] });
  await first!.start();
});

test("SIGKILL of the primary: writers go on at a replica, and nothing with all copies is lost (P3)", async () => {
  const servers = await open(deployment);
  const writing = startWriting(servers, 3);
  await until("some writes", () => writing.acknowledged.length > 50);
  const old = primaryOf(servers);
  await old.kill();
  await writing.stop();
  await persist(servers, "a", ["SET last:{a} 1"]);
  expect(primaryOf(servers)).not.toBe(old);
  expect(await countOf(servers, writing.acknowledged)).toBe(writing.acknowledged.length);
  await old.start();
  await follow(servers, old);
});

test("SIGSTOP of the primary: what it has under way is in doubt as soon as another is primary", async () => {
  const servers = await open(deployment, { commandTimeoutMs: 60_000 });
  const old = primaryOf(servers);
  old.signal("SIGSTOP");
  try {
    const pending = send(servers, "a", ["SET zombie:{a} 1"]);
    expect((await pending).error).toMatchObject({ fault: "cut", isRetryable: true, isInDoubt: true });
    await persist(servers, "a", ["SET new:{a} 1"]);
    expect(primaryOf(servers)).not.toBe(old);
  } finally {
    old.signal("SIGCONT");
  }
  await follow(servers, old);
  expect(await countOf(servers, ["zombie:{a}", "new:{a}"])).toBe(1);
});

/** Has a sentinel make a replica the primary, without a vote. */
async function failOver(sentinel: RedisServer): Promise<void> {
  await until("a failover to begin", () =>
    admin(sentinel, "SENTINEL", "FAILOVER", "mon").then(
      () => true,
      () => false,
    ),
  );
}

/** Cuts a server off from all except its writers: other connections are closed, and new ones refused. */
async function isolate({ port }: RedisServer): Promise<{ heal(): Promise<void> }> {
  const inside = new Redis({ port, connectionName: serversDefaults.name });
  await inside.config("SET", "port", 0);
  for (const client of String(await inside.client("LIST"))
    .trim()
    .split("\n")) {
    const [, id, name] = /^id=(\d+) .* name=(\S*) /.exec(client)!;
    if (name !== serversDefaults.name) await inside.client("KILL", "ID", id!);
  }
  return {
    heal: async () => {
      await inside.config("SET", "port", port);
      inside.disconnect();
    },
  };
}

test("a primary cut off from all but its writer: that has nothing with all copies acknowledged, and goes on at the next (P3)", async () => {
  // The sentinels have a long down-after time, so they start no failover of their own.
  await using own = await startDeployment("sentinel", { downAfterMs: 60_000 });
  const [sentinel] = own.sentinels;
  await using relay = await Relay.start(sentinel!.port);
  const servers = await open(own, { sentinels: [`127.0.0.1:${relay.port}`] });
  const [old] = own.servers;
  const writing = startWriting(servers, 3);
  await until("some writes", () => writing.acknowledged.length > 50);
  relay.cut();
  const { heal } = await isolate(old!);
  try {
    await failOver(sentinel!);
    await until("another primary", async () => {
      const [, port] = (await admin(sentinel!, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mon")) as Uint8Array[];
      return textOf(port!) !== String(old!.port);
    });
    const { length } = writing.acknowledged;
    expect(await send(servers, "a", ["SET alone:{a} 1"])).toMatchObject({ copies: 1 });
    expect((await send(servers, "a", ["SET x:{a} 1"], { copies: 2 })).error).toMatchObject({
      fault: "too-few-copies",
    });
    expect(writing.acknowledged).toHaveLength(length);
    relay.restore();
    await until("the writer to hear of it", () => servers.primaries()[0]!.address.port !== old!.port);
    await writing.stop();
  } finally {
    await heal();
  }
  await persist(servers, "a", ["SET last:{a} 1"]);
  expect(await countOf(servers, writing.acknowledged)).toBe(writing.acknowledged.length);
  // With one copy it is lost, as documented: no other server had it.
  expect(await countOf(servers, ["alone:{a}"])).toBe(0);
});

test("negative control: one copy, replicas that do not follow, and the death of the primary lose what was acknowledged (R10)", async () => {
  const servers = await open(deployment, { waitTimeoutMs: 50 });
  const old = primaryOf(servers);
  const replicas = deployment.servers.filter((server) => server !== old);
  for (const replica of replicas) replica.signal("SIGSTOP");
  // The value exceeds the socket buffers. Otherwise the kernel would deliver it to the replicas later.
  const value = "x".repeat(1024 * 1024);
  const keys = Array.from({ length: 48 }, (_, i) => `big${i}:{a}`);
  const acknowledged: string[] = [];
  for (const key of keys) {
    const { error } = await send(servers, "a", [`SET ${key} ${value}`]);
    if (error === undefined) acknowledged.push(key);
  }
  expect(acknowledged).toEqual(keys);
  expect((await send(servers, "a", ["SET x:{a} 1"], { copies: 2 })).error).toMatchObject({
    fault: "too-few-copies",
  });
  await old.kill();
  for (const replica of replicas) replica.signal("SIGCONT");
  await persist(servers, "a", ["SET last:{a} 1"]);
  expect(await countOf(servers, acknowledged)).toBeLessThan(acknowledged.length);
});

test("sentinels that are set up again restart their epochs, and the next primary is found all the same", async () => {
  await using own = await startDeployment("sentinel", { downAfterMs: 1000 });
  const servers = await open(own);
  const primary = (): RedisServer => serverAt(own, servers.primaries()[0]!.address);
  // Fail over twice, so that the epoch of the rebuilt sentinels is lower than the known one.
  for (let changes = 0; changes < 2; changes++) {
    const before = primary();
    await failOver(own.sentinels[0]!);
    await until("another primary", () => primary() !== before);
    await follow(servers, before);
  }
  const old = primary();
  const folder = mkdtempSync(path.join(tmpdir(), "mon-redis-sentinels-"));
  onTestFinished(() => removeFolder(folder));
  // A sentinel that still ran would announce its id and its epoch to the new ones.
  await Promise.all(own.sentinels.map((sentinel) => sentinel.kill()));
  // So would its announcements that are still being replicated.
  await until("replicas that have caught up", async () => {
    const { error } = await send(servers, "a", ["SET barrier:{a} 1"], { copies: 3 });
    return error === undefined;
  });
  for (const { port } of own.sentinels) {
    const directives = {
      "sentinel monitor": `mon 127.0.0.1 ${old.port} 2`,
      "sentinel down-after-milliseconds": "mon 1000",
      "sentinel failover-timeout": "mon 5000",
    };
    const sentinel = new RedisServer({
      kind: "sentinel",
      folder: path.join(folder, `${port}`),
      port,
      directives,
    });
    await sentinel.start();
    onTestFinished(() => sentinel.stop());
  }
  for (const { port } of own.sentinels) {
    await until("sentinels that know each other and both replicas", async () => {
      const state = (await admin({ port }, "SENTINEL", "MASTER", "mon")) as Uint8Array[];
      const fieldOf = (name: string): string => textOf(state[state.map(textOf).indexOf(name) + 1]!);
      return fieldOf("num-slaves") === "2" && fieldOf("num-other-sentinels") === "2";
    });
  }
  await old.kill();
  await persist(servers, "a", ["SET last:{a} 1"]);
  expect(primary()).not.toBe(old);
});
