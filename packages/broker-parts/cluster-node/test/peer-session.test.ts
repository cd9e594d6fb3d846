import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { openBlackHole } from "../../../../tools/harness/black-hole.ts";
import { PeerSession } from "../src/peers/peer-session.ts";

async function listen(server: ReturnType<typeof createServer>): Promise<number> {
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

it("a broker that is silent for five seconds is asked by another connection from then on", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const broker = createHttp2Server();
  broker.on("stream", (stream) => {
    stream.respond({ ":status": 200 });
    stream.end();
  });
  const port = await listen(broker);
  const sockets: Socket[] = [];
  const relay = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    near.pipe(far).pipe(near);
    for (const socket of [near, far]) sockets.push(socket.on("error", () => {}));
  });
  const session = new PeerSession(`http://127.0.0.1:${await listen(relay)}`, () => ({}));
  onTestFinished(() => {
    session.close();
    for (const socket of sockets) socket.destroy();
  });
  const ask = async (): Promise<unknown> => {
    const stream = await session.request("GET", "/", {}, {});
    return await once(stream.resume(), "response");
  };
  await ask();
  expect(sockets).toHaveLength(2);
  for (const socket of sockets) socket.unpipe().pause();
  const unanswered = ask().then(
    () => "answered",
    () => "failed",
  );
  vi.advanceTimersByTime(2_000);
  vi.advanceTimersByTime(3_000);
  expect(await unanswered).toBe("failed");
  await ask();
  expect(sockets).toHaveLength(4);
});

it("lets a broker send a megabyte without waiting for this one", async () => {
  const broker = createHttp2Server();
  const accepted = once(broker, "session");
  broker.on("stream", (stream) => stream.respond({ ":status": 200 }));
  const session = new PeerSession(`http://127.0.0.1:${await listen(broker)}`, () => ({}));
  onTestFinished(() => session.close());
  await once(
    (await session.request("GET", "/", {}, {})).on("error", () => {}),
    "response",
  );
  const [{ remoteSettings, state }] = await accepted;
  expect(Math.min(remoteSettings.initialWindowSize, state.remoteWindowSize)).toBeGreaterThanOrEqual(2 ** 20);
});

it("still gets responses after many large requests were refused before they were sent", async () => {
  const broker = createHttp2Server();
  broker.on("stream", (stream) => stream.respond({ ":status": 429 }, { endStream: true }));
  const session = new PeerSession(`http://127.0.0.1:${await listen(broker)}`, () => ({}));
  onTestFinished(() => session.close());
  for (let i = 0; i < 20; i++) {
    const stream = await session.request("POST", "/", {}, {});
    const [headers] = await once(stream.end(Buffer.alloc(2_000_000)), "response");
    expect(headers[":status"]).toBe(429);
    stream.destroy();
  }
});

it("survives being closed while it connects", async () => {
  const broker = createHttp2Server();
  broker.on("stream", (stream) => stream.respond({ ":status": 200 }, { endStream: true }));
  const session = new PeerSession(`http://127.0.0.1:${await listen(broker)}`, () => ({}));
  onTestFinished(() => session.close());
  const cutOff = session.request("GET", "/", {}, {});
  session.close();
  await expect(cutOff).rejects.toThrow("was closed");
  const [headers] = await once(await session.request("GET", "/", {}, {}), "response");
  expect(headers[":status"]).toBe(200);
});

it("fails a request after five seconds when the packets of its connection attempt are dropped", async () => {
  await using hole = await openBlackHole();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const request = new PeerSession(`http://127.0.0.1:${hole.port}`, () => ({})).request("POST", "/", {}, {});
  vi.advanceTimersByTime(5_000);
  await expect(request).rejects.toMatchObject({ code: "ETIMEDOUT" });
});
