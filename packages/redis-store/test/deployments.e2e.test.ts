import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { createServer } from "node:tls";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import {
  type RedisDirectives,
  RedisServer,
  type RedisServerOptions,
} from "../../../tools/harness/redis/redis-server.ts";
import { until } from "../../../tools/harness/until.ts";
import { checkServers } from "../src/check-servers.ts";
import type { ServersOptions } from "../src/options.ts";
import { warningsOf } from "../src/servers/facts.ts";
import { assertMode, infoFrom } from "../src/servers/inspection.ts";
import { openServers } from "../src/servers/redis-servers.ts";
import type { Servers } from "../src/servers/servers.ts";
import { Link } from "../src/wire/link.ts";
import { admin, batch, open, persist, send, textOf } from "./support/servers.ts";

let standalone: RedisDeployment;
let sentinel: RedisDeployment;
let folder: string;

beforeAll(async () => {
  folder = mkdtempSync(path.join(tmpdir(), "mon-redis-tls-"));
  [standalone, sentinel] = await Promise.all([startDeployment("standalone"), startDeployment("sentinel")]);
});

afterAll(async () => {
  await Promise.all([standalone?.stop(), sentinel?.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

async function opened(options: ServersOptions): Promise<Servers> {
  const servers = await openServers(options);
  onTestFinished(() => servers.close());
  return servers;
}

test("a deployment that is not what the configuration says is named, with what it is", async () => {
  const [server] = standalone.addresses;
  const node = new RedisServer({
    kind: "server",
    folder: path.join(folder, "node"),
    port: (await freePorts(1))[0]!,
    directives: { "cluster-enabled": "yes", "cluster-port": (await freePorts(1))[0]!, save: '""' },
  });
  await node.start();
  onTestFinished(() => node.stop());
  const cases: [ServersOptions, string][] = [
    [
      { url: `redis://127.0.0.1:${node.port}` },
      "expected a single server, got a node of a cluster; that is configured as cluster nodes",
    ],
    [{ cluster: [server!] }, "expected a node of a cluster, got a single server; that is configured as url"],
    [
      { sentinels: [server!], masterName: "mon" },
      "expected a sentinel, got a single server; that is configured as url",
    ],
    [
      { url: `redis://${sentinel.addresses[0]}` },
      "expected a single server, got a sentinel; that is configured as sentinels and masterName",
    ],
    [
      { url: `redis://127.0.0.1:${sentinel.servers[1]!.port}` },
      `it is a replica of 127.0.0.1:${sentinel.servers[0]!.port}: name the primary`,
    ],
  ];
  for (const [options, message] of cases) {
    const error = await openServers(options).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: "STORE_UNUSABLE", fault: "mismatch", isRetryable: false });
    expect((error as Error).message).toContain(message);
  }
});

test("a password is no obstacle where servers and sentinels ask for none yet", async () => {
  const password = "s3cret";
  const { addresses, masterName } = sentinel;
  for (const where of [
    { url: `redis://${standalone.addresses[0]}` },
    { sentinels: addresses, masterName: masterName!, sentinelPassword: password },
  ]) {
    const servers = await opened({ ...where, password });
    expect(await send(servers, "a", ["PING"])).toMatchObject({ replies: ["PONG"] });
  }
});

test("a master name that sentinels do not know, and servers that do not answer, are errors", async () => {
  await expect(openServers({ sentinels: sentinel.addresses, masterName: "other" })).rejects.toThrow(
    /^the sentinel at .*No such master/,
  );
  await expect(openServers({ url: "redis://127.0.0.1:1" })).rejects.toMatchObject({
    code: "STORE_UNAVAILABLE",
    fault: "disconnected",
    isRetryable: true,
  });
});

test("servers before 6.2 are too old", () => {
  const address = { host: "127.0.0.1", port: 6379 };
  const info = (version: string) => infoFrom(`redis_version:${version}\r\nredis_mode:standalone\r\n`);
  expect(() => assertMode(address, info("6.0.16"), "standalone")).toThrow(
    "redis at 127.0.0.1:6379: expected version 6.2 or later, got 6.0.16",
  );
  for (const version of ["6.2.0", "7.0.15", "10.1.0"]) assertMode(address, info(version), "standalone");
});

test("a user of an ACL logs in, a wrong password is refused and not repeated", async () => {
  const [server] = standalone.servers;
  await admin(server!, "ACL", "SETUSER", "mon", "on", ">p@ss:w/ord", "~monitor:*", "+@all");
  const url = `redis://mon:p%40ss%3Aw%2Ford@${standalone.addresses[0]}/3`;
  const servers = await opened({ url });
  expect(await send(servers, "a", ["SET monitor:{a} 1"])).toMatchObject({ replies: ["OK"] });
  expect((await send(servers, "a", ["SET x:{a} 1"])).error).toMatchObject({ fault: "not-permitted" });
  expect(await admin(server!, "EXISTS", "monitor:{a}")).toBe(0);
  const error = await openServers({ url: url.replace("%2Ford", "") }).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: "STORE_UNUSABLE", fault: "not-permitted", isRetryable: false });
  expect(String(error)).toContain("WRONGPASS");
  expect(String(error)).not.toContain("p@ss");
});

