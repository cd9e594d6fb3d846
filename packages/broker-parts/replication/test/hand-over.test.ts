import type { ClusterCommand } from "@mon/cluster";
import { blockMs, blockStart } from "@mon/store";
import { expect, it, vi } from "vitest";
import { HandOver, type HandOverProgress } from "../src/hand-over.ts";
import type { PulledPart } from "../src/peer.ts";
import type { Rings } from "../src/rings.ts";
import { pieceOf } from "./sim/sim-store.ts";
import { atMs, Bench, changing, report, ringsOf, silence } from "./support.ts";

const one = ringsOf("a", 1, 1);
const hostId = "web-1";
const startMs = blockStart(hostId, atMs);

/** Creates the hand-over of one broker, and records its proposals. */
function handOverOf(bench: Bench, nodeId: string, retentionMs?: number): HandOver {
  const { book, server, copier, clock, proposed } = bench.broker(nodeId);
  const propose = async (command: ClusterCommand): Promise<void> => void proposed.push(command);
  const deps = { nodeId, book, server, copier, clock, propose, clusterTimeMs: () => atMs };
  return new HandOver(deps, { pageSize: 2, ...(retentionMs === undefined ? {} : { retentionMs }) });
}

function follow(bench: Bench, rings: Rings): void {
  for (const { book } of bench.brokers.values()) book.follow(rings);
}

/** "a" holds five hours of a host, and hands it to "b". */
async function ready(bench: Bench): Promise<void> {
  const fragments = Array.from({ length: 50 }, (_, i) =>
    report(hostId, startMs - (i % 5) * blockMs + i, i + 1),
  );
  await bench.settle(bench.broker("a").coordinator.write(fragments));
  follow(bench, changing(one, "b", { undrained: [] }));
}

it("R24: a source confirms only when nothing written under the old ring is under way, and takes nothing of it", async () => {
  const bench = new Bench("ab", one, { syncMs: () => 1_000 });
  const write = bench.broker("a").server.write({ epoch: 1, fragments: [report(hostId, atMs)] });
  await bench.advance(10);
  follow(bench, changing(one, "ab"));
  const late = bench.broker("a").server.write({ epoch: 1, fragments: [report(hostId, atMs + 1)] });
  const step = handOverOf(bench, "a").step();
  expect(await bench.settle(late)).toMatchObject({ status: "wrongEpoch", epoch: 2 });
  await bench.advance(900);
  expect(bench.broker("a").proposed).toEqual([]);
  expect(await bench.settle(step)).toBe("drained");
  expect(await bench.settle(write)).toMatchObject({ status: "ok" });
  expect(bench.broker("a").proposed).toMatchObject([{ kind: "drained", epoch: 2, nodeId: "a" }]);
});

it("R24: nothing is copied before all sources have confirmed", async () => {
  const bench = new Bench("ab", one);
  follow(bench, changing(one, "b"));
  expect(await bench.settle(handOverOf(bench, "b").step())).toBe("waiting");
  expect(bench.calls).toEqual([]);
});

it("R24: a target copies all that becomes its own, and reports how much that was", async () => {
  const bench = new Bench("ab", one);
  await ready(bench);
  expect(await bench.settle(handOverOf(bench, "b").step())).toBe("copied");
  expect(bench.broker("b").store.names).toEqual(bench.broker("a").store.names);
  const bytes = 50 * report(hostId, startMs).bytes.length;
  expect(bench.broker("b").proposed).toMatchObject([
    { kind: "copied", epoch: 2, nodeId: "b", partitions: 5, bytes },
  ]);
});

