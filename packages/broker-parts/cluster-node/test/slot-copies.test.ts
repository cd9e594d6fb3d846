import { join } from "node:path";
import { toBinary } from "@bufbuild/protobuf";
import { createClient, createRouterTransport } from "@connectrpc/connect";
import { steadyClock as clock } from "@mon/base/node";
import { BatchReader, ByteBudget, defaultRules } from "@mon/intake";
import { LevelStore } from "@mon/level-store";
import { FlushService, type WriteReplicasRequest, WriteReplicasRequestSchema } from "@mon/proto/internal";
import { ReplicaServer, RingView } from "@mon/replication";
import { type Fragment, MemoryStore, type MetricStore, seriesKey } from "@mon/store";
import {
  type ColumnFragment,
  lastRowOf,
  SeriesDictionary,
  slotsOf,
  withColumns,
  writeFragments,
} from "@mon/store/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { RemotePeer } from "../src/copies/remote-peer.ts";
import { storeCopies } from "../src/copies/replica-service.ts";
import { createFlushService } from "../src/peers/flush-service.ts";
import { FlushStream } from "../src/peers/flush-stream.ts";
import { decodeSlotFragments } from "../src/peers/slot-messages.ts";

const t0 = 1_700_000_000_000;
const names = Array.from({ length: 40 }, (_, i) => `metric_${(7 * i) % 40}`);
const parameters = {
  vnodes: 1,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 1,
};

/** A sender with dictionaries of its own, and an embedded store behind a stream. A store in memory gets the same fragments directly. */
async function connect(options = {}) {
  const directory = await TempDirectory.create();
  const store = new LevelStore({ directory: join(directory.path, "b"), now: () => t0, options });
  const model = new MemoryStore();
  await Promise.all([store.open(), model.open()]);
  const ring = { epoch: 1, members: [{ id: "b", weight: 1, zone: "" }], parameters };
  const book = new RingView({ members: new Map(), ring, change: undefined, past: [] });
  const server = new ReplicaServer({ store, book, clock });
  server.serve();
  const receiver = { server, budget: new ByteBudget(2 ** 24), gate: { assertMember() {} } as never };
  const state = { isOld: false, reader: new BatchReader(defaultRules), step: 0 };
  /** What each message had: `labels`, `slots`, or both. */
  const messages: string[] = [];
  const sizes: number[] = [];
  const write = (request: WriteReplicasRequest, context: Parameters<typeof storeCopies>[2]) => {
    const parts = [request.fragments.length > 0 && "labels", request.slotFragments.length > 0 && "slots"];
    messages.push(parts.filter(Boolean).join(" and "));
    sizes.push(toBinary(WriteReplicasRequestSchema, request).length);
    if (!state.isOld) return storeCopies({ ...receiver, dictionaries: store }, request, context);
    // An earlier release ignores the fields that it does not know.
    return storeCopies(receiver, { ...request, slotFragments: new Uint8Array(0) }, context);
  };
  const service = createFlushService({ forward: vi.fn(), write });
  const transport = createRouterTransport((router) => void router.service(FlushService, service));
  const client = createClient(FlushService, transport);
  const flushes = new FlushStream(client, 2 ** 24);
  const peer = new RemotePeer({ flushes, client: () => undefined as never }, "a");
  onTestFinished(async () => {
    flushes.close();
    await store.close();
    await directory[Symbol.asyncDispose]();
  });

  function scrape(hostId: string, some = names): Fragment {
    const timestampMs = t0 + 1_000 * state.step++;
    const samples = some.map((name, i) => ({
      name,
      labels: { instance: hostId },
      value: (i * state.step) % 5,
    }));
    const [fragment] = state.reader.read([{ hostId, timestampMs, samples }], t0).fragments;
    expect(slotsOf(fragment!)).toBeDefined();
    return fragment!;
  }
  async function send(...fragments: Fragment[]) {
    const reply = await peer.write({ epoch: 1, fragments });
    if (reply.status !== "ok") throw new Error(reply.status);
    return reply.value;
  }
  /** Writes to both stores. @returns the messages that it took */
  async function copy(...fragments: Fragment[]) {
    expect((await send(...fragments)).map(({ status }) => status)).toEqual(fragments.map(() => "stored"));
    await writeFragments(model, fragments);
    return messages.splice(0);
  }
  async function expectEqualStores(startMs = t0) {
    const request = (hostId: string) => ({ hostId, startMs, endMs: t0 + 600_000 });
    const contents = async (one: MetricStore) => {
      const blocks = await Promise.all(["g", "h"].map((id) => collect(one.read(request(id)))));
      return new Map(
        blocks.flat().flatMap(({ columns }) => columns.map((column) => [seriesKey(column.series), column])),
      );
    };
    expect(await contents(store)).toEqual(await contents(model));
  }
  async function endStream() {
    const { slots } = flushes;
    flushes.close();
    await vi.waitUntil(() => flushes.slots !== slots, { interval: 1 });
  }
  return { store, model, state, sizes, messages, scrape, send, copy, expectEqualStores, endStream };
}