test("a user without a password logs in, and is not taken for the default user", async () => {
  await admin(standalone.servers[0]!, "ACL", "SETUSER", "open", "on", "nopass", "~monitor:*", "+@all");
  const servers = await open(standalone, { username: "open" });
  const outcome = await send(servers, "a", ["ACL WHOAMI"]);
  expect(outcome.error ?? textOf(outcome.replies[0]!)).toBe("open");
});

/** Starts a server that speaks TLS on its `tls-port`, and plainly on the other, until the test ends. */
async function startWithTls(
  authority: TestAuthority,
  { kind, port, directives }: Required<Omit<RedisServerOptions, "folder">>,
): Promise<RedisServer> {
  const own = authority.issue();
  const place = mkdtempSync(path.join(folder, "server-"));
  const file = (name: string, content: string): string => {
    const to = path.join(place, name);
    writeFileSync(to, content);
    return to;
  };
  const server = new RedisServer({
    kind,
    folder: place,
    port,
    directives: {
      "tls-cert-file": file("cert.pem", own.certificate),
      "tls-key-file": file("key.pem", own.key),
      "tls-ca-cert-file": file("ca.pem", authority.certificate),
      "tls-replication": "yes",
      ...(kind === "server" && { save: '""' }),
      ...directives,
    },
  });
  await server.start();
  onTestFinished(() => server.stop());
  return server;
}

test("TLS: a certificate that is trusted, one that is not, and a server that asks for ours", async () => {
  const authority = new TestAuthority();
  const client = authority.issue();
  const [port, plainPort] = await freePorts(2);
  const directives = { "tls-port": port! };
  const server = await startWithTls(authority, { kind: "server", port: plainPort!, directives });
  const url = `rediss://127.0.0.1:${port}`;
  const tls = { ca: authority.certificate, cert: client.certificate, key: client.key };
  const servers = await opened({ url, tls });
  expect(await send(servers, "a", ["SET x:{a} 1", "INCR x:{a}"])).toMatchObject({ replies: ["OK", 2] });
  await admin(server, "CLIENT", "KILL", "TYPE", "normal");
  await persist(servers, "a", ["SET x:{a} 2"]);
  const stranger = new TestAuthority("another authority").issue();
  const { ca: _, ...untrusting } = tls;
  for (const [wrong, message] of [
    [untrusting, /certificate/],
    [
      { ...tls, servername: "elsewhere" },
      /is for DNS:localhost.* does not match elsewhere: set store.redis.tls.servername/,
    ],
    [{ ca: tls.ca }, /certificate|closed|ended|ECONNRESET/i],
    [
      { ca: tls.ca, cert: stranger.certificate, key: stranger.key },
      /unknown ca|certificate|closed|ended|ECONNRESET/i,
    ],
  ] as const) {
    const error = await openServers({ url, tls: wrong }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: "STORE_UNAVAILABLE", fault: "disconnected" });
    expect((error as Error).message).toMatch(message);
  }
  for (const wrong of [untrusting, { ...tls, servername: "elsewhere" }])
    await expect(checkServers({ url, tls: wrong }, { prefix: "monitor" })).rejects.toMatchObject({
      code: "STORE_UNUSABLE",
    });
  expect(await checkServers({ url, tls }, { prefix: "monitor", acceptsLoss: true })).toEqual([]);
  const plain = openServers({ url: `redis://127.0.0.1:${port}`, connectTimeoutMs: 1000 });
  await expect(plain).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
});

