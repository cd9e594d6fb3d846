import { once } from "node:events";
import { createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { Code, ConnectError, createClient, type ServiceImpl } from "@connectrpc/connect";
import { connectNodeAdapter, createGrpcTransport } from "@connectrpc/connect-node";
import { ReplicaService } from "@mon/proto/internal";
import { grpcFrame } from "@mon/rpc/grpc";
import { createLogger } from "@mon/runtime";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { addressKey } from "../src/peers/call-context.ts";
import { PeerConnection } from "../src/peers/peer-clients.ts";
import { PeerServer } from "../src/peers/peer-server.ts";
import { PeerSession } from "../src/peers/peer-session.ts";

type Scan = ServiceImpl<typeof ReplicaService>["scanReplicas"];

async function listen(server: ReturnType<typeof createServer>, port = 0): Promise<string> {
  server.on("session", (session) => onTestFinished(() => session.destroy()));
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function ownServer(scanReplicas: Scan | undefined): Promise<string> {
  return (await startOwnServer(scanReplicas)).address;
}

async function startOwnServer(scanReplicas: Scan | undefined) {
  // The gate is asked once for each stream.
  const opened = vi.fn(() => undefined);
  const server = new PeerServer({
    tls: undefined,
    routes: (router) => router.service(ReplicaService, scanReplicas ? { scanReplicas } : {}),
    gate: { refusalOf: opened, isRemoved: () => false },
    logger: createLogger("test", "silent"),
  });
  onTestFinished(() => server.close());
  const port = await server.listen("127.0.0.1", 0);
  return { server, opened, port, address: `127.0.0.1:${port}` };
}

function connectServer(scanReplicas: Scan | undefined, port = 0): Promise<string> {
  return listen(
    createServer(
      connectNodeAdapter({
        routes: (router) => router.service(ReplicaService, scanReplicas ? { scanReplicas } : {}),
      }),
    ),
    port,
  );
}

function ownClient(address: string) {
  const connection = new PeerConnection(undefined, address);
  onTestFinished(() => connection.close());
  return connection.client(ReplicaService);
}

function connectClient(address: string) {
  return createClient(ReplicaService, createGrpcTransport({ baseUrl: `http://${address}` }));
}

/** The texts of all responses, followed by the error that ended the call. */
async function outcomeOf(responses: AsyncIterable<{ missing: string[] }>): Promise<string[]> {
  const texts: string[] = [];
  try {
    for await (const { missing } of responses) texts.push(...missing);
  } catch (error) {
    texts.push(error instanceof ConnectError ? error.message : "not a ConnectError");
  }
  return texts;
}

const waiting = { timeout: 60_000 };
const large = "x".repeat(300_000);

/** A scan without an end, which counts its responses. */
function endless() {
  const state = { sent: 0, hasEnded: false, isAborted: false };
  const scan: Scan = async function* (_, { signal }) {
    try {
      for (; ; state.sent++) yield { missing: [large] };
    } finally {
      Object.assign(state, { hasEnded: true, isAborted: signal.aborted });
    }
  };
  return { state, scan };
}

describe.each([
  ["without Connect", ownClient, ownServer],
  ["to a broker that uses Connect", ownClient, connectServer],
  ["from a broker that uses Connect", connectClient, ownServer],
])("a scan %s", (_, clientOf, serverOf) => {
  const outcome = async (scan: Scan | undefined) =>
    await outcomeOf(clientOf(await serverOf(scan)).scanReplicas({ hosts: ["a", large, "b"] }));

  it("has all responses in order", async () => {
    const echo: Scan = async function* ({ hosts }) {
      for (const host of hosts) yield { missing: [host] };
    };
    expect(await outcome(echo)).toEqual(["a", large, "b"]);
  });

  it("ends with the server's refusal, also after responses", async () => {
    const refusal = new ConnectError("é: 100 % full", Code.ResourceExhausted);
    const late: Scan = async function* () {
      yield { missing: ["a"] };
      throw refusal;
    };
    expect(await outcome(late)).toEqual(["a", refusal.message]);
    expect(
      await outcome(() => {
        throw refusal;
      }),
    ).toEqual([refusal.message]);
  });

  it("does not show the text of an unexpected error", async () => {
    expect(
      await outcome(() => {
        throw new Error("secret");
      }),
    ).toEqual(["[internal] internal error"]);
  });

  it("is unimplemented where the server lacks it", async () => {
    expect(await outcome(undefined)).toEqual([expect.stringContaining("[unimplemented]")]);
  });

  it("is ended on both sides by the caller's signal", async () => {
    const [{ state, scan }, caller] = [endless(), new AbortController()];
    const responses = clientOf(await serverOf(scan)).scanReplicas({}, { signal: caller.signal });
    await responses[Symbol.asyncIterator]().next();
    caller.abort();
    expect((await outcomeOf(responses)).at(-1)).toContain("[canceled]");
    if (serverOf === ownServer)
      await vi.waitFor(() => expect(state).toMatchObject({ hasEnded: true, isAborted: true }), waiting);
  });
});

describe("a stream for several calls", () => {
  /** Responds with each host, but fails at `fail` and waits for the end of the call at `wait`. */
  const echo: Scan = async function* ({ hosts }, { signal }) {
    for (const host of hosts) {
      if (host === "fail") throw new ConnectError("failed", Code.Aborted);
      if (host === "wait") await once(signal, "abort");
      yield { missing: host === "" ? [] : [host] };
    }
  };

  async function start() {
    const scan = vi.fn(echo);
    const started = await startOwnServer(scan);
    const client = ownClient(started.address);
    const ask = (...hosts: string[]) => outcomeOf(client.scanReplicas({ hosts }));
    // The first call receives the offer, and the second opens the stream.
    await ask();
    await ask();
    started.opened.mockClear();
    return { ...started, client, ask, scan };
  }

  it("carries calls with no, empty and large responses, and gives each its own signal", async () => {
    const { ask, opened, scan } = await start();
    expect([await ask("a", large), await ask(), await ask("", "b")]).toEqual([["a", large], [], ["b"]]);
    expect(opened).not.toHaveBeenCalled();
    const signals = new Set(scan.mock.calls.map(([, { signal }]) => signal));
    expect(Array.from(signals, ({ aborted }) => aborted)).toEqual(Array(5).fill(true));
  });

  it("is used by one call at a time, and at most eight are kept", async () => {
    const { ask, opened } = await start();
    const hosts = Array.from({ length: 20 }, (_, i) => [`h${i}`]);
    for (const newStreams of [19, 12]) {
      expect(await Promise.all(hosts.map((one) => ask(...one)))).toEqual(hosts);
      expect(opened).toHaveBeenCalledTimes(newStreams);
      opened.mockClear();
    }
  });

  it("passes nothing of a failed, abandoned or late call to the next", async () => {
    const { ask, client, scan } = await start();
    expect(await ask("a", "fail")).toEqual(["a", "[aborted] failed"]);
    expect(await ask("b")).toEqual(["b"]);
    for await (const _ of client.scanReplicas({ hosts: ["c", "unread"] })) break;
    expect(await ask("d")).toEqual(["d"]);
    expect(await outcomeOf(client.scanReplicas({ hosts: ["wait"] }, { timeoutMs: 20 }))).toEqual([
      expect.stringContaining("[deadline_exceeded]"),
    ]);
    expect(await ask("e")).toEqual(["e"]);
    await vi.waitFor(
      () => expect(scan.mock.calls.every(([, { signal }]) => signal.aborted)).toBe(true),
      waiting,
    );
  });

  it("is not ended by the signal of an earlier call", async () => {
    const { ask, client, opened } = await start();
    const earlier = new AbortController();
    await outcomeOf(client.scanReplicas({}, { signal: earlier.signal }));
    const later = ask("a");
    earlier.abort();
    expect(await later).toEqual(["a"]);
    expect(opened).not.toHaveBeenCalled();
  });

  it("follows a change of routes", async () => {
    const { ask, server } = await start();
    server.serve(
      () => {},
      () => false,
    );
    expect(await ask("a")).toEqual([expect.stringContaining("[unimplemented]")]);
  });

  it("is not used with a broker that has returned with an earlier release", async () => {
    const { ask, server, port } = await start();
    await server.close();
    expect(await ask("a")).toEqual([expect.stringContaining("[unavailable]")]);
    await connectServer(echo, port);
    expect([await ask("b"), await ask("c")]).toEqual([["b"], ["c"]]);
  });
});

it("a member sends only a few megabytes ahead of the reader, and stops when the reader leaves", async () => {
  const { state, scan } = endless();
  let read = 0;
  for await (const _ of ownClient(await ownServer(scan)).scanReplicas({})) {
    expect(state.sent - read).toBeLessThan(10);
    if (++read === 50) break;
  }
  await vi.waitFor(() => expect(state.hasEnded).toBe(true), waiting);
});

/** Sends a short response and then one that exceeds the flow-control window. */
const overflowing: Scan = async function* ({ hosts }) {
  yield { missing: ["first"] };
  if (hosts.length === 0) yield { missing: Array(10).fill(large) };
};

it("a member still responds after many scans were cancelled in the middle of a response", async () => {
  const client = ownClient(await ownServer(overflowing));
  for (let i = 0; i < 20; i++) for await (const _ of client.scanReplicas({})) break;
  expect(await outcomeOf(client.scanReplicas({ hosts: ["a"] }))).toEqual(["first"]);
});

it("a member responds while hundreds of other calls stay open, as those of watchers do", async () => {
  const client = ownClient(
    await ownServer(async function* (_, { signal }) {
      yield { missing: ["first"] };
      await once(signal, "abort");
    }),
  );
  for (let i = 0; i < 300; i++) {
    const { value } = await client.scanReplicas({})[Symbol.asyncIterator]().next();
    expect(value.missing).toEqual(["first"]);
  }
});

it("a member knows the address of its caller", async () => {
  const scan: Scan = async function* (_, { values }) {
    yield { missing: [values.get(addressKey)] };
  };
  expect(await outcomeOf(ownClient(await ownServer(scan)).scanReplicas({}))).toEqual(["127.0.0.1"]);
});

it("a call ends at its deadline, and does not start with an aborted signal", async () => {
  const client = ownClient(
    await listen(createServer().on("stream", (stream) => stream.on("error", () => {}))),
  );
  expect(await outcomeOf(client.scanReplicas({}, { timeoutMs: 1 }))).toEqual([
    "[deadline_exceeded] no answer within 1 ms",
  ]);
  expect(await outcomeOf(client.scanReplicas({}, { signal: AbortSignal.abort() }))).toEqual([
    expect.stringContaining("[canceled]"),
  ]);
});

it.each<[string, (stream: ServerHttp2Stream) => void]>([
  ["has no status", (stream) => stream.respond({ ":status": 200 }, { endStream: true })],
  ["loses its connection", (stream) => stream.session!.destroy()],
  [
    "ends inside a message",
    (stream) => {
      stream.respond({ ":status": 200 }, { waitForTrailers: true });
      stream.once("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
      stream.end(grpcFrame(new Uint8Array(8)).subarray(0, 9));
    },
  ],
])("a scan that %s is not taken for complete", async (_, respond) => {
  const server = createServer().on("stream", (stream) => respond(stream.on("error", () => {})));
  expect(await outcomeOf(ownClient(await listen(server)).scanReplicas({}))).toEqual([
    expect.stringContaining("[unavailable]"),
  ]);
});

const empty = grpcFrame(new Uint8Array(0));

it.each([
  ["no request", [], Code.InvalidArgument],
  ["two requests", [empty, empty], Code.InvalidArgument],
  ["a malformed request", [grpcFrame(Uint8Array.of(0x0a, 0x7f))], Code.InvalidArgument],
  ["a request that announces 2 GiB", [Uint8Array.of(0, 0x7f, 0, 0, 0)], Code.ResourceExhausted],
])("a member refuses %s", async (_, frames, code) => {
  const session = new PeerSession(`http://${await ownServer(endless().scan)}`, () => ({}));
  onTestFinished(() => session.close());
  const stream = await session.request(
    "POST",
    "/mon.v1.ReplicaService/ScanReplicas",
    { "content-type": "application/grpc" },
    {},
  );
  stream.resume().end(Buffer.concat(frames));
  expect(await once(stream, "trailers")).toMatchObject([
    { "grpc-status": String(code) },
    expect.anything(),
    expect.anything(),
  ]);
});
