import fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  type FormationStep,
  isLeftBehind,
  type ListedPeer,
  nextFormationStep,
  type PeerIdentity,
} from "../src/formation.ts";

function identity(nodeId: string, more: Partial<PeerIdentity> = {}): PeerIdentity {
  return { nodeId, incarnation: `${nodeId}1`, clusterId: "", isForming: false, ringEpoch: 0, ...more };
}

/** An entry of the list whose broker answers. */
function there(nodeId: string, more: Partial<PeerIdentity> = {}): ListedPeer {
  return { name: `${nodeId}:7401`, answers: [identity(nodeId, more)], isComplete: true };
}

/** An entry whose broker does not. */
function silent(nodeId: string): ListedPeer {
  return { name: `${nodeId}:7401`, answers: [], isComplete: false };
}

describe("a broker in no cluster, with the list of all", () => {
  const claimed = { isForming: true };
  it.each<readonly [string, string, boolean, readonly ListedPeer[], FormationStep["kind"], string]>([
    ["is the first, and all answer", "a1", false, [there("a"), there("b"), there("c")], "claim", ""],
    ["claimed it, and still all answer", "a1", true, [there("a"), there("b"), there("c")], "form", ""],
    ["is the only one of the list", "a1", true, [there("a")], "form", ""],
    ["has no list", "a1", true, [], "form", ""],
    ["is not the first", "b1", false, [there("a"), there("b")], "wait", "a:7401, the first of the list"],
    ["is not in the list", "d1", true, [there("a"), there("b")], "wait", "a:7401, the first of the list"],
    [
      "misses one",
      "a1",
      true,
      [there("a"), silent("b"), there("c")],
      "wait",
      "no answer from b:7401, which may be in a cluster",
    ],
    ["misses the first", "b1", true, [silent("a"), there("b")], "wait", "a:7401, the first of the list"],
    [
      "lost its disk, and another is a member",
      ...([
        "a2",
        true,
        [there("a", { incarnation: "a2" }), silent("b"), there("c", { clusterId: "x" })],
      ] as const),
      ...(["wait", "c is in a cluster already"] as const),
    ],
    [
      "is the first of its list, and another of another list, which gives way",
      ...(["a1", true, [there("a"), there("b", claimed)], "claim", ""] as const),
    ],
    ["gives way itself", "b1", true, [there("b"), there("a", claimed)], "wait", "a is about to form"],
    [
      "finds itself behind a name of several",
      ...(["b1", true, [{ ...there("a"), answers: [identity("a"), identity("b")] }], "form", ""] as const),
    ],
  ])("%s", (_, incarnation, isForming, peers, kind, reason) => {
    const step = nextFormationStep({ incarnation, isForming, peers });
    expect(step.kind).toBe(kind);
    expect(step.kind === "wait" ? step.reason : "").toContain(reason);
  });
});

