import { sleep } from "@mon/base/internal";
import { expect, it } from "vitest";
import { Topology } from "../src/topology.ts";
import { atMs, Bench, changing, firstReply, inZones, report, ringsOf, silence } from "./support.ts";

const rings = ringsOf("abcd", 1, 3);
const fragment = report("web-1", atMs);
const [first, second, third, fourth] = new Topology(rings).forWrites.candidates("web-1", atMs, 2) as [
  string,
  string,
  string,
  string,
];

it("R21: a fragment goes to the first live members of its preference list, and is acknowledged by a majority", async () => {
  const bench = new Bench("abcd", rings);
  bench.suspects.add(second);
  bench.instead.set(third, { write: silence });
  const [fate] = await bench.settle(bench.broker("a").coordinator.write([fragment]));
  expect(fate).toEqual({ status: "stored", durability: "fsync", copies: 2 });
  const held = [...bench.brokers].filter(([, { store }]) => store.has(fragment)).map(([id]) => id);
  expect(held).toEqual([first, fourth].sort());
  expect(bench.loop.now).toBeLessThan(5);
});

it("R21: with a zone quorum, an owner and a substitute in the same zone are no majority", async () => {
  const bench = new Bench("abcd", inZones(rings, "xxyz"));
  bench.suspects.add("d");
  bench.instead.set("c", { write: silence });
  const write = async () => (await bench.settle(bench.broker("a").coordinator.write([fragment])))[0];
  expect(await write()).toMatchObject({ status: "retry" });
  expect(["a", "b"].map((nodeId) => bench.broker(nodeId).store.has(fragment))).toEqual([true, true]);
  bench.instead.clear();
  expect(await write()).toMatchObject({ status: "stored" });
});

it("R21: a write waits for both of two copies (P1)", async () => {
  const two = ringsOf("abc", 1, 2);
  const bench = new Bench("abc", two);
  const [, owner] = new Topology(two).forWrites.owners("web-1", atMs);
  bench.instead.set(owner!, { write: silence });
  const [fate] = await bench.settle(bench.broker("a").coordinator.write([fragment]));
  expect(fate).toMatchObject({ status: "retry" });
  expect(bench.loop.now).toBeGreaterThanOrEqual(5_000);
});

it("R21: with too few live members nothing is sent, and the writer is told to retry", async () => {
  const bench = new Bench("abcd", rings);
  for (const nodeId of [first, second, third]) bench.suspects.add(nodeId);
  const [fate] = await bench.settle(bench.broker("a").coordinator.write([fragment]));
  expect(fate).toEqual({
    status: "retry",
    reason: "too few brokers answer to store it",
    retryDelayMs: 1_000,
  });
  expect(bench.calls).toEqual([]);
});

it("R21: with too few live members a write waits for the next heartbeats, and goes to one that is back", async () => {
  const two = ringsOf("abc", 1, 2);
  const bench = new Bench("abc", two);
  // One member stops just after another has returned, before the coordinator knows of the return.
  bench.suspects.add("b");
  bench.instead.set("c", { write: () => Promise.reject(new Error("connection refused")) });
  bench.loop.schedule(500, () => bench.suspects.delete("b"));
  const [fate] = await bench.settle(bench.broker("a").coordinator.write([fragment]));
  expect(fate).toMatchObject({ status: "stored", copies: 2 });
  expect(["a", "b"].every((id) => bench.broker(id).store.has(fragment))).toBe(true);
});

