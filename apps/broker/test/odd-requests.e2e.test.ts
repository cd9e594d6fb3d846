import { once } from "node:events";
import { connect as connectHttp2, type OutgoingHttpHeaders } from "node:http2";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { Code } from "@connectrpc/connect";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { answerOf, envelope, RawConnection } from "../../../tools/harness/raw-call.ts";
import { TestCluster } from "../../../tools/harness/test-cluster.ts";

const timeout = 300_000;

let broker: BrokerProcess;
beforeAll(async () => {
  broker = await BrokerProcess.start({
    args: ["--bootstrap", "--peer-port", "0", "--set", "store.kind=memory"],
  });
}, timeout);
afterAll(() => broker[Symbol.asyncDispose]());

/** The HTTP/2 ports, each with a method that needs no authentication. */
const http2Ports = [
  ["7400", () => broker.grpcPort, "/grpc.health.v1.Health/Check", 0],
  ["7401", () => broker.peerPort!, "/mon.v1.PeerService/Join", Code.InvalidArgument],
] as const;

/** Authorities that are not valid in a URL. Node's own client sends the first for `http://[::1]:7400`. */
const authorities = ["::1:7400", "[::1", "%", "localhost:99999"];

describe.each(http2Ports)("port %s", { timeout }, (_, port, path, code) => {
  it.each(authorities)("serves a call whatever its authority, as %j", async (authority) => {
    await using connection = await RawConnection.open(`http://127.0.0.1:${port()}`);
    const headers = { ":authority": authority };
    const answer = await connection.post(path, "application/grpc", envelope(Buffer.alloc(0)), headers);
    expect(answer.code).toBe(code);
  });

  it.each<[string, OutgoingHttpHeaders]>([
    ["an authority with a space", { ":method": "POST", ":path": path, ":authority": "a b" }],
    ["an empty authority", { ":method": "POST", ":path": path, ":authority": "" }],
    ["a path with a query that is none", { ":method": "POST", ":path": `${path}?%zz&[` }],
    ["a path that is no path", { ":path": "x", ":scheme": "y" }],
    ["an empty path", { ":path": "", ":scheme": "y" }],
    ["a method of another protocol", { ":method": "PRI", ":path": path }],
    ["no method", { ":method": "", ":path": path }],
    ["CONNECT", { ":method": "CONNECT", ":authority": "x" }],
    ["OPTIONS *", { ":method": "OPTIONS", ":path": "*" }],
    ["an unknown expectation", { ":path": path, expect: "wonders" }],
    ["100-continue", { ":method": "POST", ":path": path, expect: "100-continue" }],
    ["a media type that is none", { ":method": "POST", ":path": path, "content-type": ";;;=" }],
    ["a header that is no ASCII", { ":method": "POST", ":path": path, "x-name": "\u00ff\u0080" }],
    ["a timeout that is none", { ":method": "POST", ":path": path, "grpc-timeout": "-1x" }],
  ])("outlives %s", async (_, headers) => {
    await using connection = await RawConnection.open(`http://127.0.0.1:${port()}`);
    for (const type of ["application/grpc", "application/json"]) {
      const stream = connection.session.request({ "content-type": type, ...headers });
      stream.end();
      await answerOf(stream);
    }
    const next = await connection.post(path, "application/grpc", envelope(Buffer.alloc(0)));
    expect(next.code).toBe(code);
  });
});

function values(count: number, bytes: number): OutgoingHttpHeaders {
  return Object.fromEntries(Array.from({ length: count }, (_, i) => [`x-${i}`, "~".repeat(bytes)]));
}

describe.each(http2Ports)("port %s", { timeout }, (_, port, path, code) => {
  it.each([
    ["a value of 60 KB", values(1, 60_000), "got 60"],
    ["a hundred values", values(100, 200), "got 2"],
  ])("refuses a call with %s in words, and lets the connection's others live", async (_, headers, size) => {
    await using connection = await RawConnection.open(`http://127.0.0.1:${port()}`);
    // This call sends the start of a message and never completes it.
    const other = connection.call(path, "application/grpc").on("error", () => {});
    other.write(Buffer.alloc(1));
    const refused = await connection.post(path, "application/grpc", envelope(Buffer.alloc(0)), headers);
    expect(refused).toMatchObject({
      code: Code.ResourceExhausted,
      message: expect.stringContaining("expected metadata of at most 16384 bytes, got "),
    });
    expect(refused.message).toContain(size);
    await new Promise((resolve) => connection.session.ping(resolve));
    expect([other.closed, connection.session.destroyed]).toEqual([false, false]);
  });

  it.each([
    ["a value of 70 KB", values(1, 70_000)],
    ["a value of 1 MB", values(1, 1_000_000)],
    ["values of 300 KB together", values(300, 1_000)],
  ])("ends a call with %s by an HTTP/2 error, and keeps serving other connections", async (_, headers) => {
    await using other = await RawConnection.open(`http://127.0.0.1:${port()}`);
    await using connection = await RawConnection.open(`http://127.0.0.1:${port()}`);
    const ended = await connection.post(path, "application/grpc", envelope(Buffer.alloc(0)), headers);
    expect(ended).toMatchObject({ status: 0, code: undefined });
    expect(ended.resetCode).toBeGreaterThan(0);
    const next = await other.post(path, "application/grpc", envelope(Buffer.alloc(0)));
    expect(next.code).toBe(code);
  });
});

