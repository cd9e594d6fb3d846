import { fragmentFromSamples, Kind } from "@mon/store";
import type { HostDivision } from "@mon/store/internal";
import { describe, expect, it, vi } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { LoopClock } from "../../../../tools/harness/loop-clock.ts";
import { MemoryReplicaStore } from "../../../../tools/harness/memory-replica-store.ts";
import type { CataloguePeer, PeerLatestRequest, PeerSeriesRequest } from "../src/catalogue-peer.ts";
import { CatalogueServer } from "../src/catalogue-server.ts";
import { UnionCatalogue } from "../src/read/union-catalogue.ts";
import { ReplicaServer } from "../src/replica-server.ts";
import { RingView } from "../src/ring-view.ts";
import type { Rings } from "../src/rings.ts";
import { atMs, changing, inZones, ringsOf, silence } from "./support.ts";

const clock = new LoopClock(100);

function report(hostId: string, timestampMs: number, values: Record<string, number>) {
  const samples = Object.entries(values).map(([name, value]) => ({
    name,
    value,
    labels: [],
    kind: Kind.gauge,
    flags: 0,
  }));
  return fragmentFromSamples(hostId, timestampMs, samples);
}

/** Creates brokers that hold the given reports, and a reader for them. */
async function members(
  has: Record<string, ReturnType<typeof report>[]>,
  rings: Rings,
  division?: HostDivision,
) {
  const peers = new Map<string, CataloguePeer>();
  for (const [nodeId, fragments] of Object.entries(has)) {
    const store = new MemoryReplicaStore();
    await store.open();
    await store.write(fragments);
    const server = new ReplicaServer({ store, book: new RingView(rings), clock });
    server.serve();
    peers.set(nodeId, new CatalogueServer({ store, server }));
  }
  const missing: string[] = [];
  const complain = (reasons: readonly string[]): void => void missing.push(...reasons);
  const book = new RingView(rings);
  const catalogue = new UnionCatalogue({
    book,
    peers: (id) => peers.get(id)!,
    clock,
    divide: async () => division,
  });
  return { peers, catalogue, missing, complain, book };
}

const abc = ringsOf("abc");
const spread = {
  a: [report("web-1", atMs, { up: 1 }), report("web-3", atMs, { up: 1 })],
  b: [report("web-1", atMs + 5, { up: 2, down: 1 }), report("web-2", atMs, { up: 1 })],
  c: [report("web-3", atMs, { up: 1 }), report("web-1", atMs + 5, { up: 7 })],
};

it.each([
  ["ab", "xyz", 0],
  ["ab", "yz", 4],
  ["bc", "xyz", 4],
])(
  "R23: without the members %s, and with the zones %s covered, lists give %i reasons",
  async (absent, covered, reasons) => {
    const rings = inZones(ringsOf("abcd", 1, 3), "xxyz", [...covered]);
    const { peers, catalogue, missing, complain } = await members({ ...spread, d: [] }, rings);
    for (const nodeId of absent) peers.delete(nodeId);
    await collect(catalogue.series({}, complain));
    await catalogue.latest(["web-1"], complain);
    expect(missing).toHaveLength(reasons);
  },
);

it("R23: names the series of all members, each once, host by host in order", async () => {
  const { catalogue, missing, complain } = await members(spread, abc);
  const found = await collect(catalogue.series({}, complain));
  expect(found.map(({ hostId, series }) => [hostId, ...series.map(({ name }) => name)])).toEqual([
    ["web-1", "down", "up"],
    ["web-2", "up"],
    ["web-3", "up"],
  ]);
  expect(missing).toEqual([]);
});

it("R23: estimates the metrics without listing series, unless too few members respond", async () => {
  const { catalogue, peers, missing, complain } = await members(spread, abc);
  const listings = [...peers.values()].map((peer) => vi.spyOn(peer, "series"));
  const estimate = async (): Promise<string[]> =>
    (await catalogue.metrics({ isApproximate: true }, complain)).map(({ name }) => name);
  peers.delete("c");
  expect([await estimate(), missing]).toEqual([["down", "up"], []]);
  for (const listing of listings) expect(listing).not.toHaveBeenCalled();
  peers.delete("b");
  expect([await estimate(), missing.length]).toEqual([["up"], 2]);
});

it("R23: names the targets of all members once, unless a member can only list series", async () => {
  const { catalogue, complain, peers } = await members(spread, abc);
  const target = (hostId: string, port: number) => ({
    hostId,
    labels: [{ name: "instance", value: `${hostId}:${port}` }],
  });
  const give = (nodeId: string, ...targets: ReturnType<typeof target>[]) => {
    const store = Object.assign(new MemoryReplicaStore(), { targets: async () => targets });
    const server = new ReplicaServer({ store, book: new RingView(abc), clock });
    server.serve();
    peers.set(nodeId, new CatalogueServer({ store, server }));
  };
  give("a", target("y", 1), target("x", 2), target("x", 1));
  give("b", target("x", 1), target("z", 1));
  expect(await catalogue.targets({}, complain)).toBeUndefined();
  give("c", target("y", 1));
  expect(await catalogue.targets({}, complain)).toEqual([
    target("x", 1),
    target("x", 2),
    target("y", 1),
    target("z", 1),
  ]);
});

