import { fragmentFromSamples } from "@mon/store";
import { expect, it, vi } from "vitest";
import { PlainRedisStore, RedisStore } from "../src/index.ts";

const url = "redis://127.0.0.1:1";

it.each([RedisStore, PlainRedisStore])("$name warns of unknown and misplaced options", (Store) => {
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  new Store({
    servers: { url, database: 1 },
    now: Date.now,
    options: { prefix: "a", maxSeriesPerSource: 5 },
    queue: { copies: 1 },
  });
  expect(warn).not.toHaveBeenCalled();
  new Store({
    servers: { url, pasword: "secret" },
    now: Date.now,
    prefix: "a",
    options: { tls: true },
  } as never);
  expect(warn.mock.calls.map(([message]) => String(message).replace(Store.name, "it"))).toEqual([
    "it ignores prefix: pass it as { options: { prefix } }",
    "it ignores servers.pasword: see the README for the names",
    "it ignores options.tls: pass it as { servers: { tls } }",
  ]);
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