describe("port 7480", { timeout }, () => {
  const body = "content-length: 2\r\ncontent-type: application/json\r\n\r\n{}";
  const call = "/mon.v1.AdminService/Status";

  it.each([
    ["an authority without its brackets", `POST ${call} HTTP/1.1\r\nhost: ::1:7480\r\n${body}`, 200],
    ["a port that is none", `POST ${call} HTTP/1.1\r\nhost: 127.0.0.1:99999\r\n${body}`, 200],
    ["no Host", `POST ${call} HTTP/1.1\r\n${body}`, 400],
    ["an empty Host", `POST ${call} HTTP/1.1\r\nhost:\r\n${body}`, 421],
    ["HTTP/1.0 without a Host", `POST ${call} HTTP/1.0\r\n${body}`, 200],
    ["the URL in full", "GET http://127.0.0.1/healthz HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n", 404],
    ["a URL that is none", "GET http://[::1 HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n", 404],
    ["a path that is no text", "GET /%ff/%zz?%&[=] HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n", 404],
    ["a host that is no text", "GET /api/v1/hosts/%ff HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n", 404],
    ["OPTIONS *", "OPTIONS * HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n", 405],
    [
      "an upgrade",
      "GET /healthz HTTP/1.1\r\nhost: 127.0.0.1\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n",
      200,
    ],
    ["an expectation", "GET /healthz HTTP/1.1\r\nhost: 127.0.0.1\r\nexpect: wonders\r\n\r\n", 417],
    ["what is no HTTP", "\u0000\u0001\r\n\r\n", 400],
  ])("answers %s, in words", async (_, request, status) => {
    expect(await sent(request)).toMatch(new RegExp(`^HTTP/1\\.1 ${status} .*\r\n\r\n.*\\w`, "s"));
  });

  it("outlives CONNECT", async () => {
    await sent("CONNECT example.org:443 HTTP/1.1\r\nhost: example.org:443\r\n\r\n");
    expect(await sent("GET /healthz HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n")).toMatch(/^HTTP\/1\.1 200 /);
  });

  /** Sends a raw request, and returns everything received until the connection closes. */
  async function sent(request: string): Promise<string> {
    const socket = connect(broker.httpPort, "127.0.0.1");
    socket.write(request.replace("\r\n\r\n", "\r\nconnection: close\r\n\r\n"), "latin1");
    return await text(socket);
  }
});

it("a certificate that is no broker's ends its connection to port 7401, and nothing else", {
  timeout,
}, async () => {
  const authority = new TestAuthority();
  await using cluster = await TestCluster.create("shared");
  await cluster.start("a", { authority });
  const { certificate: cert, key } = authority.issue("spiffe://mon/agent/web-*");
  const session = connectHttp2(`https://${cluster.seed}`, { ca: authority.certificate, cert, key });
  session.on("error", () => {});
  await once(session, "close");
});

describe("who asks in the wrong way is told the right one", { timeout }, () => {
  const push = "/mon.v1.MonitorService/Push";
  const json = { "content-type": "application/json" };
  const form = { "content-type": "application/x-www-form-urlencoded" };
  const stream = "/mon.v1.QueryService/QueryRange";

  it.each<[string, RequestInit, number, string]>([
    [push, { method: "POST", headers: form }, 415, `expected application/json, got ${form["content-type"]}`],
    [
      stream,
      { method: "POST", headers: json },
      415,
      "expected application/connect+json, got application/json",
    ],
    [push, {}, 405, "expected POST, got GET"],
    [`${push}s`, { method: "POST", headers: json }, 404, "no such method: mon.v1.MonitorService/Pushs"],
    ["/mon.v1.Service/Push", {}, 404, "no such method: mon.v1.Service/Push"],
  ])("%s %j", async (path, init, status, message) => {
    const answer = await fetch(`${broker.httpUrl}${path}`, { ...init, ...(init.method && { body: "{}" }) });
    expect([answer.status, await answer.json()]).toEqual([status, expect.objectContaining({ message })]);
  });

  it.each([
    ["Application/JSON; Charset=UTF-8", 200],
    ['application/json;charset="utf-8"', 200],
    ["application/json; charset=us-ascii; odata=verbose", 200],
    ["application/json; charset=latin1", 415],
  ])("takes the media type %s as it is meant", async (type, status) => {
    const sent = { method: "POST", headers: { "content-type": type }, body: "{}" };
    for (const path of [push, "/api/v1/hosts"]) {
      const answer = await fetch(`${broker.httpUrl}${path}`, sent);
      const isTaken = answer.status !== 415;
      expect([path, isTaken]).toEqual([path, status !== 415]);
    }
  });

  it("a gRPC call of no method has a status of gRPC", async () => {
    await using connection = await RawConnection.open(broker.grpcUrl);
    const answer = await connection.post("/mon.v1.Nothing/At", "application/grpc", envelope(Buffer.alloc(0)));
    expect(answer).toMatchObject({
      status: 200,
      code: Code.Unimplemented,
      message: "no such method: mon.v1.Nothing/At",
    });
  });
});