it("R24: an interrupted copy continues where it was", async () => {
  const bench = new Bench("ab", one);
  await ready(bench);
  const { server } = bench.broker("a");
  let pulls = 0;
  bench.instead.set("a", {
    pull: (request) => (++pulls > 3 ? Promise.reject(new Error("gone")) : server.pull(request)),
  });
  await expect(bench.settle(handOverOf(bench, "b").step())).rejects.toMatchObject({
    code: "REPLICATION_PEER_SILENT",
  });
  const held = bench.broker("b").store.names.size;
  expect(held).toBeGreaterThan(0);
  bench.instead.clear();
  const handOver = handOverOf(bench, "b");
  await bench.settle(handOver.step());
  expect(handOver.progress!.bytes).toBe((50 - held) * report(hostId, startMs).bytes.length);
});

it("R24: another attempt reads only what is not complete, and nothing while its source is away", async () => {
  const bench = new Bench("ab", one);
  await ready(bench);
  const { book, server, copier, clock } = bench.broker("b");
  const deps = {
    nodeId: "b",
    book,
    server,
    copier,
    clock,
    propose: async () => {},
    clusterTimeMs: () => atMs,
  };
  const handOver = new HandOver(deps, { groupMax: 1, groupsAtOnce: 1 });
  const own = vi.spyOn(copier, "own");
  const source = bench.broker("a").server;
  bench.instead.set("a", {
    pull: (request) => (own.mock.calls.length > 2 ? Promise.reject(new Error("gone")) : source.pull(request)),
  });
  await expect(bench.settle(handOver.step())).rejects.toThrow("do not answer: a");
  expect(own).toHaveBeenCalledTimes(3);
  bench.instead.set("a", { partitions: () => Promise.reject(new Error("listed again")) });
  expect(await bench.settle(handOver.step())).toBe("copied");
  const bytes = 50 * report(hostId, startMs).bytes.length;
  expect(handOver.progress).toMatchObject({ partitions: 5, partitionsTotal: 5, bytes });
  expect([own.mock.calls.length, bench.broker("b").store.names.size]).toEqual([3 + 3, 50]);
});

it("R24: a copy that does not match its manifest is refused", async () => {
  const bench = new Bench("ab", one);
  await ready(bench);
  const { server } = bench.broker("a");
  const { copier, store } = bench.broker("b");
  const pull = async (): Promise<void> => {
    const parts = await copier.own([{ hostId, blockStartMs: startMs }]);
    for await (const _ of copier.pull("a", parts, { epoch: 2 }));
  };
  const answering = (change: (part: PulledPart) => PulledPart): void => {
    bench.instead.set("a", {
      pull: async (request) => {
        const reply = await server.pull(request);
        return reply.status === "ok" ? { ...reply, value: reply.value.map(change) } : reply;
      },
    });
  };
  const differs = { code: "REPLICATION_COPY_DIFFERS" };
  const [first, other] = [report(hostId, startMs, 1), report(hostId, startMs, 99)];
  // A piece is in the manifest, but is never sent.
  answering(({ manifest, pieces }) => ({
    manifest,
    pieces: pieces.filter(({ idLow }) => idLow !== first.idLow),
  }));
  await expect(bench.settle(pull())).rejects.toMatchObject(differs);
  expect(store.has(first)).toBe(false);
  // A piece is sent that is not in the manifest, and then one that does not match its content id.
  answering(({ manifest }) => ({ manifest, pieces: [pieceOf(other)] }));
  await expect(bench.settle(pull())).rejects.toMatchObject(differs);
  answering(({ manifest }) => ({ manifest, pieces: [{ ...pieceOf(first), bytes: other.bytes }] }));
  await expect(bench.settle(pull())).rejects.toMatchObject(differs);
  expect([store.has(first), store.has(other)]).toEqual([false, false]);
  bench.instead.clear();
  await bench.settle(pull());
  expect(store.has(first)).toBe(true);
});

