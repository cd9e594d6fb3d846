import { once } from "node:events";
import { connect } from "node:http2";
import { Worker } from "node:worker_threads";
import { expect, it } from "vitest";
import { keepPinging } from "../src/ping.ts";
import { HandClock } from "./support.ts";

const server = `
  const { parentPort } = require("node:worker_threads");
  const server = require("node:http2").createServer();
  // A client that destroys its session fails the open streams.
  server.on("stream", (stream) => stream.on("error", () => {}));
  server.listen(0, "127.0.0.1", () => parentPort.postMessage(server.address().port));
`;

it("a process that was stalled reads the waiting answer to its ping, and keeps the connection", async () => {
  const clock = new HandClock();
  const worker = new Worker(server, { eval: true });
  const [port] = await once(worker, "message");
  const session = connect(`http://127.0.0.1:${port}`);
  await once(session, "remoteSettings");
  keepPinging(session, { pingIntervalMs: 2_000, pingTimeoutMs: 3_000 }, clock);
  clock.jump(2_000);
  const answered = new Promise((resolve) => session.ping(resolve));
  // Let both pings go out, then block the thread, so that the timeout expires while their acknowledgements are unread.
  await new Promise((resolve) => setImmediate(resolve));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  clock.jump(3_000);
  expect(await answered).toBeNull();
  expect(session.destroyed).toBe(false);
  session.destroy();
  await worker.terminate();
});

it("leaves the open streams of a closing session their grace period", async () => {
  const clock = new HandClock();
  const worker = new Worker(server, { eval: true });
  const [port] = await once(worker, "message");
  const session = connect(`http://127.0.0.1:${port}`).on("error", () => {});
  await once(session, "remoteSettings");
  session.request({ ":method": "POST" }).on("error", () => {});
  await new Promise((resolve) => session.ping(resolve));
  keepPinging(session, { pingIntervalMs: 2_000, pingTimeoutMs: 3_000, sessionAgeGraceMs: 30_000 }, clock);
  session.close();
  const destroyed: boolean[] = [];
  for (const ms of [2_000, 29_000, 1_000]) {
    clock.jump(ms);
    await new Promise((resolve) => setImmediate(resolve));
    destroyed.push(session.destroyed);
  }
  await worker.terminate();
  expect(destroyed).toEqual([false, false, true]);
});
