import type { ClusterCommand } from "@mon/cluster";
import { blockMs, blockStart, StoreError } from "@mon/store";
import { expect, it, vi } from "vitest";
import { PartitionHandoff, type PartitionHandoffOptions } from "../src/partition-handoff.ts";
import { Topology } from "../src/topology.ts";
import { partitionOf, pieceOf } from "./sim/sim-store.ts";
import { atMs, Bench, changing, firstReply, report, ringsOf, silence } from "./support.ts";

const hostId = "web-1";
const rings = ringsOf("abcd");
const fragment = report(hostId, atMs);
const [first, second, stranger] = new Topology(rings).forWrites.candidates(hostId, atMs, 2) as [
  string,
  string,
  string,
];

function handoffOf(
  bench: Bench,
  nodeId: string,
  options?: PartitionHandoffOptions,
  isHeard?: (id: string) => boolean,
): PartitionHandoff {
  const { book, server, copier, clock, proposed, store } = bench.broker(nodeId);
  const propose = async (command: ClusterCommand): Promise<void> => void proposed.push(command);
  const deps = { nodeId, book, server, copier, clock, store, propose, clusterTimeMs: () => atMs };
  return new PartitionHandoff({ ...deps, isHeard }, options);
}

it("R25: what a member holds for others is sent to all owners, and removed after their receipts", async () => {
  const bench = new Bench("abcd", rings);
  await bench.settle(bench.broker(stranger).store.write([fragment]));
  const sweep = handoffOf(bench, stranger).sweep();
  await bench.advance(9_000);
  // Reads that asked the owners before they had it may still ask here.
  for (const { store } of [first, second, stranger].map((id) => bench.broker(id))) {
    expect(store.has(fragment)).toBe(true);
  }
  expect(await bench.settle(sweep)).toEqual({ partitions: 1, pieces: 1, kept: 0, reasons: [] });
  expect(bench.broker(stranger).store.has(fragment)).toBe(false);
});

it("R25: what an owner does not acknowledge is kept", async () => {
  const bench = new Bench("abcd", rings);
  await bench.settle(bench.broker(stranger).store.write([fragment]));
  bench.instead.set(second, { receipts: silence });
  const result = await bench.settle(handoffOf(bench, stranger).sweep());
  expect(result).toEqual({
    partitions: 0,
    pieces: 0,
    kept: 1,
    reasons: ["no reply within 30000 ms"],
  });
  const some = { held: 0, sumHigh: 0, sumLow: 0, lacking: [] };
  bench.instead.set(second, { receipts: async () => ({ status: "ok", epoch: 1, value: [some] }) });
  expect(await bench.settle(handoffOf(bench, stranger).sweep())).toMatchObject({ pieces: 0, kept: 1 });
  expect(bench.broker(stranger).store.has(fragment)).toBe(true);
});

/** Reports of hosts that have the same owners, in the same order. */
const fleet = Array.from({ length: 400 }, (_, i) => report(`device-${i}`, atMs))
  .filter((one) => new Topology(rings).inForce.owners(one.hostId, atMs).join() === `${first},${second}`)
  .slice(0, 6);

async function benchWithFleet(): Promise<Bench> {
  const bench = new Bench("abcd", rings);
  await bench.settle(bench.broker(stranger).store.write(fleet));
  return bench;
}

const heldBy = (bench: Bench, id: string): number =>
  fleet.filter((one) => bench.broker(id).store.has(one)).length;

it("R25: many partitions share one message to each owner, and one removal", async () => {
  const bench = await benchWithFleet();
  const gives = [first, second].map((id) => vi.spyOn(bench.broker(id).server, "give"));
  const removal = vi.spyOn(bench.broker(stranger).store, "removeParts");
  expect(await bench.settle(handoffOf(bench, stranger).sweep())).toMatchObject({ partitions: 6, kept: 0 });
  for (const spy of [...gives, removal]) expect(spy).toHaveBeenCalledOnce();
  expect([first, second, stranger].map((id) => heldBy(bench, id))).toEqual([6, 6, 0]);
});

it("a sweep reads each partition once, in host order, regardless of its owners", async () => {
  const bench = new Bench("abcd", rings);
  const { store } = bench.broker(stranger);
  const foreign = Array.from({ length: 40 }, (_, i) => report(`device-${i}`, atMs)).filter(
    (one) => !new Topology(rings).inForce.owners(one.hostId, atMs).includes(stranger),
  );
  await bench.settle(store.write(foreign));
  const reads = vi.spyOn(store, "pieces");
  expect(await bench.settle(handoffOf(bench, stranger).sweep())).toMatchObject({ pieces: foreign.length });
  expect(reads.mock.calls.map(([{ hostId }]) => hostId)).toEqual(foreign.map(({ hostId }) => hostId).sort());
});