it("sends the labels of a series once, and then its slot, without building labels on either side", async () => {
  const { scrape, copy, sizes, expectEqualStores } = await connect();
  expect(await copy(scrape("h"))).toEqual(["labels"]);
  expect(await copy(scrape("h", names.slice(5, 30)), scrape("g"), scrape("h"))).toEqual(["labels and slots"]);
  expect(await copy(scrape("h", ["new", ...names]))).toEqual(["labels"]);
  await expectEqualStores();
  const second = await connect();
  await second.send(second.scrape("h"));
  const write = vi.spyOn(SeriesDictionary.prototype, "write");
  onTestFinished(() => write.mockRestore());
  await second.send(second.scrape("h"));
  expect(write).not.toHaveBeenCalled();
  expect(second.sizes[1]! / names.length).toBeLessThan(13);
  expect(sizes[0]! / names.length).toBeGreaterThan(30);
});

it("sends labels again when the receiver has compacted or lost its dictionary", async () => {
  const { store, scrape, copy, expectEqualStores } = await connect();
  await copy(scrape("h", ["a_first"]), scrape("g"));
  await copy(scrape("h"));
  const before = store.dictionaryOf("h");
  await store.trim(t0 + 1);
  expect(store.dictionaryOf("h")).not.toBe(before);
  expect(await copy(scrape("g"), scrape("h"))).toEqual(["slots", "labels"]);
  expect(await copy(scrape("g"), scrape("h"))).toEqual(["slots"]);
  // An evicted host has no dictionary until its next write.
  vi.spyOn(store, "dictionaryOf").mockReturnValueOnce(undefined);
  expect(await copy(scrape("h"))).toEqual(["slots", "labels"]);
  expect(await copy(scrape("h"))).toEqual(["slots"]);
  await expectEqualStores(t0 + 1);
});

it("keeps the slots of the sender's old and new dictionary apart", async () => {
  const { state, scrape, copy, expectEqualStores } = await connect();
  await copy(scrape("h"));
  const inFlight = scrape("h");
  state.reader = new BatchReader(defaultRules);
  // The same series get other slots.
  await copy(scrape("h", names.slice(20)));
  await copy(scrape("h"));
  expect(await copy(inFlight)).toEqual(["slots", "labels"]);
  await copy(scrape("h"));
  expect(await copy(scrape("h"))).toEqual(["slots"]);
  await expectEqualStores();
});

it("returns each result at its fragment's index, and never confirms a series that the store has refused", async () => {
  const { scrape, send, messages } = await connect({ maxSeriesPerSource: names.length });
  await send(scrape("h"), scrape("g"));
  for (let i = 0; i < 2; i++) {
    const fates = await send(scrape("g"), scrape("h", [...names, "a_new"]));
    expect(fates.map((fate) => fate.status === "stored" && fate.refusedSamples)).toEqual([undefined, [0]]);
  }
  expect(messages).toEqual(["labels", "labels and slots", "labels and slots"]);
});

it("sends only labels to a broker that comes back as an earlier release", async () => {
  const { state, scrape, copy, endStream, expectEqualStores } = await connect();
  await copy(scrape("h"));
  expect(await copy(scrape("h"))).toEqual(["slots"]);
  await endStream();
  state.isOld = true;
  for (let i = 0; i < 2; i++) expect(await copy(scrape("h"))).toEqual(["labels"]);
  await expectEqualStores();
});

it("copies all rows of a fragment that has both slots and columns", async () => {
  const { store, model, scrape, copy, expectEqualStores } = await connect();
  await copy(scrape("h", ["a", "b"]));
  const first = scrape("h", ["a", "b"]);
  const timestampsMs = Float64Array.of(0, 1, 2).map((ms) => first.timestampMs + ms);
  const fragment = withColumns(first, { timestampsMs, values: Float64Array.of(0, 5, 6, 2, 7, 8) });
  expect(await copy(fragment)).toEqual(["labels"]);
  await expectEqualStores();
  expect({ ...lastRowOf(fragment as ColumnFragment) }).toEqual(lastRowOf({ ...fragment } as ColumnFragment));
  expect(await store.latest(["h"])).toEqual(await model.latest(["h"]));
});

it("refuses slot fragments that are truncated", () => {
  const whole = Buffer.concat([
    Buffer.from("\x01h"),
    Buffer.alloc(12),
    Buffer.of(1, 0, 0, 0),
    Buffer.alloc(12),
  ]);
  expect(decodeSlotFragments(whole, () => undefined)).toEqual([undefined]);
  for (let length = 1; length < whole.length; length++)
    expect(() => decodeSlotFragments(whole.subarray(0, length), () => undefined)).toThrow("truncated");
});