it("R21: one of two waits for the next heartbeats before it continues alone, and only once", async () => {
  const two = ringsOf("ab", 1, 2);
  const bench = new Bench("ab", two);
  const write = async (value: number) => {
    const [fate] = await bench.settle(bench.broker("a").coordinator.write([report("web-1", atMs, value)]));
    return [fate, bench.loop.now];
  };
  bench.suspects.add("b");
  bench.loop.schedule(500, () => bench.suspects.delete("b"));
  expect(await write(1)).toEqual([expect.objectContaining({ copies: 2 }), expect.closeTo(600, -1)]);
  expect(await write(2)).toEqual([expect.objectContaining({ copies: 2 }), expect.closeTo(600, -1)]);
  bench.suspects.add("b");
  expect(await write(3)).toEqual([expect.objectContaining({ copies: 1 }), expect.closeTo(1_200, -1)]);
  expect(await write(4)).toEqual([expect.objectContaining({ copies: 1 }), expect.closeTo(1_200, -1)]);
});

it("R21: another member replaces one that does not answer at once", async () => {
  const two = ringsOf("abcd", 1, 2);
  const bench = new Bench("abcd", two);
  bench.instead.set(second, { write: () => Promise.reject(new Error("connection refused")) });
  const [fate] = await bench.settle(bench.broker("a").coordinator.write([fragment]));
  expect(fate).toMatchObject({ status: "stored", copies: 2 });
  expect([first, third].every((id) => bench.broker(id).store.has(fragment))).toBe(true);
  expect(bench.loop.now).toBeLessThan(10);
});

it("R21: another member replaces one that stalls in the middle of a write", async () => {
  const two = ringsOf("abc", 1, 2);
  const bench = new Bench("abc", two);
  const [, owner] = new Topology(two).forWrites.owners("web-1", atMs);
  bench.instead.set(owner!, { write: silence });
  bench.loop.schedule(1_000, () => bench.overdue.add(owner!));
  const coordinator = bench.broker("a").coordinator;
  const [fate] = await bench.settle(coordinator.write([fragment]));
  expect(fate).toMatchObject({ status: "stored", copies: 2 });
  expect(bench.loop.now).toBeLessThan(1_200);
  // The next write does not try that member first.
  const callsBefore = bench.calls.length;
  const [next] = await bench.settle(coordinator.write([report("web-1", atMs + 1)]));
  expect(next).toMatchObject({ status: "stored", copies: 2 });
  expect(bench.calls.slice(callsBefore).filter((call) => call.includes(`>${owner} `))).toEqual([]);
});

it("R21: a write waits for a stalled member when no other can replace it", async () => {
  const bench = new Bench("ab", ringsOf("ab", 1, 2));
  bench.overdue.add("b");
  bench.instead.set("b", {
    write: async (request) => {
      await sleep(bench.broker("a").clock, 1_500);
      return bench.broker("b").server.write(request);
    },
  });
  const [fate] = await bench.settle(bench.broker("a").coordinator.write([fragment]));
  expect(fate).toMatchObject({ status: "stored", copies: 2 });
});

it("R21: what arrives is stored, and never forwarded to its owner", async () => {
  const bench = new Bench("abcd", rings);
  const stranger = bench.broker(fourth);
  const reply = await bench.settle(stranger.server.write({ epoch: 1, fragments: [fragment] }));
  expect(reply).toMatchObject({ status: "ok", value: [{ status: "stored" }] });
  expect([stranger.store.has(fragment), bench.calls]).toEqual([true, []]);
});

it("refused samples are reported, and what all members reject is rejected", async () => {
  const bench = new Bench("abcd", rings);
  const rejected = { status: "rejected", reason: "bad" } as const;
  for (const nodeId of "abcd") {
    bench.instead.set(nodeId, { write: async () => ({ status: "ok", epoch: 1, value: [rejected] }) });
  }
  expect(await bench.settle(bench.broker("a").coordinator.write([fragment]))).toEqual([rejected]);
  const part = {
    status: "stored",
    durability: "process",
    copies: 1,
    refusedSamples: [1],
    memoryReason: "full",
  } as const;
  bench.instead.set(first, { write: async () => ({ status: "ok", epoch: 1, value: [part] }) });
  const whole = { status: "stored", durability: "fsync", copies: 1 } as const;
  bench.instead.set(second, { write: async () => ({ status: "ok", epoch: 1, value: [whole] }) });
  const [fate] = await bench.settle(bench.broker("a").coordinator.write([fragment]));
  expect(fate).toMatchObject({
    status: "stored",
    durability: "process",
    copies: 2,
    refusedSamples: [1],
    memoryReason: "full",
  });
});

