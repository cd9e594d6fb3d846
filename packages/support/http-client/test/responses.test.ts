import { createServer, type Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { readBody } from "../src/body.ts";
import { HttpClient, type HttpRequest } from "../src/client.ts";
import { listen } from "./listen.ts";

const ok = "HTTP/1.1 200 OK";
const body = "a 1\n";

async function clientOf(respond: (socket: Socket, request: Buffer) => unknown) {
  const { url } = await listen(
    createServer({ noDelay: true }, (socket) =>
      socket.on("data", (request: Buffer) => respond(socket, request)),
    ),
  );
  const client = new HttpClient({}, { keepsAlive: true });
  onTestFinished(() => client.close());
  return async (request: Partial<HttpRequest> = {}) => {
    const response = await client.request(new URL(url), { signal: new AbortController().signal, ...request });
    return String(await readBody(response, 1_000));
  };
}

it.each([
  ["bare line feeds and no length", `${ok}\nContent-Type: text/plain\n\n${body}`],
  ["no reason and no header", `HTTP/1.0 200\n\n${body}`],
  ["extra white space", `HTTP/1.1  200 OK\r\r\nContent-Length:   4\t\n\n${body}`],
  ["a space in a header's name", `${ok}\nContent-Length : 1\nSat Jan 2 10:00:00\n\n${body}`],
  ["a folded header", `${ok}\nA: b\n c\n\n${body}`],
  ["the same length twice", `${ok}\nContent-Length: 4\ncontent-length: 4\n\n${body}`],
  ["an empty length", `${ok}\nContent-Length: \n\n${body}`],
  ["bytes after the body", `${ok}\nContent-Length: 4\n\n${body}more\n`],
  [
    "a length and chunks",
    `${ok}\nContent-Length: 9\nTransfer-Encoding: chunked\n\n4 \r\n${body}\r\n0\r\n\r\n`,
  ],
  ["a transfer encoding in HTTP/1.0", `HTTP/1.0 200 OK\nTransfer-Encoding: chunked\n\n${body}`],
  ["an interim response", `HTTP/1.1 100 Continue\n\n${ok}\n\n${body}`],
  ["large headers", `${ok}\nA: ${"a".repeat(200_000)}\n\n${body}`],
])("a response with %s is read", async (_, response) => {
  const get = await clientOf((socket) => socket.end(response));
  expect([await get(), await get()]).toEqual([body, body]);
});

it.each([
  ["two different lengths", `${ok}\nContent-Length: 4\nContent-Length: 3\n\n${body}`],
  ["a truncated body", `${ok}\nContent-Length: 9\n\n${body}`],
  ["no last chunk", `${ok}\nTransfer-Encoding: chunked\n\n4\r\n${body}\r\n`],
  ["no end of the headers", `${ok}\n${body}`],
])("a response with %s is refused", async (_, response) => {
  const get = await clientOf((socket) => socket.end(response));
  await expect(get()).rejects.toThrow();
});

it.each([
  ["another protocol", "SSH-2.0-OpenSSH\r\n"],
  ["endless headers", `${ok}\nA: ${"a".repeat(11_000_000)}`],
])("a server that sends %s is refused before it closes", async (_, response) => {
  const get = await clientOf((socket) => socket.write(response));
  await expect(get()).rejects.toThrow("Parse Error");
});

it("a head may arrive byte by byte, also on a reused connection", async () => {
  const sockets = new Set<Socket>();
  const get = await clientOf(async (socket) => {
    sockets.add(socket);
    for (const byte of `${ok}\nA : b\nContent-Length: 4\r\n\r\n${body}`) await nextTurn(socket.write(byte));
  });
  expect([await get(), await get(), sockets.size]).toEqual([body, body, 1]);
});

it.each(["with", "after"])(
  "a connection is closed if a surplus byte arrives %s the response",
  async (when) => {
    const sockets: Socket[] = [];
    const get = await clientOf((socket) => {
      sockets.push(socket);
      socket.write(`${ok}\nContent-Length: 4\n\n${body}${when === "with" ? "\n" : ""}`);
    });
    expect(await get()).toBe(body);
    if (when === "after") sockets[0]!.write("\n");
    await expect.poll(() => sockets[0]!.closed).toBe(true);
  },
);

it("headers are sent as Go sends them", async () => {
  const get = await clientOf((socket, request) => socket.end(`${ok}\n\n${request}`));
  expect(await get({ method: "POST", body: "é", headers: { "x-team-name": "运维" } })).toMatch(
    /^POST \/ HTTP\/1.1\r\nHost: .*\r\nX-Team-Name: 运维\r\n/,
  );
});