it("R24: with one copy the hand-over waits for an absent source; with two it does without one", async () => {
  const bench = new Bench("ab", one);
  await ready(bench);
  const unknown = (): never => {
    throw new Error("no such peer");
  };
  bench.instead.set("a", { partitions: unknown });
  const handOver = handOverOf(bench, "b");
  await expect(bench.settle(handOver.step())).rejects.toThrow(
    "too many of the members that hold the data do not answer",
  );
  expect([handOver.progress?.absent, bench.broker("b").proposed]).toEqual([["a"], []]);

  const three = ringsOf("abc");
  const others = new Bench("abcd", three);
  follow(others, changing(three, "abcd", { undrained: [] }));
  others.instead.set("a", { partitions: silence });
  expect(await others.settle(handOverOf(others, "d").step())).toBe("copied");
  others.instead.set("b", { partitions: silence });
  await expect(others.settle(handOverOf(others, "d").step())).rejects.toThrow("do not answer: a, b");
});

it("R24: what a dead broker had is copied from the other owner, which every new owner needs", async () => {
  const three = ringsOf("abc");
  const bench = new Bench("abc", three);
  const fragments = Array.from({ length: 60 }, (_, i) => report(`web-${i}`, startMs + i, i + 1));
  await bench.settle(bench.broker("a").coordinator.write(fragments));
  const down = { ...three.members.get("c")!, state: "down" as const };
  const members = new Map([...three.members, ["c", down]]);
  const wish = { kind: "remove", nodeId: "c" } as const;
  follow(bench, changing({ ...three, members }, "ab", { undrained: [], wish }));
  bench.instead.set("a", { pull: silence });
  await expect(bench.settle(handOverOf(bench, "b").step())).rejects.toThrow("do not answer: a");
  expect(bench.broker("b").proposed).toEqual([]);
  bench.instead.clear();
  expect(await bench.settle(handOverOf(bench, "b").step())).toBe("copied");
  expect(fragments.every((fragment) => bench.broker("b").store.has(fragment))).toBe(true);
});

it("R26: what is past retention is not copied", async () => {
  const bench = new Bench("ab", one);
  await ready(bench);
  await bench.settle(handOverOf(bench, "b", 3 * blockMs).step());
  expect(bench.broker("b").proposed).toMatchObject([{ partitions: 4 }]);
});

it("copying keeps its rate, and reports its progress", async () => {
  const bench = new Bench("ab", one, { bytesPerSecond: 200 });
  await ready(bench);
  const bytes = 50 * report(hostId, startMs).bytes.length;
  const beganMs = bench.loop.now;
  const handOver = handOverOf(bench, "b");
  const step = handOver.step();
  await bench.advance(2_000);
  const early = handOver.progress as HandOverProgress;
  expect(early.bytes).toBeLessThanOrEqual(200 * 3 + 100);
  expect(early.partitions).toBeLessThan(early.partitionsTotal);
  expect(early.leftMs).toBeGreaterThan(0);
  expect(await bench.settle(step)).toBe("copied");
  const elapsedMs = bench.loop.now - beganMs;
  // The bucket starts with one second's worth of bytes, and the last message needs no wait.
  expect(elapsedMs).toBeGreaterThanOrEqual(((bytes - 200 - 150) / 200) * 1_000 - 1);
  expect(elapsedMs).toBeLessThan((bytes / 200) * 1_000 + 500);
  expect(handOver.progress).toMatchObject({
    partitions: 5,
    partitionsTotal: 5,
    bytes,
    leftMs: 0,
    absent: [],
  });
});

it("reads its own partitions one after another, so that reports are handled in between", async () => {
  const bench = new Bench("ab", one);
  const { store, copier } = bench.broker("a");
  const events: string[] = [];
  vi.spyOn(store, "pieces").mockImplementation(async function* ({ hostId }) {
    events.push(`begin ${hostId}`);
    yield pieceOf(report(hostId, atMs));
    events.push(`end ${hostId}`);
  });
  const parts = await copier.own(
    ["x", "y"].map((id) => ({ hostId: id, blockStartMs: blockStart(id, atMs) })),
  );
  expect(events).toEqual(["begin x", "end x", "begin y", "end y"]);
  expect(parts.map(({ ids }) => ids.length)).toEqual([1, 1]);
});