it("R23: merges label values from indexes with those from lists of series, and names absent members", async () => {
  const { catalogue, complain, missing, peers } = await members(spread, abc);
  const store = Object.assign(new MemoryReplicaStore(), { labelValues: async () => ["up", "indexed"] });
  const server = new ReplicaServer({ store, book: new RingView(abc), clock });
  server.serve();
  const indexed = new CatalogueServer({ store, server });
  peers.set("a", indexed);
  const valuesOf = async (label: string) => (await catalogue.labelValues(label, {}, complain)).sort();
  expect(await valuesOf("__name__")).toEqual(["down", "indexed", "up"]);
  expect(await valuesOf("job")).toEqual(["indexed", "up"]);
  expect(missing).toEqual([]);
  const refusing = { series: () => Promise.reject(new Error("refused")) } as unknown as CataloguePeer;
  peers.set("b", refusing).set("c", refusing);
  expect(await valuesOf("__name__")).toEqual(["indexed", "up"]);
  expect(missing).toEqual([expect.stringMatching(/^b: .*refused/), expect.stringMatching(/^c: .*refused/)]);
});

it("R19: gives the newest value of each series; of one instant, that which the fold chooses", async () => {
  const { catalogue, complain } = await members(spread, abc);
  const [web1, web3] = await catalogue.latest(["web-1", "web-9", "web-3"], complain);
  expect(web1?.samples.map(({ name, value }) => [name, value])).toEqual([
    ["down", 1],
    ["up", 7],
  ]);
  expect([web1?.lastSeenMs, web3?.hostId]).toEqual([atMs + 5, "web-3"]);
});

it("lists hosts a page at a time, however they are spread", async () => {
  const { catalogue, complain } = await members(spread, abc);
  const { hosts, total } = await catalogue.hosts({ limit: 2 }, complain);
  expect([hosts.map(({ hostId, series }) => [hostId, series]), total]).toEqual([
    [
      ["web-1", 2],
      ["web-2", 1],
    ],
    3,
  ]);
  const rest = await catalogue.hosts({ limit: 2, after: "web-2" }, complain);
  expect(rest.hosts.map(({ hostId }) => hostId)).toEqual(["web-3"]);
});

it("R23: one absent member of an acknowledging majority does no harm; two are named", async () => {
  const { catalogue, missing, complain, peers } = await members(spread, abc);
  const away = { series: silence, metrics: silence, latest: silence, hosts: silence };
  peers.set("b", away);
  await catalogue.hosts({ limit: 9 }, complain);
  await collect(catalogue.series({}, complain));
  expect(missing).toEqual([]);
  peers.set("c", away);
  await collect(catalogue.series({}, complain));
  expect(missing).toEqual([expect.stringMatching(/^b: /), expect.stringMatching(/^c: /)]);
});

it.each(["reply", "stream"])(
  "R23: waits for a slow %s only while the result needs that member",
  async (slow) => {
    const { peers, book, missing, complain } = await members(spread, abc);
    const after = (ms: number) => new Promise<void>((resolve) => clock.setTimeout(resolve, ms));
    const delaysMs: Record<string, number> = { a: 600_000, b: 12_000, c: 12_000 };
    const working = new Set(["a", "b", "c"]);
    const slowPeer = (nodeId: string): CataloguePeer => ({
      ...peers.get(nodeId)!,
      async series(request) {
        const wait = () => (delaysMs[nodeId]! > 60_000 ? silence() : after(delaysMs[nodeId]!));
        if (slow === "reply") await wait();
        const reply = await peers.get(nodeId)!.series(request);
        if (slow === "reply" || reply.status !== "ok") return reply;
        const hosts = async function* () {
          await wait();
          yield* reply.value;
        };
        return { ...reply, value: hosts() };
      },
    });
    const catalogue = new UnionCatalogue({
      book,
      clock,
      peers: slowPeer,
      isWorking: (id) => working.has(id),
    });
    expect(await collect(catalogue.series({}, complain))).toHaveLength(3);
    expect(missing).toEqual([]);
    working.delete("b");
    await collect(catalogue.series({}, complain));
    expect(missing).toEqual(["b: no reply within 5000 ms", "a: no reply within 60000 ms"]);
  },
);

it("R23: a member that fails half-way counts as missing, and the others are still read", async () => {
  const { catalogue, missing, complain, peers } = await members(spread, ringsOf("abc", 1, 1));
  const breaking = async function* () {
    yield { hostId: "web-1", series: [] };
    throw new Error("cut off");
  };
  peers.set("b", { ...peers.get("b")!, series: async () => ({ status: "ok", epoch: 1, value: breaking() }) });
  const found = await collect(catalogue.series({}, complain));
  expect(found.map(({ hostId }) => hostId)).toEqual(["web-1", "web-3"]);
  expect(missing).toEqual(["b: cut off"]);
});

