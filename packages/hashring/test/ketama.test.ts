import fc from "fast-check";
import KetamaRing from "hashring";
import { expect, it } from "vitest";
import { Balancer, createRing, deserializeRing, type HashRing } from "../src/index.ts";
import { check } from "./arbitraries.ts";

const keys = [...Array.from({ length: 300 }, (_, i) => `user:${i}`), "", "höst", "😀", "\ud800x"];

function ringOf(weights: Record<string, number>, vnodes?: number): HashRing {
  const members = Object.entries(weights).map(([id, weight]) => ({ id, weight }));
  return createRing({ members, parameters: { hash: "ketama", ...(vnodes && { vnodes }) } });
}

function expectSameOwners(ring: HashRing, theirs: KetamaRing, suffix = ""): void {
  expect(keys.map((key) => ring.owner(key) + suffix)).toEqual(keys.map((key) => theirs.get(key)));
}

const servers = fc.dictionary(
  fc.nat(250).map((n) => `127.0.0.${n}:11212`),
  fc.integer({ min: 1, max: 200 }),
  { minKeys: 2, maxKeys: 12, noNullPrototype: true },
);

it("gives every key the owners that npm's hashring gives, also after a change of the members", () => {
  check(
    fc.property(servers, fc.constantFrom(40, 7), (weights, digests) => {
      const theirs = new KetamaRing(weights, "md5", { "vnode count": digests });
      // Where two points collide, hashring prefers the server that was listed first.
      fc.pre(new Set(theirs.ring.map(({ value }) => value)).size === theirs.ring.length);
      const ring = ringOf(weights, 4 * digests);
      expectSameOwners(ring, theirs);
      for (const key of keys.slice(0, 20)) expect(ring.owners(key, 2)).toEqual(theirs.range(key, 2));
      const [id, weight] = Object.entries(weights)[0]!;
      expectSameOwners(ring.remove(id), theirs.remove(id));
      expect(ring.remove(id).add({ id, weight }).fingerprint).toBe(ring.fingerprint);
    }),
    20,
  );
});

it("has the points of npm's hashring for each number of equal servers, including those that it rounds down", () => {
  const counts = new Set<number>();
  for (let count = 1; count <= 50; count++) {
    const ids = Array.from({ length: count }, (_, i) => `cache-${i}`);
    const theirs = new KetamaRing(ids);
    expectSameOwners(ringOf(Object.fromEntries(ids.map((id) => [id, 1]))), theirs);
    counts.add(theirs.ring.length / count);
  }
  expect([...counts]).toEqual([160, 156]);
});

it("gives the owners of npm's memcached if the ids omit its default port", () => {
  const options = { compatibility: "ketama", "default port": 11211 };
  const theirs = new KetamaRing(["127.0.0.1:11211", "127.0.0.2:11211"], "md5", options);
  expectSameOwners(ringOf({ "127.0.0.1": 1, "127.0.0.2": 1 }), theirs, ":11211");
});

it("treats a member of weight 0 as absent, and survives serialization", () => {
  const ring = deserializeRing(ringOf({ a: 1, b: 0, c: 2 }).serialize());
  expectSameOwners(ring, new KetamaRing({ a: 1, c: 2 }));
});

it("refuses a number of points that digests cannot give", () => {
  expect(() => ringOf({ a: 1 }, 150)).toThrow("expected vnodes to be a multiple of 4 with ketama, got 150");
});

it("falls back to members that are too light for a point, when no other is accepted", () => {
  const ring = ringOf({ a: 1, b: 1, drained: 0, heavy: 1_000 });
  expect(ring.placedMembers.map(({ id }) => id)).toEqual(["heavy"]);
  const isHealthy = (id: string) => id !== "heavy";
  expect(new Set(keys.map((key) => ring.ownerWhere(key, isHealthy)))).toEqual(new Set(["a", "b"]));
  expect(ring.ownersWhere("k", isHealthy, 3).sort()).toEqual(["a", "b"]);
  expect(ring.ownersWhere("k", () => true, 3)).toEqual(ring.owners("k", 3));
  expect(ring.ownerWhere("k", (id) => id === "drained")).toBeUndefined();
  expect(new Balancer(ring).acquire("k", isHealthy)?.id).toBe(ring.ownerWhere("k", isHealthy));
});
