import { expect, test } from "vitest";
import { assertMode, infoFrom, isReplica, replicasInSync } from "../src/servers/inspection.ts";

const address = { host: "127.0.0.1", port: 6379 };

test.each(["standalone", "sentinel", "cluster"] as const)(
  "a %s is known by the words of Redis, and by those of Valkey from version 8 on",
  (mode) => {
    for (const [product, name] of [
      ["redis", "redis_mode"],
      ["valkey", "server_mode"],
    ]) {
      const info = infoFrom(`server_name:${product}\r\nredis_version:7.2.4\r\n${name}:${mode}\r\n`);
      expect(() => assertMode(address, info, mode)).not.toThrow();
      const other = mode === "cluster" ? "sentinel" : "cluster";
      expect(() => assertMode(address, info, other)).toThrow("that is configured as");
    }
  },
);

test("replicas are known by the old word and the new one", () => {
  expect(isReplica(infoFrom("role:slave\r\n"))).toBe(true);
  expect(isReplica(infoFrom("role:replica\r\n"))).toBe(true);
  expect(isReplica(infoFrom("role:master\r\n"))).toBe(false);
  const online = "ip=127.0.0.1,port=1,state=online,offset=1,lag=0";
  expect(replicasInSync(infoFrom(`role:master\r\nslave0:${online}\r\nreplica1:${online}\r\n`))).toBe(2);
});

test("a replica that has been silent for more than ten seconds is not in sync", () => {
  const lines = [10, 11].map((lag, i) => `slave${i}:ip=127.0.0.1,port=1,state=online,offset=1,lag=${lag}`);
  expect(replicasInSync(infoFrom(lines.join("\r\n")))).toBe(1);
});