it("R22: asks again, and new members too, when a member has a newer epoch", async () => {
  const newer = changing(abc, "abcd");
  const { peers } = await members({ ...spread, d: [report("web-4", atMs, { up: 1 })] }, newer);
  const book = new RingView(abc);
  const catalogue = new UnionCatalogue({ book, peers: (id) => peers.get(id)!, clock });
  const { hosts } = await catalogue.hosts({ limit: 9 }, () => {});
  expect(hosts.map(({ hostId }) => hostId)).toContain("web-4");
  expect(book.epoch).toBe(2);
});

it("R23: merges lists that take several batches, which end at different hosts", async () => {
  const hostIds = Array.from({ length: 2_500 }, (_, i) => `web-${String(i).padStart(4, "0")}`);
  const a = hostIds.map((hostId) => report(hostId, atMs, { a: 1 }));
  const b = hostIds.map((hostId) => report(hostId, atMs, { a: 1, b: 1, c: 1 }));
  const { catalogue, missing, complain } = await members({ a, b, c: [] }, abc);
  const found = await collect(catalogue.series({}, complain));
  expect(found.map(({ hostId, series }) => [hostId, series.length])).toEqual(hostIds.map((id) => [id, 3]));
  expect(missing).toEqual([]);
});

it("fails with the refusal of its memory, instead of giving a partial result", async () => {
  const { peers, catalogue, missing, complain } = await members(spread, abc);
  const refusal = new Error("no room");
  const hold = () => {
    throw refusal;
  };
  const greedy = {
    latest: async ({ control }: PeerLatestRequest) => control!.hold!(1),
    series: async ({ selector }: PeerSeriesRequest) => selector.memory!.hold(1),
  } as unknown as CataloguePeer;
  peers.set("a", greedy).set("b", greedy);
  await expect(catalogue.latest(["web-1"], complain, [], undefined, { hold })).rejects.toBe(refusal);
  await expect(collect(catalogue.series({ memory: { hold, release() {} } }, complain))).rejects.toBe(refusal);
  expect(missing).toEqual([]);
});

describe("with a division of the hosts", () => {
  const copies = {
    a: [report("web-1", atMs, { up: 1, load: 1 }), report("web-2", atMs, { up: 1 })],
    b: [report("web-1", atMs, { up: 1, load: 1 }), report("web-3", atMs, { up: 1 })],
    c: [report("web-2", atMs, { down: 1 }), report("web-3", atMs, { up: 1 })],
  };
  const byMember = new Map([
    ["a", ["web-1"]],
    ["c", ["web-3"]],
  ]);
  const division = { epoch: abc.ring.epoch, byMember, differing: ["web-2"] };

  async function expectAllSeries({ catalogue, missing, complain }: Awaited<ReturnType<typeof members>>) {
    const hosts = await collect(catalogue.series({}, complain));
    expect(hosts.map(({ hostId, series }) => [hostId, ...series.map(({ name }) => name)].join(" "))).toEqual([
      "web-1 load up",
      "web-2 down up",
      "web-3 up",
    ]);
    const metrics = await catalogue.metrics({}, complain);
    expect(metrics.map(({ name, series }) => `${name} ${series}`)).toEqual(["down 1", "load 1", "up 3"]);
    expect(missing).toEqual([]);
  }

  it("reads one copy of each host, and all copies that differ", async () => {
    const cluster = await members(copies, abc, division);
    const lists = [..."abc"].map((nodeId) => vi.spyOn(cluster.peers.get(nodeId)!, "series"));
    await expectAllSeries(cluster);
    expect(lists.map(({ mock }) => mock.calls.map(([{ selector }]) => selector.hostIds?.join()))).toEqual([
      ["web-1,web-2", "web-2"],
      ["web-2", "web-2"],
      ["web-2,web-3", "web-2"],
    ]);
  });

  it("R23: reads the other copies if a member fails after some hosts, or cannot count metrics", async () => {
    const cluster = await members({ ...copies, b: [...copies.b, ...copies.c] }, abc, division);
    const peer = cluster.peers.get("c")!;
    const many = Array.from({ length: 1_000 }, () => ({ name: "down", labels: [], kind: Kind.gauge }));
    async function* breaking() {
      yield { hostId: "web-0", series: many };
      throw new Error("gone");
    }
    vi.spyOn(peer, "metrics").mockRejectedValue(new Error("unimplemented"));
    vi.spyOn(peer, "series").mockResolvedValueOnce({
      status: "ok",
      epoch: division.epoch,
      value: breaking(),
    });
    const hosts = await collect(cluster.catalogue.series({}, cluster.complain));
    expect(hosts.map(({ hostId }) => hostId)).toEqual(["web-0", "web-1", "web-2", "web-3"]);
    await expectAllSeries(cluster);
  });

  it("R22: ignores a division of an earlier epoch", async () => {
    const outdated = { epoch: division.epoch - 1, byMember: new Map([["a", ["web-3"]]]), differing: [] };
    await expectAllSeries(await members(copies, abc, outdated));
  });
});
