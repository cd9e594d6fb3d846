import { once } from "node:events";
import net, { type AddressInfo, type Socket } from "node:net";
import type { HttpResponse } from "@mon/alerts/internal";
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { openBlackHole } from "../../../../tools/harness/black-hole.ts";
import { sendRequest } from "../src/notifiers/http-client.ts";
import { reasonOf } from "../src/notifiers/receiver.ts";
import { firing, type MockService, startMockService, TestReceivers } from "./support/test-receivers.ts";

const timeoutMs = 60_000;

function post(url: string, signal?: AbortSignal): Promise<HttpResponse> {
  return sendRequest(
    { method: "POST", url: new URL(url), body: "{}", timeoutMs, responseBytesMax: 8 },
    signal,
  );
}

/** Starts a TCP server for the rest of the test. @returns its port */
async function listen(onConnection: (socket: Socket) => void): Promise<number> {
  const server = net.createServer((socket) => onConnection(socket.on("error", () => {})));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function startOnBlockedPort(body: string): Promise<MockService> {
  for (const port of [10_080, 6_566, 6_665, 6_666, 6_668]) {
    const mock = await startMockService(body, port).catch(() => undefined); // The port is in use.
    if (mock !== undefined) return mock;
  }
  throw new Error("all ports are in use");
}

beforeEach(() => {
  for (const name of ["NO_PROXY", "no_proxy"]) vi.stubEnv(name, "");
});
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

it("the limit for sending ends a connection attempt, but not the wait for a response, whose body may break off", async () => {
  await using hole = await openBlackHole();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const limits = { timeoutMs, sendTimeoutMs: 1_000, responseBytesMax: 8, acceptsCutBody: true };
  const send = (port: number) =>
    sendRequest({ method: "POST", url: new URL(`http://127.0.0.1:${port}`), body: "{}", ...limits });
  const unreachable = send(hole.port).catch(reasonOf);
  const received = Promise.withResolvers<Socket>();
  const slow = send(await listen((socket) => socket.once("data", () => received.resolve(socket))));
  const socket = await received.promise;
  vi.advanceTimersByTime(timeoutMs - 1);
  socket.end("HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\na");
  expect(await unreachable).toContain("timed out after 1 s");
  expect(await slow).toMatchObject({ ok: true });
});

it("reaches every kind of HTTP receiver on a port that browsers block", async () => {
  using mock = await startOnBlockedPort('{"errcode":0}');
  const url = mock.origin;
  const test = new TestReceivers({ webhook: { url }, wecom: { url }, alertmanagers: [url] });
  expect(await test.notify([firing({})])).toMatchObject(Array(3).fill({ delivered: true }));
});

it("reads only the start of a response that does not end", async () => {
  const port = await listen((socket) =>
    socket.once("data", () => socket.write("HTTP/1.1 200 OK\r\n\r\n0123456789")),
  );
  expect(await post(`http://127.0.0.1:${port}`)).toMatchObject({ ok: true, text: "01234567" });
});

it("sends plain HTTP to a proxy without a tunnel, with the proxy's credentials", async () => {
  using proxy = await startMockService("ok");
  vi.stubEnv("HTTP_PROXY", proxy.origin.replace("//", "//u:p@"));
  const url = `${proxy.origin.replace("127.0.0.1", "127.0.0.2")}/hook?key=1`;
  expect(await post(url)).toMatchObject({ answer: "HTTP 200: ok" });
  expect(proxy.requests[0]!.url.href).toBe(url);
  expect(proxy.requests[0]!.headers["proxy-authorization"]).toBe("Basic dTpw");
});

it.each([
  ["refuses the tunnel", "HTTP/1.1 403 Forbidden\r\n\r\n", "403"],
  ["closes the connection", "", "socket hang up"],
])("names a proxy that %s, and connects to it only once", async (_, response, reason) => {
  const accept = vi.fn((socket: Socket) => socket.once("data", () => socket.end(response)));
  const port = await listen(accept);
  vi.stubEnv("HTTPS_PROXY", `http://u:SECRET@127.0.0.1:${port}`);
  expect(await post(`https://127.0.0.2:${port}`).catch(reasonOf)).toMatch(
    new RegExp(`^could not send through the proxy 127.0.0.1:${port}: .*${reason}`),
  );
  expect(accept).toHaveBeenCalledOnce();
});

describe.each([
  ["at its timeout", "timed out after 60 s", () => vi.advanceTimersByTime(timeoutMs)],
  ["when it is aborted", "stopping", (abort: AbortController) => abort.abort(new Error("stopping"))],
])("a request closes its socket %s", (_, reason, end) => {
  beforeEach(() => void vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] }));

  it.each([
    ["the receiver", "http://127.0.0.1"],
    ["a proxy", "https://127.0.0.2"],
  ])("while it connects to %s", async (_, server) => {
    await using hole = await openBlackHole();
    vi.stubEnv("HTTPS_PROXY", `127.0.0.1:${hole.port}`);
    const created = Promise.withResolvers<Socket>();
    const { connect } = net.Socket.prototype;
    vi.spyOn(net.Socket.prototype, "connect").mockImplementation(function (this: Socket, ...args) {
      created.resolve(this);
      return connect.apply(this, args);
    });
    const abort = new AbortController();
    const result = post(`${server}:${hole.port}`, abort.signal).catch(reasonOf);
    const socket = await created.promise;
    expect(socket.connecting).toBe(true);
    end(abort);
    expect(await result).toContain(reason);
    expect(socket.destroyed).toBe(true);
  });

  it.each([
    ["the TLS handshake", "https://127.0.0.1", []],
    ["the response", "http://127.0.0.1", []],
    ["a proxy's tunnel", "https://127.0.0.2", []],
    ["the TLS handshake in a tunnel", "https://127.0.0.2", ["HTTP/1.1 200 OK\r\n\r\n"]],
  ])("while it waits for %s", async (_, server, responses) => {
    const accepted = Promise.withResolvers<Socket>();
    const port = await listen(accepted.resolve);
    vi.stubEnv("HTTPS_PROXY", `127.0.0.1:${port}`);
    const abort = new AbortController();
    const result = post(`${server}:${port}`, abort.signal).catch(reasonOf);
    const socket = await accepted.promise;
    await once(socket, "data");
    for (const response of responses) {
      socket.write(response);
      await once(socket, "data");
    }
    const closed = new Promise((resolve) => socket.once("close", resolve));
    end(abort);
    expect(await result).toContain(reason);
    await closed;
  });
});