it.each([
  ["recent chunks are sent without asking for them", atMs, 0],
  ["older chunks are sent only if an owner lacks them", atMs - 2 * blockMs, 1],
])("a substitute's %s", async (_, timestampMs, questions) => {
  const bench = new Bench("abcd", rings);
  const flushed = report(hostId, timestampMs);
  const [owner, , substitute] = new Topology(rings).forWrites.candidates(hostId, timestampMs, 2);
  const { store } = bench.broker(substitute!);
  await bench.settle(store.write([flushed]));
  store.pack(partitionOf(flushed), "all");
  const receipts = vi.spyOn(bench.broker(owner!).server, "receipts");
  expect(await bench.settle(handoffOf(bench, substitute!).sweep())).toMatchObject({ pieces: 1, kept: 0 });
  expect(receipts).toHaveBeenCalledTimes(questions);
  expect(bench.broker(owner!).store.has(flushed)).toBe(true);
});

it("P9: a sweep sends nothing that it has read before this broker has applied a delete", async () => {
  const bench = await benchWithFleet();
  vi.spyOn(bench.broker(stranger).book, "agreesOnDeletes").mockReturnValueOnce(false);
  expect(await bench.settle(handoffOf(bench, stranger).sweep())).toMatchObject({ partitions: 5, kept: 1 });
  expect(heldBy(bench, first)).toBe(5);
});

it("R25: an owner of 0.5.0, which stores only the first partition of a message, gets all of them", async () => {
  const bench = await benchWithFleet();
  const { server } = bench.broker(first);
  bench.instead.set(first, { give: ({ epoch, parts }) => server.give({ epoch, parts: parts.slice(0, 1) }) });
  await bench.settle(handoffOf(bench, stranger).sweep());
  expect([first, second, stranger].map((id) => heldBy(bench, id))).toEqual([6, 6, 0]);
});

it("R25: a partition that an owner cannot store is kept, and does not hold up the others of its message", async () => {
  const bench = await benchWithFleet();
  const refuse = vi.spyOn(bench.broker(second).store, "addPieces");
  refuse.mockRejectedValueOnce(new StoreError("STORE_UNAVAILABLE", "no room"));
  expect(await bench.settle(handoffOf(bench, stranger).sweep())).toMatchObject({ partitions: 5, kept: 1 });
  expect([second, stranger].map((id) => heldBy(bench, id))).toEqual([5, 1]);
  refuse.mockRejectedValueOnce(new StoreError("STORE_UNAVAILABLE", "no room"));
  expect(await bench.settle(handoffOf(bench, stranger).sweep())).toMatchObject({ reasons: ["no room"] });
});

it("R25: further partitions are sent during a grace period, and each waits for its own", async () => {
  const bench = await benchWithFleet();
  const sweep = handoffOf(bench, stranger, { partitionsMax: 2 }).sweep();
  await bench.advance(9_000);
  expect([second, stranger].map((id) => heldBy(bench, id))).toEqual([6, 6]);
  await bench.advance(3_000);
  expect(heldBy(bench, stranger)).toBe(0);
  await bench.settle(sweep);
});

it("R25: the partitions of a silent owner are kept without a call", async () => {
  const bench = await benchWithFleet();
  const result = await bench.settle(handoffOf(bench, stranger, {}, (id) => id !== second).sweep());
  expect(result).toMatchObject({ pieces: 0, kept: 6, reasons: [`${second} does not answer heartbeats`] });
  expect(bench.calls).toEqual([]);
});

it("R24: what arrives after the manifest was made outlives the removal", async () => {
  const bench = new Bench("abcd", rings);
  const { store } = bench.broker(stranger);
  await bench.settle(store.write([fragment]));
  const late = report(hostId, atMs + 1, 2);
  const sweep = handoffOf(bench, stranger).sweep();
  await bench.advance(5_000);
  await bench.settle(store.write([late]));
  expect(await bench.settle(sweep)).toMatchObject({ pieces: 1, kept: 1 });
  expect([store.has(fragment), store.has(late)]).toEqual([false, true]);
});

it("R25: nothing is removed when the ring has changed since the receipts, or while one is pending", async () => {
  const bench = new Bench("abcd", rings);
  const { store, book } = bench.broker(stranger);
  await bench.settle(store.write([fragment]));
  const sweep = handoffOf(bench, stranger).sweep();
  await bench.advance(5_000);
  book.follow(changing(rings, "abc"));
  expect(await bench.settle(sweep)).toMatchObject({ pieces: 0, kept: 1 });
  bench.calls.length = 0;
  expect(await bench.settle(handoffOf(bench, stranger).sweep())).toMatchObject({ pieces: 0 });
  expect([store.has(fragment), bench.calls]).toEqual([true, []]);
});

