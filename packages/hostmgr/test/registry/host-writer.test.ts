import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { encodeHostsCommand, HostRegistry, type HostsCommand, HostsFsm } from "../../src/hosts.ts";
import { FlapDamping } from "../../src/registry/flap-damping.ts";
import { HostWriter, type HostWriterOptions } from "../../src/registry/host-writer.ts";

const minute = 60_000;

/** Sets up a registry, the replicated records, and a writer between the two. */
function setUp(options: HostWriterOptions = {}) {
  const registry = new HostRegistry();
  const fsm = new HostsFsm();
  const writes: { readonly command: HostsCommand; readonly bytes: number }[] = [];
  const world = { fails: false, isOwn: true, committed: Promise.resolve() };
  const writer = new HostWriter(
    {
      isOwn: () => world.isOwn,
      host: (key) => registry.host(key),
      agreed: (key) => fsm.record(key),
      propose: async (command) => {
        if (world.fails) throw new Error("no leader");
        await world.committed;
        const data = encodeHostsCommand(command);
        writes.push({ command, bytes: data.length });
        fsm.apply([{ index: 1, term: 1, type: "command", data }] as never);
      },
    },
    0,
    options,
  );
  /** Makes a host fail or pass its check until its state changes. */
  const turn = (key: string, isDown: boolean, nowMs: number): void => {
    for (let run = 0; run < 3; run++)
      registry.checked(key, {
        checkId: "c",
        status: isDown ? "critical" : "passing",
        atMs: nowMs,
        durationMs: 1,
        output: "",
      });
    for (const { key: changed } of registry.judge(nowMs, () => true, [key])) writer.changed(changed, nowMs);
  };
  const see = (key: string, nowMs = 0): void => {
    registry.see({ source: "file", hostId: key, atMs: nowMs });
    writer.touched(key);
  };
  return { registry, fsm, writes, writer, world, turn, see };
}

/** Whether a write counts against the limit, because it has more than hosts that are down. */
function isLimited({ command: { put, forget } }: { readonly command: HostsCommand }): boolean {
  return forget.length > 0 || put.some(({ state }) => state !== "down");
}

