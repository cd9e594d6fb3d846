import { join } from "node:path";
import { createClient, createRouterTransport } from "@connectrpc/connect";
import { steadyClock as clock } from "@mon/base/node";
import { LevelStore } from "@mon/level-store";
import { ReplicaService } from "@mon/proto/internal";
import { type ReadPeer, ReplicaServer, RingView, UnionReader } from "@mon/replication";
import { blockMs, blockStart, fragmentFromSamples, type HostRuns, type SampleSelector } from "@mon/store";
import { type Reduction, samplesIn } from "@mon/store/internal";
import { expect, it, onTestFinished } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { createReplicaService, type ReplicaServiceDeps } from "../src/copies/replica-service.ts";
import { scanOf } from "../src/copies/scans.ts";

const ids = ["a", "b", "c"];
const hostId = "web-1";
const startMs = blockStart(hostId, 1_700_000_000_000);
const blocks = Array.from({ length: 12 }, (_, i) => startMs + i * blockMs);
const range = { startMs, endMs: startMs + blocks.length * blockMs - 1 };
const reduction = { keep: "sum", endMs: range.endMs, stepMs: 0, rangeMs: blocks.length * blockMs } as const;
const totals = { samples: 60 * blocks.length, sum: 1_770 * blocks.length };

/** Three brokers, two of which have each block in a segment. @param lacks - whether an owner has missed a block */
async function cluster(lacks = (_place: number, _blockStartMs: number) => false) {
  const members = ids.map((id) => ({ id, weight: 1, zone: "" }));
  const parameters = {
    vnodes: 20,
    hash: "crc32-fmix32",
    seed: 0,
    shardBucketMs: blockMs,
    replicationFactor: 2,
  };
  const book = new RingView({
    members: new Map(),
    ring: { epoch: 1, members, parameters },
    change: undefined,
    past: [],
  });
  const directory = await TempDirectory.create();
  onTestFinished(() => directory[Symbol.asyncDispose]());
  const servers = new Map<string, ReplicaServer>();
  const stores = new Map<string, LevelStore>();
  for (const id of ids) {
    const store = new LevelStore({ directory: join(directory.path, id), now: () => range.endMs + blockMs });
    await store.open();
    onTestFinished(() => store.close());
    for (const atMs of blocks) {
      const place = book.topology.inForce.owners(hostId, atMs).indexOf(id);
      if (place < 0 || lacks(place, atMs)) continue;
      const minutes = Array.from({ length: 60 }, (_, i) => i);
      await store.write(
        minutes.map((value) => fragmentFromSamples(hostId, atMs + value * 60_000, [{ name: "load", value }])),
      );
    }
    await store.pack(range.endMs + 1);
    stores.set(id, store);
    servers.set(id, new ReplicaServer({ store, book, clock }));
    servers.get(id)!.serve();
  }
  const absent = new Set<string>();
  const clientOf = (id: string) => {
    if (absent.has(id)) throw new Error("does not answer");
    const deps = { server: servers.get(id), gate: { assertMember() {} } } as unknown as ReplicaServiceDeps;
    const transport = createRouterTransport(({ service }) =>
      service(ReplicaService, createReplicaService(deps)),
    );
    return createClient(ReplicaService, transport);
  };
  const peers = (id: string): ReadPeer => ({ scan: (request) => scanOf(clientOf(id), "a", request) });
  const missing: string[] = [];
  async function read() {
    const [host] = await scan(reduction);
    const run = host!.runs[0]!;
    const sum = run.values.reduce((total, value) => total + value);
    return { samples: samplesIn(run), sum, missing: [...host!.missing, ...missing] };
  }
  function stream(reduction?: Reduction, options?: Omit<SampleSelector, "range">) {
    const equalCopies = { nodeId: "a", beforeMs: () => range.endMs + blockMs };
    const reader = new UnionReader({ book, peers, clock }, { equalCopies, batchSamples: 1_000 });
    return reader.scan(
      { range, reduction, ...options },
      (reasons) => missing.push(...reasons),
      async () => {},
    );
  }
  const scan = (reduction?: Reduction) => collect(stream(reduction));
  async function scanLastValues() {
    const last = {
      keep: "ends",
      isLastOnly: true,
      endMs: range.endMs,
      stepMs: blockMs,
      rangeMs: blockMs,
    } as const;
    return (await scan(last))[0]!.runs[0]!;
  }
  return { read, stream, scan, scanLastValues, absent, missing, clientOf, stores, book };
}

