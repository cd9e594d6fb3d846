import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { KeySpace } from "../src/keys/key-space.ts";
import type { ServerCommands } from "../src/servers/server-commands.ts";
import { ServerHealthWatch } from "../src/servers/server-health.ts";
import type { CallOptions } from "../src/servers/servers.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["performance"] }));
afterEach(() => void vi.useRealTimers());

/** A server that takes writes, or answers nothing. */
class OneServer {
  isSilent = false;
  readonly servers: ServerCommands = {
    primaries: () => [{ address: { host: "127.0.0.1", port: 1 }, name: "127.0.0.1:1", slots: [], tag: "a" }],
    send: (_tag, _commands, options = {}) => this.#answer(["OK"], options),
    read: (_tag, _commands, options = {}) => this.#answer([], options),
    on: () => {},
    off: () => {},
  };

  #answer<T>(answer: T, { signal }: CallOptions): Promise<T> {
    if (!this.isSilent) return Promise.resolve(answer);
    return new Promise((_, reject) => signal!.addEventListener("abort", () => reject(signal!.reason)));
  }
}

it("one question without an answer is no problem of a server, two in a row are", async () => {
  const server = new OneServer();
  const keys = new KeySpace("monitor:");
  const watch = new ServerHealthWatch({ servers: server.servers, keys, copies: 1, timeoutMs: 5 });
  const problem = async (): Promise<string | undefined> => {
    vi.advanceTimersByTime(1_000);
    return (await watch.look())[0]!.problem;
  };
  expect(await problem()).toBeUndefined();
  server.isSilent = true;
  expect(await problem()).toBeUndefined();
  server.isSilent = false;
  expect(await problem()).toBeUndefined();
  server.isSilent = true;
  expect(await problem()).toBeUndefined();
  expect(await problem()).toBe("redis at 127.0.0.1:1: no answer within 5 ms");
  expect(await problem()).toBe("redis at 127.0.0.1:1: no answer within 5 ms");
  server.isSilent = false;
  expect(await problem()).toBeUndefined();
});
