import assert from "node:assert";
import { blockMs, blockStart } from "@mon/store";
import { expect, it } from "vitest";
import type { ReadPeer } from "../src/peer.ts";
import { UnionReader } from "../src/read/union-reader.ts";
import type { Rings } from "../src/rings.ts";
import { Topology } from "../src/topology.ts";
import { atMs, Bench, changing, readAll, report, ringsOf, silentScan } from "./support.ts";

const rings = ringsOf("abcd");
const hostId = "web-1";
const startMs = blockStart(hostId, atMs);
const endMs = startMs + blockMs - 1;

it("R23: what different members hold is folded, each instant once", async () => {
  const bench = new Bench("abcd", rings);
  const { server: a } = bench.broker("a");
  const { server: b } = bench.broker("b");
  await bench.settle(
    a.write({ epoch: 1, fragments: [report(hostId, startMs, 1), report(hostId, startMs + 1, 2)] }),
  );
  await bench.settle(
    b.write({ epoch: 1, fragments: [report(hostId, startMs + 1, 5), report(hostId, startMs + 2, 3)] }),
  );
  const { values, missing } = await bench.settle(readAll(bench.broker("c").reader, hostId, startMs, endMs));
  expect([values, missing]).toEqual([{ 0: 1, 1: 5, 2: 3 }, []]);
});

it("R23: one absent member of an acknowledging majority does no harm; two are named (P5)", async () => {
  const bench = new Bench("abcd", rings);
  await bench.settle(bench.broker("a").coordinator.write([report(hostId, startMs)]));
  bench.instead.set("a", { scan: silentScan });
  const whole = await bench.settle(readAll(bench.broker("c").reader, hostId, startMs, endMs));
  expect(whole).toEqual({ values: { 0: 1 }, missing: [] });
  bench.instead.set("b", { scan: () => assert.fail("no route") });
  const { missing } = await bench.settle(readAll(bench.broker("c").reader, hostId, startMs, endMs));
  expect(missing.sort()).toEqual(["a: no reply within 5000 ms", "b: no route"]);
});

it("R23: a member that has lost something counts as missing", async () => {
  const bench = new Bench("abc", ringsOf("abc", 1, 1));
  const damaged = { hosts: [], missing: ["table 7 is torn"] };
  bench.instead.set("a", {
    async *scan() {
      yield { status: "ok", epoch: 1, value: damaged };
    },
  });
  const { missing } = await bench.settle(readAll(bench.broker("c").reader, hostId, startMs, endMs));
  expect(missing).toEqual(["a: table 7 is torn"]);
});

it("R23: while a ring is pending, and until past ones are cleared, old holders are asked, and new members do not count for them", async () => {
  const before = ringsOf("a", 1, 1);
  const bench = new Bench("ab", before);
  await bench.settle(bench.broker("a").coordinator.write([report(hostId, startMs)]));
  const pending = changing(before, "b");
  const committed: Rings = {
    ...ringsOf("b", 2, 1),
    members: ringsOf("ab").members,
    past: [{ ring: before.ring, uncleared: ["a"] }],
  };
  for (const state of [pending, committed]) {
    for (const { book } of bench.brokers.values()) book.follow(state);
    bench.instead.delete("a");
    const whole = await bench.settle(readAll(bench.broker("b").reader, hostId, startMs, endMs));
    expect(whole).toEqual({ values: { 0: 1 }, missing: [] });
    bench.instead.set("a", { scan: silentScan });
    const { missing } = await bench.settle(readAll(bench.broker("b").reader, hostId, startMs, endMs));
    expect(missing).toHaveLength(1);
  }
});

it("a removed member is not asked, and not reported as missing", async () => {
  const past = [{ ring: ringsOf("abc", 1, 1).ring, uncleared: ["c"] }];
  const bench = new Bench("ab", { ...ringsOf("ab", 2, 1), past });
  const { missing } = await bench.settle(readAll(bench.broker("b").reader, hostId, startMs, endMs));
  expect([missing, bench.calls.filter((call) => call.includes(">c"))]).toEqual([[], []]);
});

it("R23: with a removed member fewer others may be absent", () => {
  const past = [{ ring: ringsOf("abc", 1, 3).ring, uncleared: ["b", "c"] }];
  const quorumOf = (members: string): number =>
    new Topology({ ...ringsOf("abd", 2, 3), members: ringsOf(members).members, past }).allHolders().quorum;
  expect([quorumOf("abcd"), quorumOf("abd")]).toEqual([2, 1]);
});

it("R23: the smallest majority of the epochs decides how many may be missing", () => {
  const quorumOf = (now: number, before: number): number => {
    const past = [{ ring: ringsOf("abcde", 1, before).ring, uncleared: ["a"] }];
    return new Topology({ ...ringsOf("abcde", 2, now), past }).allHolders().quorum;
  };
  expect([quorumOf(3, 3), quorumOf(3, 1), quorumOf(1, 3), quorumOf(5, 3)]).toEqual([2, 1, 1, 2]);
});

it("R22: a reader on an old epoch learns the newer one, and reads again", async () => {
  const bench = new Bench("abcd", rings);
  const newer = ringsOf("abcd", 2);
  for (const nodeId of "bcd") bench.broker(nodeId).book.follow(newer);
  await bench.settle(bench.broker("b").coordinator.write([report(hostId, startMs)]));
  const { values, missing } = await bench.settle(readAll(bench.broker("a").reader, hostId, startMs, endMs));
  expect([values, missing, bench.broker("a").book.epoch]).toEqual([{ 0: 1 }, [], 2]);
});

it("reads many buckets in order", async () => {
  const bench = new Bench("abcd", rings);
  const fragments = Array.from({ length: 10 }, (_, i) => report(hostId, startMs + i * blockMs, i));
  await bench.settle(bench.broker("a").coordinator.write(fragments));
  const { values } = await bench.settle(
    readAll(bench.broker("a").reader, hostId, startMs, startMs + 10 * blockMs),
  );
  expect(Object.values(values)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
});

it("asks members for nothing older than what is kept, however early a range begins", async () => {
  const bench = new Bench("a", ringsOf("a", 1, 1));
  const { coordinator, book, clock } = bench.broker("a");
  await bench.settle(
    coordinator.write([report(hostId, startMs - 9 * blockMs, 1), report(hostId, startMs, 2)]),
  );
  const asked: number[] = [];
  const peers = (): ReadPeer => ({
    scan: (wanted) => {
      asked.push(wanted.selector.range.startMs);
      return bench.broker("a").server.scan(wanted);
    },
  });
  const keptFromMs = startMs - 2 * blockMs;
  const reader = new UnionReader({ book, peers, clock }, { keptFromMs: () => keptFromMs });
  const { values } = await bench.settle(readAll(reader, hostId, 0, endMs));
  expect([values, asked]).toEqual([{ [startMs]: 2 }, [keptFromMs]]);
});

it("passes matchers on", async () => {
  const bench = new Bench("abcd", rings);
  await bench.settle(bench.broker("a").coordinator.write([report(hostId, startMs)]));
  const { reader } = bench.broker("a");
  const count = async (request: object): Promise<number> => {
    let columns = 0;
    const selector = { range: { startMs, endMs }, ...request };
    for await (const { runs } of reader.scan(
      selector,
      () => {},
      async () => {},
    ))
      columns += runs.length;
    return columns;
  };
  const matchers = (value: string) => ({ matchers: [{ label: "__name__", type: "=" as const, value }] });
  expect(await bench.settle(count(matchers("v")))).toBe(1);
  expect(await bench.settle(count(matchers("w")))).toBe(0);
});
