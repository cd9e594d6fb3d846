import { once } from "node:events";
import { createServer } from "node:http2";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { createClient, type Transport } from "@connectrpc/connect";
import { connectNodeAdapter, createGrpcTransport, createGrpcWebTransport } from "@connectrpc/connect-node";
import { describe, expect, it } from "vitest";
import { encodeBatch } from "../src/batch.ts";
import { type ExchangeRequestSchema, type ExchangeResponse, RaftService } from "../src/gen/mon/v1/raft_pb.ts";
import { ConnectTransport } from "../src/index.ts";
import {
  type Addresses,
  append,
  HandClock,
  portOf,
  Recorder,
  readIndex,
  snapshotMessage,
  startSite,
} from "./support.ts";

type Request = MessageInitShape<typeof ExchangeRequestSchema>;

const sender = { nodeId: "a", clusterId: "test", incarnation: 7n };
const opening: Request = {
  sender,
  content: { case: "opening", value: { receiverNodeId: "b", format: 1 } },
};
const batch: Request = {
  sender,
  content: { case: "batch", value: encodeBatch([readIndex("a", "b", 1)]) },
};

/** Sends requests to b, and returns all its responses. */
async function exchange(
  addresses: Addresses,
  requests: AsyncIterable<Request>,
  speak: (baseUrl: string) => Transport,
): Promise<ExchangeResponse[]> {
  const client = createClient(RaftService, speak(addresses.get("b")!));
  const answers: ExchangeResponse[] = [];
  for await (const answer of client.exchange(requests)) answers.push(answer);
  return answers;
}

/** The client's protocol decides whether the fast path or Connect serves the call. */
const protocols: [string, (baseUrl: string) => Transport][] = [
  ["gRPC, past Connect,", (baseUrl) => createGrpcTransport({ baseUrl })],
  ["gRPC-web, by Connect,", (baseUrl) => createGrpcWebTransport({ baseUrl, httpVersion: "2" })],
];

describe.each(protocols)("a stream of messages in %s", (_, speak) => {
  it.each<[string, Request[], string]>([
    ["nothing", [], "RAFT_MALFORMED"],
    ["no opening", [batch], "RAFT_MALFORMED"],
    ["two openings", [opening, opening], "RAFT_MALFORMED"],
    ["no sender", [opening, { content: batch.content! }], "RAFT_MALFORMED"],
    ["another sender", [opening, { ...batch, sender: { ...sender, nodeId: "c" } }], "RAFT_WRONG_NODE"],
    [
      "another incarnation",
      [opening, { ...batch, sender: { ...sender, incarnation: 8n } }],
      "RAFT_WRONG_NODE",
    ],
    ["another cluster", [opening, { ...batch, sender: { ...sender, clusterId: "c" } }], "RAFT_WRONG_NODE"],
    [
      "bytes of no kind",
      [opening, { sender, content: { case: "batch", value: Uint8Array.of(99) } }],
      "RAFT_MALFORMED",
    ],
    [
      "a snapshot without its bytes",
      [opening, { sender, content: { case: "batch", value: encodeBatch([snapshotMessage("a", "b", 1)]) } }],
      "RAFT_MALFORMED",
    ],
    [
      "another format",
      [{ sender, content: { case: "opening", value: { receiverNodeId: "b", format: 2 } } }],
      "RAFT_MALFORMED",
    ],
  ])("with %s is refused", async (_, requests, code) => {
    const addresses: Addresses = new Map();
    await using b = await startSite("b", addresses);
    async function* all() {
      yield* requests;
    }
    const refusal = await exchange(addresses, all(), speak).then(
      () => undefined,
      (error) => error.metadata.get("mon-raft-code"),
    );
    expect(refusal).toBe(code);
    expect(b.handler.received).toEqual([]);
    expect(b.errors).toMatchObject([{ code }]);
  });

  it("that is valid is accepted by the same server", async () => {
    const addresses: Addresses = new Map();
    await using b = await startSite("b", addresses);
    async function* sound() {
      yield opening;
      yield batch;
    }
    const answers = await exchange(addresses, sound(), speak);
    expect(answers).toMatchObject([{ receiver: { nodeId: "b", clusterId: "test", incarnation: 7n } }]);
    expect(b.handler.received).toEqual([readIndex("a", "b", 1)]);
    expect(b.handler.peers).toEqual([{ nodeId: "a", clusterId: "test", incarnation: 7 }]);
  });

  it("without a sender is closed", async () => {
    const clock = new HandClock();
    const addresses: Addresses = new Map();
    const options = { sessionIdleMs: 2 ** 31 - 1, pingIntervalMs: 2 ** 31 - 1 };
    await using b = await startSite("b", addresses, { clock, options });
    async function* silent(): AsyncGenerator<Request> {
      await new Promise(() => {});
    }
    const refusal = exchange(addresses, silent(), speak).then(
      () => undefined,
      (error) => error.metadata.get("mon-raft-code"),
    );
    // No event signals that the headers have arrived, so the clock is advanced until the call times out.
    const turn = () => new Promise((resolve) => setImmediate(resolve));
    for (await turn(); b.errors.length === 0; await turn()) clock.jump(1_000);
    expect(await refusal).toBe("RAFT_TIMEOUT");
  });
});

describe("a server that is Connect's alone", () => {
  it("takes what this transport sends", async () => {
    const addresses: Addresses = new Map();
    await using a = await startSite("a", addresses);
    const handler = new Recorder({ nodeId: "b", clusterId: "test", incarnation: 8 });
    const b = new ConnectTransport({
      addressOf: () => undefined,
      clock: new HandClock(),
      random: { next: () => 0 },
    });
    await b.start(handler);
    const server = createServer(connectNodeAdapter({ routes: (router) => b.routes(router) }));
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    addresses.set("b", `http://127.0.0.1:${portOf(server)}`);
    const sent = [readIndex("a", "b", 1), append("a", "b", 1, 3 << 20), readIndex("a", "b", 2)];
    a.transport.send("b", sent);
    await handler.until(() => handler.received.length === sent.length);
    expect(handler.received).toEqual(sent);
    expect(a.errors).toEqual([]);
    await a.transport.stop();
    await b.stop();
    server.close();
  });
});