it("R25: a past ring is cleared when nothing is left that only its readers would find", async () => {
  const past = [{ ring: ringsOf("abcde", 1).ring, uncleared: ["e", "a"] }];
  const bench = new Bench("abcde", { ...ringsOf("abcd", 2), past });
  await bench.settle(bench.broker("e").store.write([fragment]));
  bench.instead.set(first, { receipts: silence });
  await bench.settle(handoffOf(bench, "e").sweep());
  expect(bench.broker("e").proposed).toEqual([]);
  bench.instead.clear();
  vi.spyOn(bench.broker("e").store, "persistRemovals").mockRejectedValueOnce(new Error("no flush"));
  await expect(bench.settle(handoffOf(bench, "e").sweep())).rejects.toThrow("no flush");
  expect(bench.broker("e").proposed).toEqual([]);
  await bench.settle(handoffOf(bench, "e").sweep());
  expect(bench.broker("e").proposed).toMatchObject([{ kind: "cleared", epoch: 1, nodeId: "e" }]);
});

it("R25: a broker that was away takes part in copying first, and in writes and reads only after it has handed over", async () => {
  const bench = new Bench("ab", ringsOf("ab"));
  const { book, clock, store } = bench.broker("a");
  const { ReplicaServer } = await import("../src/replica-server.ts");
  const server = new ReplicaServer({ book, clock, store });
  const partition = partitionOf(fragment);
  expect(await bench.settle(server.write({ epoch: 1, fragments: [fragment] }))).toMatchObject({
    status: "unavailable",
  });
  expect(await bench.settle(firstReply(server, 1))).toMatchObject({
    status: "unavailable",
  });
  const given = await bench.settle(
    server.give({ epoch: 1, parts: [{ partition, pieces: [pieceOf(fragment)] }] }),
  );
  expect(given).toMatchObject({
    status: "ok",
    value: [{ held: 1, sumHigh: fragment.idHigh, sumLow: fragment.idLow }],
  });
  const parts = [{ partition, ids: [] }];
  expect(await bench.settle(server.pull({ epoch: 1, parts, bytesMax: 100 }))).toMatchObject({
    value: [{ manifest: [{ idLow: fragment.idLow }], pieces: [pieceOf(fragment)] }],
  });
  server.serve();
  expect(await bench.settle(server.write({ epoch: 1, fragments: [fragment] }))).toMatchObject({
    status: "ok",
  });
});

it("R26: what is past retention is left to the store", async () => {
  const bench = new Bench("abcd", rings);
  const old = report(hostId, blockStart(hostId, atMs) - 10 * blockMs);
  const holder = [..."abcd"].find(
    (id) => !new Topology(rings).inForce.owners(hostId, old.timestampMs).includes(id),
  )!;
  await bench.settle(bench.broker(holder).store.write([old]));
  expect(await bench.settle(handoffOf(bench, holder, { retentionMs: 5 * blockMs }).sweep())).toMatchObject({
    pieces: 0,
    kept: 0,
  });
  expect(bench.calls).toEqual([]);
});

it("R25: an offer sends owners what they lack, and removes nothing", async () => {
  const bench = new Bench("abcd", rings);
  await bench.settle(bench.broker(stranger).store.write([fragment]));
  expect(await bench.settle(handoffOf(bench, stranger).offer())).toBe(0);
  for (const id of [first, second, stranger]) expect(bench.broker(id).store.has(fragment)).toBe(true);
  bench.instead.set(second, { receipts: silence });
  expect(await bench.settle(handoffOf(bench, stranger).offer())).toBe(1);
});

it("a starting broker waits for no owner of what it holds as a substitute", async () => {
  const five = ringsOf("abcde");
  const bench = new Bench("abcde", five);
  const order = new Topology(five).inForce.candidates(hostId, atMs, 3);
  const [first, standIn, stranger] = [order[0]!, order[2]!, order[4]!];
  for (const id of [standIn, stranger]) await bench.settle(bench.broker(id).store.write([fragment]));
  await bench.settle(handoffOf(bench, standIn).offer(undefined, "hidden"));
  expect(bench.calls).toEqual([]);
  await bench.settle(handoffOf(bench, stranger).offer(undefined, "hidden"));
  expect(bench.broker(first).store.has(fragment)).toBe(true);
});

it("R25: a partition that is flushed after its manifest was made is handed off by the next sweep", async () => {
  const bench = new Bench("abcd", rings);
  const { store } = bench.broker(stranger);
  await bench.settle(store.write([fragment]));
  bench.instead.set(first, {
    receipts: (request) => {
      store.pack(partitionOf(fragment), "all");
      return bench.broker(first).server.receipts(request);
    },
  });
  const handoff = handoffOf(bench, stranger);
  expect(await bench.settle(handoff.sweep())).toMatchObject({ pieces: 0, kept: 1 });
  bench.instead.clear();
  expect(await bench.settle(handoff.sweep())).toEqual({ partitions: 1, pieces: 1, kept: 0, reasons: [] });
  const holders = [first, second, stranger].filter((id) => bench.broker(id).store.has(fragment));
  expect(holders).toEqual([first, second]);
});
