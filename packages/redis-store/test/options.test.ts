import { expect, test } from "vitest";
import type { RedisStoreOptions } from "../src/index.ts";
import { resolveServersOptions, type ServersOptions, serversDefaults } from "../src/options.ts";
import { resolveStoreOptions } from "../src/store-options.ts";

test("a URL gives address, user, password and database; what it leaves out has defaults", () => {
  expect(resolveServersOptions({ url: "redis://localhost" })).toMatchObject({
    ...serversDefaults,
    endpoint: { deployment: "standalone", address: { host: "localhost", port: 6379 } },
    username: undefined,
    password: undefined,
    tls: undefined,
  });
  expect(resolveServersOptions({ url: "rediss://mon:p%40ss@[::1]:7000/5" })).toMatchObject({
    endpoint: { deployment: "standalone", address: { host: "::1", port: 7000 } },
    username: "mon",
    password: "p@ss",
    database: 5,
    tls: {},
  });
  expect(resolveServersOptions({ url: "redis://:secret@r/" })).toMatchObject({
    username: undefined,
    password: "secret",
    database: 0,
  });
});

test("sentinels and cluster nodes are lists of addresses", () => {
  expect(resolveServersOptions({ sentinels: ["a", "b:1"], masterName: "mon", tls: true })).toMatchObject({
    endpoint: {
      deployment: "sentinel",
      sentinels: [
        { host: "a", port: 26_379 },
        { host: "b", port: 1 },
      ],
      masterName: "mon",
    },
    tls: {},
  });
  expect(resolveServersOptions({ cluster: ["[::1]:7000", "r"], tls: { servername: "r" } })).toMatchObject({
    endpoint: {
      deployment: "cluster",
      nodes: [
        { host: "::1", port: 7000 },
        { host: "r", port: 6379 },
      ],
    },
    tls: { servername: "r" },
  });
});

test("IPv6 addresses are taken however they are written", () => {
  const { endpoint } = resolveServersOptions({
    cluster: ["[2001:DB8:0:0::1]:6379", "[::1]:6380", "Redis-1"],
  });
  expect(endpoint).toMatchObject({
    nodes: [
      { host: "2001:db8::1", port: 6379 },
      { host: "::1", port: 6380 },
      { host: "Redis-1", port: 6379 },
    ],
  });
});

const url = "redis://localhost";

test.for<[ServersOptions, string]>([
  [{}, "expected one of url, sentinels and cluster, got none"],
  [{ url, cluster: ["a"] }, "expected one of url, sentinels and cluster, got url and cluster"],
  [{ sentinels: ["a"] }, "set sentinels and masterName together"],
  [{ url, masterName: "mon" }, "set sentinels and masterName together"],
  [{ cluster: [] }, "expected cluster to name at least one host:port"],
  [{ cluster: ["redis://a:1"] }, 'expected cluster to be of host:port, got "redis://a:1"'],
  [{ cluster: ["a:99999"] }, 'expected cluster to be of host:port, got "a:99999"'],
  [{ cluster: ["rédis:1"] }, 'expected cluster to be of host:port, got "rédis:1"'],
  [{ cluster: ["a"], database: 1 }, "expected database 0, the only one of a cluster, got 1"],
  [{ url: "nonsense" }, "expected url to be redis://host:port, got no URL"],
  [{ url: "http://localhost" }, "expected url to begin with redis:// or rediss://, got http://"],
  [{ url: "redis://" }, "expected url to name a host"],
  [{ url: `${url}/x` }, "expected url to end in the number of a database, got /x"],
  [{ url: `${url}?db=1` }, "expected url without ? and #, got ?db=1"],
  [{ url: "redis://:a@r", password: "b" }, "password is given both in url and as an option"],
  [{ url: "redis://r/1", database: 1 }, "database is given both in url and as an option"],
  [{ url: "rediss://r", tls: false }, "tls is false, and rediss:// asks for TLS"],
  [{ url, name: "a b" }, 'expected name to be printable ASCII without spaces, got "a b"'],
  [{ url, connectionsPerNode: 0 }, "expected connectionsPerNode to be an integer from 1 to 64, got 0"],
  [{ url, commandTimeoutMs: 1.5 }, "expected commandTimeoutMs to be an integer from 1 to 600000, got 1.5"],
  [
    { url, commandTimeoutMs: 500 },
    "expected waitTimeoutMs to be less than commandTimeoutMs, got 1000 and 500",
  ],
])("%j is refused", ([options, message]) => {
  expect(() => resolveServersOptions(options)).toThrow(message);
});

test("an option that is undefined, as it comes from an environment, has its default", () => {
  const unset = {
    prefix: undefined,
    hostIdleMs: undefined,
    retentionMs: undefined,
  } as object as RedisStoreOptions;
  const { prefix, hostIdleMs, retentionMs } = resolveStoreOptions(unset);
  expect([prefix, hostIdleMs, retentionMs("h")]).toEqual(["monitor", 3_600_000, 604_800_000]);
});

test("no error repeats a password", () => {
  for (const wrong of [
    "redis://:s3cret@r/x",
    "redis://:s3cret@r?x",
    "redis://:s3cret@",
    "redis://:s3cret@r:x",
  ]) {
    expect(() => resolveServersOptions({ url: wrong })).toThrow(/^(?!.*s3cret)/);
  }
});
