import { create } from "@bufbuild/protobuf";
import { Code, ConnectError, createClient, createRouterTransport } from "@connectrpc/connect";
import type { ClusterState } from "@mon/cluster";
import { ByteBudget } from "@mon/intake";
import { FlushService, ForwardSeriesRequestSchema } from "@mon/proto/internal";
import { expect, it, vi } from "vitest";
import { SeriesForwarder } from "../src/forwarding/series-forwarder.ts";
import { compressParts, takeSeries } from "../src/forwarding/series-messages.ts";
import { createFlushService } from "../src/peers/flush-service.ts";
import { FlushStream } from "../src/peers/flush-stream.ts";

/** The broker `a`, which forwards to `b`. */
function setUp() {
  const messages: string[][] = [];
  const world = {
    budget: new ByteBudget(1_000),
    impaired: "",
    dead: "",
    older: "",
    isMember: true,
    isRefusing: false,
    hangs: false,
  };
  const store = async (parts: readonly Buffer[]) => {
    messages.push(parts.map(String));
    if (world.hangs) await new Promise(() => {});
    return { samplesStored: parts.map(({ length }) => length) };
  };
  const gate = {
    assertMember() {
      if (!world.isMember) throw new ConnectError("not a member", Code.PermissionDenied);
    },
  };
  const peers = { isHeard: () => true, newestEpoch: 0 };
  const receiver = { budget: world.budget, store, gate, peers };
  const service = createFlushService({
    forward: vi.fn(),
    write: undefined,
    series: (request, context) => takeSeries(receiver, request, context),
  });
  const transport = createRouterTransport((router) => router.service(FlushService, service));
  const flushes = new FlushStream(createClient(FlushService, transport), 2 ** 20);
  const memberOf = (nodeId: string) => ({
    nodeId,
    state: "active",
    version: `0.6.0+commands.${nodeId === world.older ? 14 : 15}`,
  });
  const forwarder = new SeriesForwarder({
    cluster: {
      nodeId: "a",
      get state() {
        return {
          ring: { epoch: 1 },
          past: [],
          members: new Map([..."abc"].map((id) => [id, memberOf(id)])),
        } as unknown as ClusterState;
      },
      takesReports: (id) => id !== world.dead,
      impairmentOf: (id) => (id === world.impaired ? "disk_slow" : undefined),
      silentMsOf: () => 0,
      isExcused: () => false,
      peer: () => ({ flushes }),
    },
    ownersOf: (hostId) => [...hostId],
    isRefusing: () => world.isRefusing,
    now: () => 0,
  });
  const forward = (...texts: string[]) =>
    forwarder.forward("b", {
      sender: {},
      pieces: texts.map((text) => Buffer.from(text)),
      bytes: texts.join("").length,
    });
  return { world, messages, forwarder, forward, receiver };
}

it.each([
  ["bc", {}, "b"],
  ["ab", {}, ""],
  ["ba", {}, ""],
  ["ab", { impaired: "a" }, "b"],
  ["bc", { impaired: "b" }, "c"],
  ["bc", { older: "b" }, "c"],
  ["bc", { dead: "b", impaired: "c" }, ""],
  ["bc", { isRefusing: true }, ""],
])("a host with the owners %s and %o is read by '%s'", (owners, change, reader) => {
  const { world, forwarder } = setUp();
  Object.assign(world, change);
  expect(forwarder.route()(owners, 0)).toBe(reader);
});

it("parts for one owner share a message, and each gets its own result", async () => {
  const { world, messages, forwarder, forward } = setUp();
  const replies = await Promise.all([forward("one", " part"), forward("another")]);
  expect(messages).toEqual([["one part", "another"]]);
  expect(replies).toEqual([{ samplesStored: 8 }, { samplesStored: 7 }]);
  expect([forwarder.counters, world.budget.used]).toEqual([{ samples: 15, untaken: 0 }, 0]);
});

it("an owner keeps half of its budget for copies, and its overload is not moved elsewhere", async () => {
  const { world, forward } = setUp();
  world.budget.tryAcquire(501);
  expect(await forward("part")).toEqual({ overload: expect.stringMatching(/^b: no room/) });
});

it("only members may forward", async () => {
  const { world, messages, forward } = setUp();
  world.isMember = false;
  expect([await forward("part"), messages]).toEqual([undefined, []]);
});

it.each([{ newestEpoch: 2 }, { isHeard: () => false }])(
  "a message that may be outdated is not stored: %o (P9)",
  async (change) => {
    const { messages, forward, receiver } = setUp();
    Object.assign(receiver.peers, change);
    expect([await forward("part"), messages]).toEqual([undefined, []]);
  },
);

it("a part returns to its receiver when the owner becomes impaired", async () => {
  const { world, messages, forwarder, forward } = setUp();
  world.hangs = true;
  const reply = forward("part");
  await vi.waitFor(() => expect(messages).toHaveLength(1), { timeout: 60_000 });
  world.impaired = "b";
  expect([await reply, forwarder.counters.untaken]).toEqual([undefined, 1]);
});

it.each([3, 5, 2 ** 30])("a message of four bytes that declares %i is refused", async (size) => {
  const { world, messages, receiver } = setUp();
  const compressed = compressParts([{ pieces: [Buffer.from("part")], bytes: 4 }]);
  const request = create(ForwardSeriesRequestSchema, { senders: [{}], sizes: [size], compressed });
  await expect(takeSeries(receiver, request, {} as never)).rejects.toThrow();
  expect([messages, world.budget.used]).toEqual([[], 0]);
});