it("R22: a coordinator on an old epoch learns the newer one, and counts only copies under that", async () => {
  const bench = new Bench("abcd", rings);
  const newer = changing(rings, "abc");
  for (const nodeId of "bcd") bench.broker(nodeId).book.follow(newer);
  const [fate] = await bench.settle(bench.broker("a").coordinator.write([fragment]));
  expect(fate).toMatchObject({ status: "stored" });
  expect(bench.broker("a").book.epoch).toBe(2);
  await bench.advance(10);
  const owners = new Topology(newer).forWrites.owners("web-1", atMs);
  for (const nodeId of owners) expect(bench.broker(nodeId).store.has(fragment)).toBe(true);
});

it("R22: a round that one member finds too old is repeated, whatever another says", async () => {
  const bench = new Bench("abcd", rings);
  const newer = ringsOf("abcd", 2, 3);
  for (const nodeId of "abcd") if (nodeId !== first) bench.broker(nodeId).book.follow(newer);
  const busy = { status: "unavailable", epoch: 2, reason: "busy", retryDelayMs: 1 } as const;
  bench.instead.set(third, { write: async () => busy });
  const [fate] = await bench.settle(bench.broker(first).coordinator.write([fragment]));
  expect(fate).toMatchObject({ status: "stored", copies: 2 });
});

it("R22: a write that waits while the epoch rises is not taken under the old one", async () => {
  const bench = new Bench("ab", ringsOf("ab"));
  const { server, book, store } = bench.broker("a");
  const write = server.write({ epoch: 1, fragments: [fragment] });
  book.follow(ringsOf("ab", 2));
  expect(await bench.settle(write)).toMatchObject({ status: "wrongEpoch", epoch: 2 });
  await bench.advance(10);
  expect(store.has(fragment)).toBe(false);
});

it("R22: an epoch that is ever newer ends in a retry", async () => {
  const bench = new Bench("abcd", rings);
  let epoch = 1;
  for (const nodeId of "abcd") {
    bench.instead.set(nodeId, {
      write: async () => {
        epoch++;
        return { status: "wrongEpoch", epoch, rings: ringsOf("abcd", epoch, 3) };
      },
    });
  }
  const [fate] = await bench.settle(bench.broker("a").coordinator.write([fragment]));
  expect(fate).toMatchObject({ status: "retry" });
  expect(bench.calls.length).toBeLessThanOrEqual(9);
});

it("R24: until the old holders have confirmed a pending ring, a write needs a majority of theirs as well", async () => {
  const alone = ringsOf("a", 1, 1);
  const pending = changing(alone, "ab");
  const moved = [..."123456789"]
    .map((digit) => report(`web-${digit}`, atMs))
    .find(({ hostId }) => new Topology(pending).forWrites.owners(hostId, atMs)[0] === "b")!;
  const bench = new Bench("ab", alone);
  bench.broker("b").book.follow(pending);
  // "a" does not know of "b" yet, and answers readers alone.
  expect(await bench.settle(bench.broker("b").coordinator.write([moved]))).toMatchObject([
    { status: "retry" },
  ]);
  bench.broker("a").book.follow(pending);
  expect(await bench.settle(bench.broker("b").coordinator.write([moved]))).toMatchObject([
    { status: "stored", copies: 1 },
  ]);
  // Once all have confirmed, the new owner is enough.
  const confirmed = changing(alone, "ab", { undrained: [] });
  bench.broker("b").book.follow(confirmed);
  bench.instead.set("a", { write: silence });
  const later = report(moved.hostId, atMs + 1);
  expect(await bench.settle(bench.broker("b").coordinator.write([later]))).toMatchObject([
    { status: "stored" },
  ]);
});

