import { EventEmitter, once } from "node:events";
import { Agent, request as httpRequest, type IncomingMessage, type RequestOptions } from "node:http";
import {
  type ClientHttp2Session,
  connect as connectHttp2,
  constants,
  createServer,
  type Settings,
} from "node:http2";
import { type AddressInfo, connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { Worker } from "node:worker_threads";
import { Code } from "@connectrpc/connect";
import { MessageProgress, SessionGuard, type SessionLimits } from "@mon/rpc";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { answerOf, envelope, RawConnection } from "../../../tools/harness/raw-call.ts";

const timeout = 300_000;
const never = 2_000_000_000;
const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
/** An empty SETTINGS frame. */
const settings = Buffer.from("000000040000000000", "hex");

/** A client in its own thread. It keeps a call open, and signals when it has written its response to a ping. */
const answeringPeer = `
  const { port, hasAnswered } = require("node:worker_threads").workerData;
  const session = require("node:http2").connect("http://127.0.0.1:" + port);
  session.on("error", () => {});
  session.request().on("error", () => {});
  const tell = () => {
    Atomics.store(hasAnswered, 0, 1);
    Atomics.notify(hasAnswered, 0);
  };
  session.on("ping", () => setImmediate(() => setImmediate(tell)));
`;

describe("SessionGuard", { timeout }, () => {
  const unlimited: SessionLimits = {
    connectionsPerAddressMax: 1_000,
    pingIntervalMs: never,
    pingTimeoutMs: never,
    idleMs: never,
    ageMs: 1_000_000_000,
    ageGraceMs: never,
    lingerMs: 20,
    resetsMax: 1_000,
  };
  const closing: (() => void)[] = [];
  afterEach(() => {
    for (const close of closing.splice(0)) close();
  });

  /** Starts a real server behind a session guard. With `answers` false, it never responds to calls. */
  async function guarded(limits: Partial<SessionLimits>, answers = true) {
    const guard = new SessionGuard({ ...unlimited, ...limits }, () => 0.5);
    const server = createServer();
    guard.guard(server);
    /** Emits `end` when a session closes. */
    const sessions = new EventEmitter();
    server.on("session", (session) => session.once("close", () => sessions.emit("end")));
    server.on("stream", (stream) => {
      if (answers) stream.respond({ ":status": 200 }, { endStream: true });
    });
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    closing.push(() => {
      guard.destroyAll();
      server.close();
    });
    return { guard, server, sessions, port: (server.address() as AddressInfo).port };
  }

  async function connected(port: number): Promise<ClientHttp2Session> {
    const session = connectHttp2(`http://127.0.0.1:${port}`);
    session.on("error", () => {});
    closing.push(() => session.destroy());
    await once(session, "connect");
    return session;
  }

  async function rawSocket(port: number): Promise<Socket> {
    const socket = connect(port, "127.0.0.1");
    socket.on("error", () => {});
    closing.push(() => socket.destroy());
    await once(socket, "connect");
    return socket.resume();
  }

  it("destroys a connection whose peer does not answer a ping (R31)", async () => {
    const { port } = await guarded({ pingIntervalMs: 30, pingTimeoutMs: 30 });
    const silent = await rawSocket(port);
    silent.write(Buffer.concat([preface, settings]));
    await once(silent, "close");
  });

  it("keeps a connection whose peer answers pings, without adding up listeners", async () => {
    const { guard, port } = await guarded({ pingIntervalMs: 5, pingTimeoutMs: 5_000 });
    const warnings: Error[] = [];
    const note = (warning: Error): number => warnings.push(warning);
    process.on("warning", note);
    const session = await connected(port);
    for (let pings = 0; pings < 15; pings++) await once(session, "ping");
    expect([guard.sessions, warnings]).toEqual([1, []]);
    process.off("warning", note);
  });

  it("keeps a connection whose peer answered a ping while the event loop stalled", async () => {
    const pingTimeoutMs = 100;
    const { guard, server, port } = await guarded({ pingIntervalMs: 50, pingTimeoutMs }, false);
    const hasAnswered = new Int32Array(new SharedArrayBuffer(4));
    const pinged = new Promise<Error | null>((resolve) => {
      server.once("session", (session) => {
        const ping = session.ping.bind(session);
        const stallingPing = (
          callback: (error: Error | null, durationMs: number, payload: Buffer) => void,
        ) => {
          session.ping = ping;
          // Block after the ping is written and before its response is read.
          setImmediate(() => {
            Atomics.wait(hasAnswered, 0, 0, 60_000);
            Atomics.wait(hasAnswered, 0, 1, 2 * pingTimeoutMs);
          });
          return ping((error, durationMs, payload) => {
            callback(error, durationMs, payload);
            resolve(error);
          });
        };
        Object.assign(session, { ping: stallingPing });
      });
    });
    const peer = new Worker(answeringPeer, { eval: true, workerData: { port, hasAnswered } });
    closing.push(() => void peer.terminate());
    expect(await pinged).toBeNull();
    expect(guard.sessions).toBe(1);
  });

  it("closes a connection that has no stream for too long, from its beginning or since its last (R31)", async () => {
    const { port } = await guarded({ idleMs: 50 });
    await once(await connected(port), "close");
    const used = await connected(port);
    const stream = used.request({ ":path": "/" });
    await once(stream.resume(), "close");
    await once(used, "close");
  });

  it("keeps a connection with an open stream, however idle", async () => {
    const { guard, sessions, port } = await guarded({ idleMs: 20 }, false);
    const busy = await connected(port);
    busy.request({ ":path": "/" }).on("error", () => {});
    const ended = once(sessions, "end");
    const idle = await connected(port);
    await Promise.all([once(idle, "close"), ended]);
    expect([busy.destroyed, guard.sessions]).toEqual([false, 1]);
  });

  it("asks an old connection to go by GOAWAY, and ends its streams after the grace (R31)", async () => {
    const { port } = await guarded({ ageMs: 50, ageGraceMs: 100 }, false);
    const old = await connected(port);
    const stream = old.request({ ":path": "/" });
    stream.on("error", () => {});
    const [code] = await once(old, "goaway");
    expect(code).toBe(constants.NGHTTP2_NO_ERROR);
    expect(stream.closed).toBe(false);
    await once(stream, "close");
  });

  it("lets the streams of an old connection use the whole grace period, although pings are due (R31)", async () => {
    const { server, port } = await guarded({ pingIntervalMs: 5, ageMs: 50 }, false);
    const accepted = once(server, "stream");
    (await connected(port)).request({ ":path": "/" }).on("error", () => {});
    const [{ session }] = await accepted;
    await expect.poll(() => session.closed).toBe(true);
    // A second connection ages only after ten more ping intervals.
    await once(await connected(port), "goaway");
    expect(session.destroyed).toBe(false);
  });

  it("asks for a new connection before cancelled responses use up the memory limit of the old one", async () => {
    const { server, port } = await guarded({ unsentBytesMax: 3_000_000 }, false);
    let cancelled: Promise<unknown> | undefined;
    server.on("stream", (stream) => {
      cancelled = once(stream, "close");
      stream.respond({ ":status": 200 });
      stream.write(Buffer.alloc(2_000_000));
    });
    const session = await connected(port);
    const goaway = once(session, "goaway");
    for (let i = 0; i < 2; i++) {
      const stream = session.request({ ":path": "/" });
      expect(await once(stream, "response")).toHaveProperty([0, ":status"], 200);
      stream.close(constants.NGHTTP2_CANCEL);
      await cancelled;
    }
    expect((await goaway)[0]).toBe(constants.NGHTTP2_NO_ERROR);
  });

  it("serves a call that was begun before its caller had heard that the port closes (D6, R33)", async () => {
    const { guard, server, port } = await guarded({});
    const session = await connected(port);
    await once(session, "remoteSettings");
    const closed = guard.close(server);
    const stream = session.request({ ":path": "/" });
    const [headers] = await once(stream, "response");
    expect(headers[":status"]).toBe(200);
    stream.resume();
    await closed;
    expect(session.closed).toBe(true);
  });

  it("ends a connection of too many resets", async () => {
    const { port } = await guarded({ resetsMax: 20 }, false);
    const abusive = await connected(port);
    const gentle = await connected(port);
    for (let i = 0; i <= 20; i++) {
      const stream = abusive.request({ ":path": "/" });
      stream.on("error", () => {});
      stream.close(constants.NGHTTP2_CANCEL);
    }
    await once(abusive, "close");
    expect(gentle.destroyed).toBe(false);
  });

  it("refuses connections beyond those that an address may have, until one is gone", async () => {
    const { guard, sessions, port } = await guarded({ connectionsPerAddressMax: 2 });
    const first = await connected(port);
    await connected(port);
    await once(await rawSocket(port), "close");
    expect(guard.sessions).toBe(2);
    const ended = once(sessions, "end");
    first.close();
    await ended;
    await connected(port);
  });

  it("does not wait for a peer that keeps its side of an ended connection open", async () => {
    const { guard, sessions, port } = await guarded({ idleMs: 20 });
    const ended = once(sessions, "end");
    const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
    socket.on("error", () => {});
    closing.push(() => socket.destroy());
    socket.write(Buffer.concat([preface, settings]));
    await once(socket.resume(), "end");
    await ended;
    expect(guard.sessions).toBe(0);
  });
});

describe("MessageProgress", () => {
  async function* pieces(count: number, size: number): AsyncGenerator<Uint8Array> {
    for (let i = 0; i < count; i++) yield new Uint8Array(size);
  }

  async function drained(watched: AsyncIterable<Uint8Array>): Promise<number> {
    let seen = 0;
    for await (const _ of watched) seen++;
    return seen;
  }

  it("passes a thousand tiny pieces on, and not one more", async () => {
    const progress = new MessageProgress(() => 0);
    expect(await drained(progress.watch(pieces(1_000, 1)))).toBe(1_000);
    await expect(drained(progress.watch(pieces(1, 1)))).rejects.toMatchObject({
      code: Code.ResourceExhausted,
    });
  });

  it("passes any number of pieces of fair size on, and any number of small messages", async () => {
    const progress = new MessageProgress(() => 0);
    expect(await drained(progress.watch(pieces(5_000, 64)))).toBe(5_000);
    progress.messageArrived();
    let seen = 0;
    for await (const _ of progress.watch(pieces(5_000, 1))) {
      seen++;
      progress.messageArrived();
    }
    expect(seen).toBe(5_000);
  });

  it("is stalled when a message has begun and does not end for 30 s, and not between messages", async () => {
    let nowMs = 0;
    const progress = new MessageProgress(() => nowMs);
    nowMs = 100_000;
    expect(progress.isStalled).toBe(false);
    await drained(progress.watch(pieces(2, 10)));
    nowMs = 130_000;
    expect(progress.isStalled).toBe(false);
    nowMs = 130_001;
    expect(progress.isStalled).toBe(true);
    progress.messageArrived();
    expect(progress.isStalled).toBe(false);
  });
});

describe("the ports of a broker", { timeout }, () => {
  let broker: BrokerProcess;
  beforeAll(async () => {
    broker = await BrokerProcess.start({
      args: ["--set", "limits.connectionsPerAddressMax=20", "--set", "limits.httpBodyBytesMax=1KiB"],
    });
  }, timeout);
  // Keep connections alive: closing one before its request is complete may lose the response.
  const agent = new Agent({ keepAlive: true });
  afterAll(async () => {
    agent.destroy();
    await broker[Symbol.asyncDispose]();
  });

  /** The response to a request whose headers never end. It takes a while, so the other tests run meanwhile. */
  let slowHeaders: Promise<string>;
  beforeAll(() => {
    const slow = connect(broker.httpPort, "127.0.0.1");
    slow.write("GET /healthz HTTP/1.1\r\nHost: localhost\r\n");
    slowHeaders = text(slow);
  });

  it("7400 tells its limits in its first SETTINGS frame", async () => {
    const session = connectHttp2(broker.grpcUrl);
    const [remote] = (await once(session, "remoteSettings")) as [Settings];
    expect(remote).toMatchObject({
      maxConcurrentStreams: 64,
      maxHeaderListSize: 65_536,
      initialWindowSize: 1_048_576,
      enablePush: false,
    });
    await new Promise((resolve) => session.ping(resolve));
    expect(session.state.remoteWindowSize).toBe(8_388_608);
    session.destroy();
  });

  it("7400 has 64 streams of a connection open at a time", async () => {
    await using connection = await RawConnection.open(broker.grpcUrl);
    await once(connection.session, "remoteSettings");
    let answered = 0;
    for (let i = 0; i < 65; i++) {
      const stream = connection.call("/grpc.health.v1.Health/Watch", "application/grpc+proto");
      stream.on("error", () => {});
      stream.once("response", () => answered++);
      stream.end(envelope(Buffer.alloc(0)));
    }
    while (answered < 64) await new Promise((resolve) => connection.session.ping(resolve));
    await new Promise((resolve) => connection.session.ping(resolve));
    expect(answered).toBe(64);
  });

  it("7400 survives a flood of rapid resets, and ends the connection that made it", async () => {
    await using neighbour = await RawConnection.open(broker.grpcUrl);
    const abusive = await RawConnection.open(broker.grpcUrl);
    const closed = once(abusive.session, "close");
    for (let i = 0; i < 400; i++) {
      const stream = abusive.call("/mon.v1.MonitorService/Report", "application/grpc+proto");
      stream.on("error", () => {});
      stream.close(constants.NGHTTP2_CANCEL);
    }
    await closed;
    const health = await neighbour.post(
      "/grpc.health.v1.Health/Check",
      "application/grpc+proto",
      envelope(Buffer.alloc(0)),
    );
    expect(health.code).toBe(0);
  });

  it("a message that trickles in tiny pieces ends its call, and not its connection", async () => {
    await using connection = await RawConnection.open(broker.grpcUrl);
    const stream = connection.call("/mon.v1.MonitorService/Report", "application/grpc+proto");
    const answer = answerOf(stream);
    stream.write(envelope(Buffer.alloc(0), 0, 100_000));
    while (!stream.destroyed) {
      await new Promise((resolve) => stream.write(Buffer.of(0), resolve));
      // Each byte in a frame of its own.
      await new Promise((resolve) => connection.session.ping(resolve));
    }
    expect(await answer).toMatchObject({
      code: Code.ResourceExhausted,
      message: expect.stringContaining("pieces"),
    });
    const health = await connection.post(
      "/grpc.health.v1.Health/Check",
      "application/grpc+proto",
      envelope(Buffer.alloc(0)),
    );
    expect(health.code).toBe(0);
  });

  it("7400 takes no more connections of one address than it may have", async () => {
    const sockets = Array.from({ length: 40 }, () => connect(broker.grpcPort, "127.0.0.1"));
    const fates = await Promise.all(
      sockets.map(
        (socket) =>
          new Promise((resolve) => {
            socket.on("error", () => {}).once("close", () => resolve("refused"));
            socket.once("data", () => resolve("taken"));
          }),
      ),
    );
    const taken = fates.filter((fate) => fate === "taken").length;
    // Connections of the tests before may not be gone yet.
    expect(taken).toBeLessThanOrEqual(20);
    expect(taken).toBeGreaterThan(0);
    for (const socket of sockets) socket.destroy();
  });

  it("7480 sends security headers with every answer", async () => {
    for (const path of ["/", "/healthz", "/metrics", "/none", "/mon.v1.AdminService/Status"]) {
      const { headers } = await http({ path });
      expect(headers).toMatchObject({
        "content-security-policy": expect.stringContaining("default-src 'self'"),
        "x-content-type-options": "nosniff",
        "x-frame-options": "DENY",
        "referrer-policy": "no-referrer",
        "cross-origin-resource-policy": "same-origin",
      });
    }
  });

  it.each([
    ["a Host that is no name of this machine", { headers: { host: "evil.example" } }, 421],
    [
      "the same, with a call",
      { path: "/mon.v1.AdminService/Status", method: "POST", headers: { host: "evil.example" } },
      421,
    ],
    ["an Origin elsewhere", { headers: { origin: "http://evil.example" } }, 403],
    ["an Origin that is none", { headers: { origin: "null" } }, 403],
    ["a method that nothing has", { path: "/healthz", method: "DELETE" }, 405],
    ["a path that nothing has", { path: "/none" }, 404],
    ["a POST to a path that nothing has", { path: "/api/v1/import/none", method: "POST" }, 404],
    ["a path that climbs", { path: "/../package.json" }, 404],
    ["headers of more than 32 KiB", { headers: { "x-large": "x".repeat(33_000) } }, 431],
    ["localhost", { path: "/healthz", headers: { host: "localhost:1" } }, 200],
    ["Prometheus's health check", { path: "/-/healthy" }, 200],
    ["Prometheus's readiness check", { path: "/-/ready" }, 200],
    ["an IPv6 address", { path: "/healthz", headers: { host: "[::1]:7480" } }, 200],
  ] as const)("7480 answers %s", async (_, options, status) => {
    expect((await http(options)).status).toBe(status);
  });

  it("7480 counts a request that it refuses for its Host, and names it in the status", async () => {
    await http({ path: "/api/v1/write", method: "POST", headers: { host: "mon-service:7480" } });
    const { body } = await http({ path: "/metrics" });
    expect(body).toMatch(/^mon_http_name_refusals_total\{header="Host"\} [1-9]/m);
    expect(body).toContain('mon_protocol_rejections_total{protocol="remote_write",reason="name_refused"} 1');
    expect((await broker.admin.status({})).findings).toContainEqual(
      expect.objectContaining({
        summary: 'refused 1 HTTP request with the Host "mon-service:7480"',
        remedy: expect.stringContaining("listen.hostNames"),
      }),
    );
  });

  it("7480 takes an Origin that is its own (R32)", async () => {
    const host = `127.0.0.1:${broker.httpPort}`;
    expect((await http({ path: "/healthz", headers: { host, origin: `http://${host}` } })).status).toBe(200);
  });

  it("7480 refuses a body over its limit, and leaves pushes the larger one (R32)", async () => {
    const body = JSON.stringify({ hosts: ["x".repeat(2_000)] });
    const headers = { "content-type": "application/json" };
    const query = await http({ path: "/mon.v1.QueryService/QueryLatest", method: "POST", headers }, body);
    expect([query.status, JSON.parse(query.body).code]).toEqual([429, "resource_exhausted"]);
    const padded = JSON.stringify({ reports: [] }).padEnd(100_000);
    expect(
      (await http({ path: "/mon.v1.MonitorService/Push", method: "POST", headers }, padded)).status,
    ).toBe(200);
    const huge = JSON.stringify({ reports: [] }).padEnd(4_194_305);
    const push = await http({ path: "/mon.v1.MonitorService/Push", method: "POST", headers }, huge);
    expect([push.status, JSON.parse(push.body).code]).toEqual([429, "resource_exhausted"]);
  });

  it("7480 has no bidirectional call (R32)", async () => {
    const headers = { "content-type": "application/connect+json" };
    const answer = await http({ path: "/mon.v1.MonitorService/Report", method: "POST", headers }, "{}");
    expect(answer.status).toBe(505);
  });

  it("7480 cuts a connection whose headers do not come within ten seconds", async () => {
    expect(await slowHeaders).toMatch(/^HTTP\/1\.1 408 /);
  });

  async function http(options: RequestOptions, body?: string) {
    const request = httpRequest({ host: "127.0.0.1", port: broker.httpPort, agent, ...options });
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.on("response", resolve).on("error", reject).end(body);
    });
    return { status: response.statusCode, headers: response.headers, body: await text(response) };
  }
});