describe("a writer", () => {
  it("writes one host at once beyond its limit, unless the record is current", async () => {
    const { fsm, writes, writer, see } = setUp({ burst: 1 });
    see("a");
    await writer.write(0);
    for (const key of ["b", "c"]) see(key);
    for (const key of ["a", "b", "b"]) await writer.commit(key, 1);
    expect([...fsm.records()].map(({ key }) => key)).toEqual(["a", "b"]);
    expect(writes).toHaveLength(2);
  });

  it.for([
    { first: "immediate", isKnown: false },
    { first: "immediate", isKnown: true },
    { first: "batched", isKnown: false },
    { first: "batched", isKnown: true },
  ])(
    "writes a change that undoes a command in flight: $first, known host $isKnown",
    async ({ first, isKnown }) => {
      const { registry, fsm, writer, see, world } = setUp();
      const setExists = (exists: boolean) => (exists ? see("a") : registry.disinherit("a"));
      setExists(isKnown);
      await writer.commit("a", 0);
      const commit = Promise.withResolvers<void>();
      world.committed = commit.promise;

      setExists(!isKnown);
      writer.touched("a");
      const change = first === "immediate" ? writer.commit("a", 1) : writer.write(1);
      setExists(isKnown);
      const undo = writer.commit("a", 2);
      commit.resolve();
      await Promise.all([change, undo]);

      expect(fsm.record("a") !== undefined).toBe(isKnown);
    },
  );

  it("repeats a failed immediate write with the next batch", async () => {
    const { fsm, writer, see, world } = setUp();
    see("a");
    world.fails = true;
    await writer.commit("a", 1);
    world.fails = false;
    await writer.write(1_000);
    expect(fsm.record("a")).toBeDefined();
  });

  it("writes a change once, and nothing without changes", async () => {
    const { fsm, writes, writer, see, turn } = setUp();
    for (const key of ["a", "b"]) see(key);
    turn("a", false, 1);
    await writer.write(1_000);
    expect(writes).toHaveLength(1);
    expect([fsm.record("a")?.state, fsm.record("b")?.state]).toEqual(["healthy", "discovered"]);
    for (let i = 0; i < 100; i++) {
      see("a", i * minute);
      await writer.write(i * minute);
    }
    expect(writes).toHaveLength(1);
    expect(writer.stats()).toEqual({ writes: 1, failures: 0, behind: 0, flapping: 0 });
  });

  it("writes a lease once, and none of its renewals", async () => {
    const { registry, writes, writer } = setUp();
    for (let i = 0; i < 20; i++) {
      registry.see({ source: "api", hostId: "a", leaseMs: 90_000, atMs: i * 30_000 });
      writer.touched("a");
      await writer.write(i * 30_000);
    }
    expect(writes.map(({ command }) => command.put[0]?.sources)).toEqual([
      [{ source: "api", leaseMs: 90_000 }],
    ]);
  });

  it("deletes the records of deleted hosts", async () => {
    const { registry, fsm, writer, see } = setUp();
    see("a");
    await writer.write(1_000);
    registry.unsee("a", "file");
    writer.touched("a");
    await writer.write(2_000);
    expect(fsm.size).toBe(0);
  });

  it("retries and counts failures", async () => {
    const { fsm, writer, world, see } = setUp();
    world.fails = true;
    see("a");
    await writer.write(1_000);
    expect([fsm.size, writer.stats().failures, writer.stats().behind]).toEqual([0, 1, 1]);
    world.fails = false;
    await writer.write(11_000);
    expect([fsm.size, writer.stats().behind]).toEqual([1, 1]);
    await writer.write(12_000);
    expect(writer.stats().behind).toBe(0);
  });

  it("writes a record again that a command with a later time had overtaken", async () => {
    const { fsm, writer, see, writes } = setUp();
    see("a");
    // A broker whose clock is ahead by a minute.
    const data = encodeHostsCommand({ atMs: minute, put: [], forget: [] });
    fsm.apply([{ index: 1, term: 1, type: "command", data }] as never);
    await writer.write(0);
    const ahead = { ...fsm.record("a")!, agentVersion: "9" };
    const word = encodeHostsCommand({ atMs: minute, put: [ahead], forget: [] });
    fsm.apply([{ index: 1, term: 1, type: "command", data: word }] as never);
    writer.touched("a");
    for (let i = 1; i <= 9; i++) await writer.write(i * 10_000);
    expect(fsm.record("a")?.agentVersion).toBeUndefined();
    expect(writes.length).toBeLessThanOrEqual(8);
  });

  it("does not write the records of hosts that another broker took over, even during a write", async () => {
    const { fsm, writer, world, registry, see } = setUp();
    see("a");
    await writer.write(1_000);
    registry.unsee("a", "file");
    writer.touched("a");
    world.isOwn = false;
    await writer.write(20_000);
    expect(fsm.size).toBe(1);
  });

  it("marks a flapping host, keeps its last state, and writes the new one when it stops flapping", async () => {
    const { fsm, writes, writer, see, turn } = setUp();
    see("a");
    turn("a", false, 0);
    await writer.write(1_000);
    let now = 0;
    for (let i = 0; i < 40; i++) {
      now += 30_000;
      turn("a", i % 2 === 0, now);
      await writer.write(now + 1_000);
    }
    expect(fsm.record("a")).toMatchObject({ isFlapping: true });
    expect(writes.length).toBeLessThanOrEqual(5);
    turn("a", true, now);
    for (let i = 1; i <= 30; i++) await writer.write(now + i * minute);
    expect(fsm.record("a")).toMatchObject({ isFlapping: false, state: "down" });
    expect(writes.length).toBeLessThanOrEqual(6);
  });

  it("writes the failure of a flapping host at once, and its recovery after three minutes (P10)", async () => {
    const { fsm, writer, see, turn } = setUp();
    see("a");
    for (let i = 0; i <= 20; i++) turn("a", i % 2 === 1, i * 1_000);
    const stateAt = (nowMs: number) => writer.write(nowMs).then(() => fsm.record("a")?.state);
    expect(await stateAt(21_000)).toBe("healthy");
    turn("a", true, 30_000);
    expect(await stateAt(31_000)).toBe("down");
    turn("a", false, minute);
    expect([await stateAt(3 * minute), await stateAt(4 * minute)]).toEqual(["down", "healthy"]);
    expect(fsm.record("a")?.isFlapping).toBe(true);
  });

  it("writes hosts that go down with the next call, although a backlog has used up its limit", async () => {
    const { fsm, writes, writer, see, turn } = setUp({ hostsPerWrite: 10 });
    for (let i = 0; i < 300; i++) see(`h${i}`);
    for (let i = 280; i < 300; i++) turn(`h${i}`, false, 0);
    for (let second = 0; second < 6; second++) await writer.write(second * 1_000);
    for (let i = 0; i < 20; i++) {
      turn(`h${280 + i}`, true, (6 + i) * 1_000);
      await writer.write((6 + i) * 1_000);
      expect(fsm.record(`h${280 + i}`)?.state).toBe("down");
    }
    // The backlog has kept its own rate.
    expect(writes.filter(({ command }) => command.put.length > 1)).toHaveLength(8);
  });

  it("repeats a failed write of a host that is down with the next call", async () => {
    const { fsm, writer, world, see, turn } = setUp({ burst: 1 });
    see("a");
    turn("a", false, 0);
    await writer.write(0);
    turn("a", true, 1_000);
    world.fails = true;
    await writer.write(1_000);
    world.fails = false;
    await writer.write(2_000);
    expect(fsm.record("a")?.state).toBe("down");
  });

  it("writes the current state in the end, within its limit of commands", async () => {
    const step = fc.record({
      host: fc.nat(4),
      do: fc.constantFrom("see", "down", "up", "gone", "fail", "work"),
      waitMs: fc.nat(20_000),
    });
    await fc.assert(
      fc.asyncProperty(fc.array(step, { maxLength: 60 }), async (steps) => {
        const { registry, fsm, writes, writer, world, see, turn } = setUp();
        let now = 0;
        for (const each of steps) {
          const key = `h${each.host}`;
          now += each.waitMs;
          if (each.do === "see") see(key, now);
          else if (each.do === "gone") {
            registry.unsee(key, "file");
            writer.touched(key);
          } else if (each.do === "fail" || each.do === "work") world.fails = each.do === "fail";
          else if (registry.host(key) !== undefined) turn(key, each.do === "down", now);
          await writer.write(now);
        }
        world.fails = false;
        const busyMs = now;
        expect(writes.filter(isLimited).length).toBeLessThanOrEqual(6 + Math.ceil(busyMs / 10_000));
        for (let i = 1; i <= 60; i++) await writer.write(now + i * minute);
        expect(
          [...fsm.records()].map(({ key, state, isFlapping }) => [key, state, isFlapping]).sort(),
        ).toEqual([...registry.hosts].map(({ key, state }) => [key, state, false]).sort());
        expect(writer.stats()).toMatchObject({ behind: 0, flapping: 0 });
      }),
      { numRuns: 100 },
    );
  });
});

