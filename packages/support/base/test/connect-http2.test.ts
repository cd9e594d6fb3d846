import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { openBlackHole } from "../../../../tools/harness/black-hole.ts";
import { connectHttp2 } from "../src/node/connect-http2.ts";

const reason = new Error("timed out");

it.each(["http", "https"])("ends an %s connection whose packets are dropped", async (scheme) => {
  await using hole = await openBlackHole();
  const { session, destroy } = connectHttp2(`${scheme}://127.0.0.1:${hole.port}`, {});
  await nextTurn();
  expect(session.connecting).toBe(true);
  destroy(reason);
  expect(await once(session, "error")).toEqual([reason]);
});

it.each(["http", "https"])("ends an %s connection that the server accepts and ignores", async (scheme) => {
  await using server = createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const { session, destroy } = connectHttp2(
    `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`,
    {},
  );
  const [socket] = await once(server, "connection");
  await once(socket, "data");
  destroy(reason);
  expect(await once(session, "error")).toEqual([reason]);
  socket.destroy();
});