test("TLS: sentinels and nodes of a cluster are spoken to as their servers are", async () => {
  const authority = new TestAuthority();
  const { certificate: cert, key } = authority.issue();
  const tls = { ca: authority.certificate, cert, key };
  const [primaryPort, sentinelPort, nodePort, busPort, ...plainPorts] = await freePorts(7);
  const start = (kind: "server" | "sentinel", directives: RedisDirectives): Promise<RedisServer> =>
    startWithTls(authority, { kind, port: plainPorts.pop()!, directives });
  await start("server", { "tls-port": primaryPort! });
  await start("sentinel", {
    "tls-port": sentinelPort!,
    "sentinel monitor": `mon 127.0.0.1 ${primaryPort} 1`,
  });
  const node = await start("server", {
    "tls-port": nodePort!,
    "tls-cluster": "yes",
    "cluster-enabled": "yes",
    "cluster-port": busPort!,
  });
  await admin(node, "CLUSTER", "ADDSLOTSRANGE", "0", "16383");
  await until("a whole cluster", async () =>
    textOf(await admin(node, "CLUSTER", "INFO")).includes("cluster_state:ok"),
  );
  for (const [where, port] of [
    [{ sentinels: [`127.0.0.1:${sentinelPort}`], masterName: "mon" }, primaryPort],
    [{ cluster: [`127.0.0.1:${nodePort}`] }, nodePort],
  ] as const) {
    const servers = await opened({ ...where, tls });
    expect(servers.primaries()).toMatchObject([{ name: `127.0.0.1:${port}` }]);
    await persist(servers, "a", ["SET x:{a} 1"]);
  }
  // The configured address matches the certificate, and the announced one does not.
  await admin(node, "CONFIG", "SET", "cluster-announce-ip", "127.0.0.2", "bind", "127.0.0.1 127.0.0.2");
  for (const layout of ["packed", "plain"] as const)
    await expect(
      checkServers({ cluster: [`127.0.0.1:${nodePort}`], tls }, { layout, prefix: "monitor" }),
    ).rejects.toMatchObject({
      code: "STORE_UNUSABLE",
      message: expect.stringContaining("does not match 127.0.0.2"),
    });
});

test("over TLS the name of the host is said, for what stands before servers may go by it", async () => {
  const authority = new TestAuthority();
  const { certificate: cert, key } = authority.issue();
  const names: (string | false | null)[] = [];
  const server = createServer({ cert, key }, (socket) => {
    names.push(socket.servername);
    socket.on("error", () => {}).destroy();
  });
  await new Promise<void>((resolve) => server.listen(0, resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as { port: number };
  const tls = { ca: authority.certificate };
  const limits = { connectTimeoutMs: 5000, replyTimeoutMs: 5000, bulkBytesMax: 1024 };
  for (const host of ["localhost", "127.0.0.1"]) {
    await expect(Link.open({ host, port }, { name: "test", tls, ...limits })).rejects.toThrow(
      "the server closed the connection",
    );
    await expect(openServers({ url: `rediss://${host}:${port}`, tls })).rejects.toThrow("closed");
  }
  expect(names).toEqual(["localhost", "localhost", false, false]);
});

test("what a server's configuration makes of an acknowledgement is known, and looked at again", async () => {
  await admin(standalone.servers[0]!, "CONFIG", "SET", "appendonly", "no");
  const servers = await open(standalone);
  const [facts] = servers.facts();
  expect(facts).toMatchObject({
    version: expect.stringMatching(/^\d+\.\d+\.\d+$/),
    replicas: 0,
    appendOnly: false,
    save: "",
    maxMemoryBytes: 0,
    evictionPolicy: "noeviction",
    minReplicasToWrite: 0,
  });
  expect(warningsOf(facts!)).toEqual([expect.stringContaining("persists nothing")]);
  const [server] = standalone.servers;
  for (const [name, value] of [
    ["maxmemory", "100mb"],
    ["maxmemory-policy", "allkeys-lru"],
    ["appendonly", "yes"],
    ["appendfsync", "always"],
  ] as const)
    await admin(server!, "CONFIG", "SET", name, value);
  const [after] = await servers.refreshFacts();
  expect(after).toMatchObject({
    appendOnly: true,
    appendFsync: "always",
    maxMemoryBytes: 104_857_600,
    evictionPolicy: "allkeys-lru",
  });
  expect(warningsOf(after!)).toEqual([expect.stringContaining("maxmemory-policy allkeys-lru")]);
});

test("a standalone server has no replica to read from: its primary answers", async () => {
  const servers = await open(standalone);
  expect(await servers.read([batch("a", "EXISTS nothing:{a}")], { from: "replica" })).toEqual([
    { replies: [0], ageMs: 0 },
  ]);
});
