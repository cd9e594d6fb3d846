import { describe, expect, it } from "vitest";
import { Brokers } from "../support/brokers.ts";

it("a broker with a lower limit of hosts deletes no records of other brokers' hosts", async () => {
  await using world = new Brokers(["a"], () => "a");
  world.start();
  for (let i = 0; i < 5; i++) world.report(`host-${i}`);
  await world.clock.advance(65_000);
  const small = new Brokers(["a"], () => "a", { registry: { hostsMax: 2 } });
  const data = world.broker("a").fsm.snapshot().chunks();
  await small.broker("a").fsm.restore(
    (async function* () {
      yield* data;
    })(),
  );
  small.start();
  await small.clock.advance(60_000);
  expect([small.broker("a").monitor.stats().hosts, small.broker("a").fsm.size]).toEqual([2, 5]);
  await small[Symbol.asyncDispose]();
});

it("replaces the host that was silent longest by one that reports, at the limit", async () => {
  await using world = new Brokers(["a"], () => "a", { registry: { hostsMax: 3 } }, []);
  const { monitor } = world.broker("a");
  const see = (hostId: string, source: "report" | "file" = "report"): unknown =>
    monitor.see({ source, hostId, atMs: world.clock.now() });
  world.start();
  see("listed", "file");
  see("silent");
  await world.clock.advance(60_000);
  see("late");
  expect(see("new")).toBeUndefined();
  await world.clock.advance(560_000);
  expect(see("new")).toMatchObject({ key: "new" });
  expect(see("newer")).toBeUndefined();
  await world.clock.advance(10_000);
  expect([...monitor.hosts].map(({ key }) => key).sort()).toEqual(["late", "listed", "new"]);
  expect([...world.broker("a").fsm.records()].map(({ key }) => key).sort()).toEqual([
    "late",
    "listed",
    "new",
  ]);
});

it("machines take the places of functions on every broker, and are counted when they find none", async () => {
  await using world = new Brokers(["a", "b"], () => "a", { registry: { hostsMax: 3 } }, []);
  const { monitor } = world.broker("a");
  const see = (hostId: string, kind: "instance" | "machine") =>
    monitor.see({ source: "report", hostId, kind, atMs: world.clock.now() });
  const keysOf = (id: string) => [...world.broker(id).monitor.hosts].map(({ key }) => key).sort();
  const report = async (keys: string[], kind: "instance" | "machine") => {
    for (let round = 0; round < 3; round++) {
      for (const key of keys) see(key, kind);
      await world.clock.advance(15_000);
    }
  };
  world.start();
  await report(["f1", "f2", "f3", "f4"], "instance");
  expect([keysOf("b"), monitor.stats().unwatched]).toEqual([["f1", "f2", "f3"], 0]);

  await report(["m1", "m2", "m3", "m4"], "machine");
  const machines = ["m1", "m2", "m3"];
  expect([keysOf("a"), keysOf("b"), monitor.stats().unwatched]).toEqual([machines, machines, 1]);

  // A machine keeps its place however long it is silent, or its alert would end.
  await world.clock.advance(3_600_000);
  expect([see("m4", "machine"), see("f1", "instance")]).toEqual([undefined, undefined]);
  monitor.unsee("m1", "report");
  see("m4", "machine");
  expect([keysOf("a"), monitor.stats().unwatched]).toEqual([["m2", "m3", "m4"], 0]);
});

describe("a full cluster", () => {
  const ids = ["a", "b", "c"];
  const ownerOf = (key: string) => key[0];
  const keysOf = (world: Brokers) =>
    world.brokers.map(({ monitor }) => [...monitor.hosts].map(({ key }) => key).sort());
  const see = (world: Brokers, hostId: string, kind: "sender" | "machine") =>
    world.broker(hostId[0]!).monitor.see({ source: "report", hostId, kind, atMs: world.clock.now() });

  it("watches no more hosts than each broker can know, however fast they come", async () => {
    await using world = new Brokers(ids, ownerOf, { registry: { hostsMax: 12 } }, []);
    world.start();
    for (let round = 0; round < 3; round++) {
      for (const id of ids) for (let i = 0; i < 12; i++) see(world, `${id}${i}`, "machine");
      await world.clock.advance(30_000);
    }
    const recorded = [...world.broker("a").fsm.records()].map(({ key }) => key).sort();
    expect(recorded).toHaveLength(12);
    expect(keysOf(world)).toEqual([recorded, recorded, recorded]);
    expect(world.brokers.map(({ monitor }) => monitor.stats().unwatched)).toEqual([8, 8, 8]);
  });

  it("gives the place of a host that has not reported since a takeover to one that reports", async () => {
    await using world = new Brokers(ids, ownerOf, { registry: { hostsMax: 2 } }, []);
    world.start();
    for (const key of ["a1", "b1"]) see(world, key, "sender");
    await world.clock.advance(15_000);
    world.handsOver = false;
    await world.reshare(() => "c");
    expect(see(world, "c1", "sender")).toBeUndefined();
    await world.clock.advance(620_000);
    expect(see(world, "c1", "sender")).toMatchObject({ key: "c1" });
    await world.clock.advance(15_000);
    expect(keysOf(world)).toEqual(ids.map(() => ["b1", "c1"]));
  });

  it("tells every broker of a host that is down, if they have admitted too many", async () => {
    await using world = new Brokers(ids, ownerOf, { registry: { hostsMax: 2 } });
    world.start();
    for (const hostId of ["a1", "b1", "c1"])
      world.broker(hostId[0]!).monitor.see({ source: "file", hostId, atMs: world.clock.now() });
    await world.clock.advance(60_000);
    expect(world.broker("a").monitor.host("c1")).toBeUndefined();
    world.dead.add("c1");
    await world.clock.advance(600_000);
    expect(world.brokers.map(({ monitor }) => monitor.host("c1")?.state)).toEqual(["down", "down", "down"]);
    expect(world.brokers.map(({ id, monitor }) => monitor.isMine(`${id}1`))).toEqual([true, true, true]);
  });
});