it("R23: each sample of a closed block counts once, though two owners have it", async () => {
  const { read } = await cluster();
  expect(await read()).toEqual({ ...totals, missing: [] });
});

it("R23: the other owner answers for a closed block while one is absent", async () => {
  const { read, absent } = await cluster();
  for (const id of ids) {
    absent.add(id);
    expect(await read()).toEqual({ ...totals, missing: [] });
    absent.clear();
  }
});

it("R23: a host is read whole when the first owner lacks one of its blocks", async () => {
  const { read } = await cluster((place, atMs) => place === 0 && atMs === blocks[5]);
  expect(await read()).toEqual({ ...totals, missing: [] });
});

it("R23: a scan for the last value of each step receives only those, and counts all samples", async () => {
  const run = await (await cluster()).scanLastValues();
  expect([...run.values]).toEqual(blocks.map(() => 59));
  expect(samplesIn(run)).toBe(totals.samples);
});

it("R23: the hosts of a scan keep their samples while later batches reuse the members' buffers", async () => {
  const { scan, stores, book } = await cluster();
  const valuesOf = (host: number) => Array.from({ length: 200 }, (_, i) => 1_000 * host + i + 1);
  const names = Array.from({ length: 100 }, (_, i) => `m${i}`);
  for (let host = 10; host < 26; host++) {
    const atMs = blockStart(`db-${host}`, blocks[3]!);
    const fragments = valuesOf(host).map((value, i) =>
      fragmentFromSamples(
        `db-${host}`,
        atMs + i,
        names.map((name) => ({ name, value })),
      ),
    );
    for (const id of book.topology.inForce.owners(`db-${host}`, atMs)) await stores.get(id)!.write(fragments);
  }
  const found = (await scan())
    .slice(0, -1)
    .map(({ runs }) => [...new Set(runs.map(({ values }) => values.join()))]);
  expect(found).toEqual(Array.from({ length: 16 }, (_, i) => [valuesOf(10 + i).join()]));
});

it("R23: the first host of a scan lists the targets of all members, unless one does not know its own", async () => {
  const { scan, stores, absent } = await cluster();
  const labels = [{ name: "instance", value: '"é' }];
  await stores
    .get("c")!
    .write([fragmentFromSamples("web-2", blocks[3]!, [{ name: "load", labels, value: 1 }])]);
  const targets = async () =>
    (await scan()).map(
      (host) => host.targets && Object.fromEntries(host.targets.map((one) => [one.hostId, one.labels])),
    );
  expect(await targets()).toEqual([{ "web-1": [], "web-2": labels }, undefined]);
  absent.add("c");
  expect(await targets()).toEqual([{ "web-1": [] }]);
  absent.clear();
  const store = stores.get("c")!;
  const select = store.select.bind(store);
  store.select = async function* (selector) {
    for await (const host of select(selector)) yield { ...host, targets: undefined };
  };
  expect(await targets()).toEqual([undefined, undefined]);
});

