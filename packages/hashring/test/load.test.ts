import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { createRandom } from "../bench/names.ts";
import { assignPartitions, Balancer, createRing, deserializeRing, plan } from "../src/index.ts";
import { check, key, members } from "./arbitraries.ts";

const ten = createRing({ members: Array.from({ length: 10 }, (_, i) => ({ id: `cache-${i}` })) });

/** Members, and the ids of some of them. */
const withSubset = members({ maxLength: 8 }).chain((list) =>
  fc.tuple(fc.constant(list), fc.subarray(list.map(({ id }) => id))),
);

const options = { parameters: { vnodes: 7 }, allowCollidingIds: true };

describe("a member that is skipped, or has a weight of 0", () => {
  it("gives the owners of a ring without it", () => {
    check(
      fc.property(withSubset, key, fc.integer({ min: 1, max: 9 }), ([list, left], key, n) => {
        const without = createRing({ members: list.filter(({ id }) => !left.includes(id)), ...options });
        const whole = createRing({ members: list, ...options });
        const asked: string[] = [];
        const accepts = (id: string): boolean => asked.push(id) > 0 && !left.includes(id);
        expect(whole.ownersWhere(key, accepts, n)).toEqual(without.owners(key, n));
        expect(new Set(asked).size).toBe(asked.length);
        expect(whole.ownerWhere(key, accepts)).toBe(without.owner(key));

        const drained = left.reduce((ring, id) => ring.remove(id).add({ id, weight: 0, zone: "a" }), whole);
        expect(drained.size).toBe(list.length);
        expect(drained.placedMembers).toEqual(without.members);
        expect(drained.owners(key, n)).toEqual(without.owners(key, n));
        expect(drained.ownersWhere(key, () => true, n)).toEqual(without.owners(key, n));
        expect(plan(without, drained, n)).toEqual([]);
        expect(deserializeRing(drained.serialize()).owner(key)).toBe(without.owner(key));
      }),
    );
  });

  it("may be chosen by a function that uses the ring itself", () => {
    const second = ten.ownerWhere("key", (id) => id !== ten.ownerWhere("key", () => true));
    expect(second).toBe(ten.owners("key", 2)[1]);
  });
});

describe("a balancer", () => {
  const loadsOf = (balancer: Balancer): number[] =>
    balancer.ring.members.map(({ id }) => balancer.loadOf(id));

  it.each([1, 1.25, 2])("keeps skewed keys within %d times the mean", (loadFactor) => {
    const random = createRandom(1);
    const balancer = new Balancer(ten, { loadFactor });
    const unbounded = new Map<string, number>();
    for (let count = 1; count <= 2_000; count++) {
      const key = `item-${Math.floor(1 / random())}`;
      balancer.acquire(key);
      unbounded.set(ten.owner(key)!, (unbounded.get(ten.owner(key)!) ?? 0) + 1);
      expect(Math.max(...loadsOf(balancer))).toBeLessThanOrEqual(Math.ceil((loadFactor * count) / 10));
    }
    expect(Math.max(...unbounded.values())).toBeGreaterThan(800);
  });

  it("uses the owner while it has room, and the next members of the key after it", () => {
    const balancer = new Balancer(ten);
    const leases = [1, 2, 3].map(() => balancer.acquire("hot")!);
    expect(leases.map(({ id }) => id)).toEqual(ten.owners("hot", 3));
    leases[0]!.release();
    expect(balancer.acquire("hot")!.id).toBe(leases[0]!.id);
    leases[0]!.release();
    expect(balancer.loadOf(leases[0]!.id)).toBe(1);
  });

  it("divides the load by weight among the accepted members of its current ring", () => {
    const balancer = new Balancer(ten, { loadFactor: 1 });
    const before = balancer.acquire("hot")!;
    const weights = { a: 1, b: 3, drained: 0, sick: 5 };
    balancer.ring = createRing({ members: Object.entries(weights).map(([id, weight]) => ({ id, weight })) });
    for (let i = 0; i < 400; i++) balancer.acquire("hot", (id) => id !== "sick");
    expect(loadsOf(balancer)).toEqual([100, 300, 0, 0]);
    before.release();
    expect(balancer.loadOf(before.id)).toBe(0);
    expect(balancer.acquire("hot", (id) => id === "drained")).toBeUndefined();
  });

  it("refuses invalid options", () => {
    expect(() => new Balancer(ten, { loadFactor: 0.9 })).toThrow("at least 1, got 0.9");
    expect(() => new Balancer(ten, { factor: 2 } as never)).toThrow("Balancer has no option factor");
  });
});

describe("partitions", () => {
  const countOf = (owners: readonly string[], id: string): number =>
    owners.filter((one) => one === id).length;

  it("are divided by weight to within one, and leave only members that have too many", () => {
    const lists = members({ minLength: 1, maxLength: 8 });
    check(
      fc.property(lists, lists, fc.integer({ min: 1, max: 300 }), (first, second, count) => {
        const before = assignPartitions(createRing({ members: first, ...options }), count);
        const byId = new Map([...first.slice(1), ...second].map((one) => [one.id, one]));
        const ring = createRing({ members: byId.values(), ...options });
        const total = ring.members.reduce((sum, { weight }) => sum + weight, 0);
        const after = assignPartitions(ring, count, before);
        for (const owners of [assignPartitions(ring, count), after])
          for (const { id, weight } of ring.members)
            expect(Math.abs(countOf(owners, id) - (count * weight) / total)).toBeLessThan(1);
        const losers = new Set(before.filter((id, i) => id !== after[i]));
        expect(after.filter((id, i) => id !== before[i] && losers.has(id))).toEqual([]);
        expect(assignPartitions(ring, count, after)).toEqual(after);
      }),
    );
  });

  it("move only to a new member, and no more than its share", () => {
    const before = assignPartitions(ten, 271);
    const after = assignPartitions(ten.add({ id: "new" }), 271, before);
    expect(after.filter((id, i) => id !== before[i])).toEqual(Array(24).fill("new"));
  });

  it("need a member with a weight, and an earlier result of the same length", () => {
    expect(() => assignPartitions(createRing({ members: [{ id: "a", weight: 0 }] }), 4)).toThrow("got none");
    expect(() => assignPartitions(ten, 4, ["a"])).toThrow("expected previous to have 4 partitions, got 1");
  });
});