it("10,000 hosts, of which 1 % flap, cost at most six writes a minute and their first failures, and soon hardly any", async () => {
  const { registry, writes, writer, turn } = setUp();
  for (let i = 0; i < 10_000; i++) {
    registry.see({ source: "file", hostId: `h${i}`, atMs: 0 });
    writer.touched(`h${i}`);
  }
  for (const { key } of registry.judge(0)) writer.touched(key);
  let now = 0;
  // Until all are written.
  for (; writer.stats().behind > 0; now += 1_000) await writer.write(now);
  const started = now;
  expect(started).toBeLessThan(5 * minute);
  const perMinute: (typeof writes)[] = [];
  for (let m = 0; m < 60; m++) {
    const before = writes.length;
    for (let second = 0; second < 60; second++) {
      now += 1_000;
      // Each of the hundred changes every minute, at a second of its own.
      for (let i = second; i < 100; i += 60) turn(`h${i}`, m % 2 === 0, now);
      await writer.write(now);
    }
    perMinute.push(writes.slice(before));
  }
  // Any single minute may also use the burst allowance.
  expect(Math.max(...perMinute.map((some) => some.filter(isLimited).length))).toBeLessThanOrEqual(12);
  expect(perMinute.slice(10).flat().length).toBeLessThanOrEqual(5);
  expect(writer.stats().flapping).toBe(100);
  expect(Math.max(...writes.map(({ bytes }) => bytes))).toBeLessThan(128 * 1_024);
});

describe("damping", () => {
  it("follows a host that changes every five minutes, and not one that does every minute", () => {
    const damping = new FlapDamping();
    for (let i = 0; i < 50; i++) {
      damping.changed("slow", i * 5 * minute);
      damping.changed("quick", i * minute);
    }
    expect([damping.isFlapping("slow"), damping.isFlapping("quick")]).toEqual([false, true]);
  });

  it("ends flapping within four half-lives, and keeps no penalty then", () => {
    const damping = new FlapDamping();
    for (let i = 0; i < 1_000; i++) damping.changed("a", i);
    expect(damping.calm(5 * minute)).toEqual([]);
    expect(damping.calm(20 * minute)).toEqual(["a"]);
    expect([damping.isFlapping("a"), damping.calm(21 * minute)]).toEqual([false, []]);
  });
});

it("writes a large backlog within five minutes", async () => {
  const { fsm, writer, see } = setUp({ hostsPerWrite: 10 });
  for (let i = 0; i < 2_000; i++) see(`h${i}`);
  for (let nowMs = 0; nowMs <= 5 * minute; nowMs += 1_000) await writer.write(nowMs);
  expect(fsm.size).toBe(2_000);
});