it("R23: a scan whose hosts are released gives the same samples in less memory", async () => {
  const { scan, stream, stores, book } = await cluster();
  for (let host = 10; host < 20; host++) {
    for (let block = 1; block < 9; block++) {
      const atMs = blockStart(`db-${host}`, blocks[block]!);
      // A copy with a counter reset is not reduced, so reduced and whole copies are joined.
      const fragments = Array.from({ length: host }, (_, i) =>
        fragmentFromSamples(`db-${host}`, atMs + i, [
          { name: "m", value: block === 4 ? -i : 100 * block + i },
        ]),
      );
      for (const id of book.topology.inForce.owners(`db-${host}`, atMs))
        await stores.get(id)!.write(fragments);
    }
  }
  const counter = { keep: "counter", endMs: range.endMs, stepMs: blockMs, rangeMs: blockMs } as const;
  const found = [];
  const places = new Set();
  let releaseEarlier: (() => void) | undefined;
  for await (const { runs, release } of stream(counter)) {
    found.push(structuredClone(runs));
    places.add(runs[0]!.timestampsMs.byteOffset);
    release!();
  }
  expect(found).toEqual((await scan(counter)).map(({ runs }) => runs));
  expect([...places]).toEqual([0]);

  const kept = [];
  for await (const { runs, release } of stream(counter)) {
    kept.push(runs);
    releaseEarlier?.();
    releaseEarlier = release;
  }
  expect(kept).toEqual(found);
});

it("R23: a scan returns and folds the flags that only one member has", async () => {
  const { stream, stores, book } = await cluster();
  const atMs = blocks.find((ms) => book.topology.inForce.owners(hostId, ms).includes("b"))!;
  await stores.get("b")!.write([fragmentFromSamples(hostId, atMs, [{ name: "load", value: 0, flags: 1 }])]);
  const [host] = await collect(stream(undefined, { withFlags: true }));
  const { timestampsMs, flags } = host!.runs[0]!;
  expect(timestampsMs).toHaveLength(totals.samples);
  expect([...timestampsMs.filter((_, i) => flags?.[i] === 1)]).toEqual([atMs]);
});

it("R23: a large host is read in shards of whole series, also with an absent member (P5)", async () => {
  const { stream, stores, absent, missing, book } = await cluster();
  for (const block of blocks.slice(1, 7)) {
    const atMs = blockStart("db-1", block);
    const fragments = Array.from({ length: 300 }, (_, i) =>
      fragmentFromSamples(
        "db-1",
        atMs + i,
        Array.from({ length: 12 }, (_, n) => ({ name: `m${n}`, value: n * i })),
      ),
    );
    for (const id of book.topology.inForce.owners("db-1", atMs)) await stores.get(id)!.write(fragments);
  }
  const textsOf = ({ hostId, runs }: HostRuns): string[] =>
    runs.map(({ series, timestampsMs, values }) => `${hostId} ${series.name} ${timestampsMs} ${values}`);
  const whole = await collect(stream());
  expect(whole.map(({ runs }) => runs.length)).toEqual([12, 1]);
  for (const change of [() => {}, () => absent.add("c")]) {
    change();
    const found: string[] = [];
    for await (const result of stream(undefined, { splitsHosts: true })) {
      expect(result.runs.length).toBeLessThan(8);
      found.push(...textsOf(result));
      result.release?.();
    }
    expect([found.sort(), missing]).toEqual([whole.flatMap(textsOf).sort(), []]);
  }
  absent.add("b");
  await collect(stream(undefined, { splitsHosts: true }));
  expect(new Set(missing)).toEqual(new Set(["b: does not answer", "c: does not answer"]));
});

it("members leave out the series outside a subset", async () => {
  const { stream } = await cluster();
  const select = (share: number) =>
    collect(stream(undefined, { subset: { shares: new Map([[hostId, share]]) } }));
  expect([(await select(0)).length, (await select(1)).length]).toEqual([0, 1]);
});

it("answers the reads of one host that brokers of 0.5.0 make", async () => {
  const { clientOf } = await cluster();
  async function* request() {
    const times = { startMs: BigInt(range.startMs), endMs: BigInt(range.endMs) };
    for (const id of [hostId, "unknown"]) yield { caller: { nodeId: "a", epoch: 1n }, hostId: id, ...times };
  }
  let samples = 0;
  for (const id of ids) {
    const messages = await collect(clientOf(id).readReplicas(request()));
    for (const { values } of messages.flatMap(({ columns }) => columns)) samples += values.length / 8;
    expect(messages.flatMap(({ status }) => status ?? [])).toMatchObject([{ epoch: 1n }, { epoch: 1n }]);
  }
  expect(samples).toBe(2 * totals.samples);
});
