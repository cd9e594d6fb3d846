import { once } from "node:events";
import { type ClientHttp2Stream, createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { BrokerSession } from "../src/session.ts";

/** Connects to a server that responds when a request has ended. */
async function connected() {
  const server = createServer((request, response) => request.resume().on("end", () => response.end()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const clock = { nowMs: 1_000_000 };
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const session = new BrokerSession(origin, 60_000, {}, () => clock.nowMs);
  onTestFinished(() => {
    session.close();
    server.close();
  });
  await session.connect();
  const begin = () => session.request("POST", "/", {}, {});
  return { clock, begin, call: async () => await finish(await begin()) };
}

/** Completes a call, and returns the connection that carried it. */
async function finish(stream: ClientHttp2Stream) {
  const connection = stream.session!;
  await once(stream.end().resume(), "close");
  return connection;
}

it("replaces an idle connection before the broker would close it", async () => {
  const { clock, call } = await connected();
  const first = await call();
  clock.nowMs += 4_000;
  expect(await call()).toBe(first);
  clock.nowMs += 9_000;
  expect((await call()) === first).toBe(false);
  expect(first.destroyed).toBe(true);
});

it("keeps a connection during and after a long call", async () => {
  const { clock, begin, call } = await connected();
  const long = await begin();
  clock.nowMs += 60_000;
  const during = await call();
  clock.nowMs += 60_000;
  expect(await finish(long)).toBe(during);
  expect(await call()).toBe(during);
});

it("opens one connection for concurrent calls after the last one was lost", async () => {
  const { call } = await connected();
  (await call()).destroy();
  expect(new Set(await Promise.all([call(), call(), call()])).size).toBe(1);
});
