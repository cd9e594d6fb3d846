import { fragmentFromSamples } from "@mon/store";
import { expect, it } from "vitest";
import { PlainRedisStore, RedisStore } from "../src/index.ts";

const url = "redis://127.0.0.1:1";

it.each([RedisStore, PlainRedisStore])("$name refuses unknown and misplaced options", (Store) => {
  new Store({
    servers: { url, database: 1 },
    now: Date.now,
    options: { prefix: "a", maxSeriesPerSource: 5 },
    queue: { copies: 1 },
  });
  for (const [wrong, message] of [
    [{ retentionMs: 1 }, "retentionMs: pass it as { options: { retentionMs } }"],
    [{ servers: { url, pasword: "secret" } }, "servers.pasword: see the README for the names"],
    [{ options: { tls: true } }, "options.tls: pass it as { servers: { tls } }"],
  ] as const)
    expect(() => new Store({ servers: { url }, now: Date.now, ...wrong } as never)).toThrow(
      new TypeError(`${Store.name} has no option ${message}`),
    );
});

it.each([RedisStore, PlainRedisStore])("$name says where a url belongs", (Store) => {
  expect(() => new Store({ url, now: Date.now } as never)).toThrow("pass { servers: { url } }");
});

it("names the store that takes a client", () => {
  expect(() => new RedisStore({ servers: { client: {} }, now: Date.now } as never)).toThrow(
    "pass the client to PlainRedisStore",
  );
});

it.each([null, undefined, "", "high", {}])("rejects the value %j", (value) => {
  expect(() => fragmentFromSamples("a", 1, [{ name: "m", value: value as never }])).toThrow(
    "expected the value of m to be a number",
  );
});