it("R22: a broker that is behind catches up before it takes a write, and refuses what it cannot reach", async () => {
  const bench = new Bench("ab", ringsOf("ab"));
  const { server, book } = bench.broker("b");
  bench.loop.schedule(500, () => book.follow(ringsOf("ab", 2)));
  const reached = await bench.settle(server.write({ epoch: 2, fragments: [fragment] }));
  expect(reached).toMatchObject({ status: "ok", epoch: 2 });
  expect(await bench.settle(server.write({ epoch: 9, fragments: [fragment] }))).toMatchObject({
    status: "unavailable",
    epoch: 2,
  });
  expect(await bench.settle(firstReply(server, 1))).toMatchObject({
    status: "wrongEpoch",
    epoch: 2,
    rings: { ring: { epoch: 2 } },
  });
});

it("a slow peer fills its own budget, and delays no other", async () => {
  const slow = third;
  const bench = new Bench("abcd", rings, { peerBytesMax: 100 });
  bench.instead.set(slow, { write: silence });
  const beganMs = bench.loop.now;
  for (let i = 0; i < 50; i++) {
    const [fate] = await bench.settle(bench.broker("a").coordinator.write([report("web-1", atMs + i, i)]));
    expect(fate).toMatchObject({ status: "stored", copies: 2 });
  }
  expect(bench.loop.now - beganMs).toBeLessThan(200);
  // Only a few reports fit into the budget of 100 bytes. The others were never sent to the slow member.
  expect(bench.calls.filter((call) => call === `a>${slow} write`).length).toBeLessThan(10);
});

it("sends simultaneous writes to a member in one message, and gives each its own results (R21)", async () => {
  const bench = new Bench("ab", ringsOf("ab"));
  const { coordinator } = bench.broker("a");
  const invalid = { ...report("web-2", atMs), bytes: Uint8Array.of(1) };
  const writes = [[report("web-1", atMs)], [invalid, report("web-3", atMs)]];
  const results = await bench.settle(Promise.all(writes.map((fragments) => coordinator.write(fragments))));
  expect(results.map((fates) => fates.map(({ status }) => status))).toEqual([
    ["stored"],
    ["rejected", "stored"],
  ]);
  expect(bench.calls.toSorted()).toEqual(["a>a write", "a>b write"]);
});

it.each([
  ["is rejected if every copy has refused it", [5, 5, 5], true, 3],
  ["is rejected if the last copy has stored it, but readers get the earlier one", [9, 9, undefined], true, 3],
  ["is written to all copies if the last one has stored it, and readers get it", [5, 5, undefined], false, 6],
])("R4: a second value %s", async (_, storedValues, isRejected, writes) => {
  const bench = new Bench("abcd", rings);
  const checks: unknown[] = [];
  for (const [at, nodeId] of [first, second, third].entries())
    bench.instead.set(nodeId, {
      write: async ({ epoch, fragments: [sent] }) => {
        checks.push(sent!.conflictCheck);
        await sleep(bench.broker("a").clock, 10 * at);
        const storedValue = sent!.conflictCheck && storedValues[at];
        const found =
          storedValue === undefined ? {} : { conflicts: [{ index: 0, row: 0, value: 7, storedValue }] };
        return {
          status: "ok",
          epoch,
          value: [{ status: "stored", durability: "fsync", copies: 1, ...found }],
        };
      },
    });
  const [fate] = await bench.settle(
    bench.broker("a").coordinator.write([{ ...fragment, conflictCheck: "always" }]),
  );
  expect(fate).toMatchObject({ status: "stored" });
  expect("conflicts" in fate!).toBe(isRejected);
  expect(checks).toEqual(Array.from({ length: writes }, (_, i) => (i < 3 ? "always" : undefined)));
});