describe("brokers that start, die, lose disks and are cut off at any moment", () => {
  const names = ["a", "b", "c", "d"];

  /** A broker that asks the others one by one, and decides when it has asked all. */
  class Broker {
    readonly name: string;
    /** The brokers in the order in which this one was given them. */
    readonly list: readonly string[];
    clusterId = "";
    isUp = true;
    isForming = false;
    #disks = 1;
    #asked: ListedPeer[] = [];

    constructor(name: string, list: readonly string[]) {
      this.name = name;
      this.list = list;
    }

    get identity(): PeerIdentity {
      const { name, clusterId, isForming } = this;
      return identity(name, { incarnation: `${name}${this.#disks}`, clusterId, isForming });
    }

    stop(): void {
      this.isUp = false;
      this.isForming = false;
      this.#asked = [];
    }

    loseDisk(): void {
      this.stop();
      this.#disks++;
      this.clusterId = "";
    }

    /** Asks the next one, or decides. @param reach - undefined for one that does not answer */
    advance(reach: (name: string) => Broker | undefined): void {
      if (!this.isUp || this.clusterId !== "") return;
      const next = this.list[this.#asked.length];
      if (next !== undefined) {
        const other = reach(next);
        this.#asked.push(other === undefined ? silent(next) : { ...there(next), answers: [other.identity] });
        return;
      }
      const [peers, { incarnation }] = [this.#asked, this.identity];
      this.#asked = [];
      const member = peers.flatMap(({ answers }) => answers).find(({ clusterId }) => clusterId !== "");
      const founder = member && reach(member.nodeId);
      if (founder !== undefined && founder.clusterId !== "") this.clusterId = founder.clusterId;
      const step = nextFormationStep({ incarnation, isForming: this.isForming, peers });
      if (step.kind === "form") this.clusterId = `of ${incarnation}`;
      this.isForming = step.kind === "claim";
    }
  }

  const event = fc.record({
    who: fc.nat(names.length - 1),
    what: fc.oneof(
      { weight: 30, arbitrary: fc.constant("advance" as const) },
      { weight: 3, arbitrary: fc.constantFrom("start", "stop", "cut off", "connect") },
      { weight: 1, arbitrary: fc.constant("lose disk" as const) },
    ),
  });
  const lists = fc.tuple(...names.map(() => fc.shuffledSubarray(names, { minLength: names.length })));

  it("never form two clusters, and find together when all are there", () => {
    fc.assert(
      fc.property(lists, fc.array(event, { maxLength: 200, size: "max" }), (orders, events) => {
        const brokers = names.map((name, at) => new Broker(name, orders[at]!));
        const isCut = new Set<Broker>();
        const clusters = (): Set<string> =>
          new Set(brokers.map(({ clusterId }) => clusterId).filter((clusterId) => clusterId !== ""));
        const advance = (broker: Broker): void =>
          broker.advance((name) => {
            const other = brokers.find((each) => each.name === name)!;
            return other === broker || (other.isUp && !isCut.has(other) && !isCut.has(broker))
              ? other
              : undefined;
          });
        for (const { who, what } of events) {
          const broker = brokers[who]!;
          if (what === "advance") advance(broker);
          if (what === "start") broker.isUp = true;
          if (what === "stop") broker.stop();
          if (what === "lose disk") broker.loseDisk();
          if (what === "cut off") isCut.add(broker);
          if (what === "connect") isCut.delete(broker);
          expect(clusters().size).toBeLessThanOrEqual(1);
        }
        // If no broker is first in its own list, they all wait, and name the broker that they wait for.
        if (!brokers.some(({ name, list }) => name === list[0])) return;
        isCut.clear();
        for (const broker of brokers) broker.isUp = true;
        for (let round = 0; round < 100; round++) for (const broker of brokers) advance(broker);
        expect(clusters().size).toBe(1);
        expect(brokers.filter(({ clusterId }) => clusterId === "")).toEqual([]);
      }),
      { numRuns: 1_000 },
    );
  });
});

it.each([
  ["its own cluster", "x", 5, "x", 9, false],
  ["another cluster", "x", 5, "y", 9, false],
  ["the cluster that went on without it", "x", 5, "x.1", 1_005, true],
  ["the same before it knows its own ring", "x", 0, "x.1", 1_005, true],
  ["one that was left behind itself", "x.1", 1_005, "x", 7, false],
  ["the same before it knows its own ring", "x.1", 0, "x", 7, false],
  ["a later recovery than that of its cluster", "x.1", 1_005, "x.2", 2_010, true],
  ["an earlier one", "x.2", 2_010, "x.1", 1_005, false],
  ["an earlier one before it knows its own ring", "x.2", 0, "x.1", 1_005, false],
])("a member that meets %s", (_, clusterId, ringEpoch, otherId, otherEpoch, isBehind) => {
  const other = { clusterId: otherId, ringEpoch: otherEpoch };
  expect(isLeftBehind({ clusterId, ringEpoch }, other)).toBe(isBehind);
});
