import { decodeSamples, type Fragment, fragmentFromSamples, Kind, type WriteFate } from "@mon/store";
import { expect, it } from "vitest";
import { Topology } from "../src/topology.ts";
import { atMs, Bench, ringsOf } from "./support.ts";

const stored = { status: "stored", durability: "fsync", copies: 1 } as const;
const [first, second, third] = new Topology(ringsOf("abc")).forWrites.candidates("web-1", atMs, 1) as [
  string,
  string,
  string,
];

/** Members that each have room for some series. A series is named by one letter. */
class Cluster {
  readonly bench: Bench;
  /** For each member, the series of each fragment that it has received. */
  readonly received: Map<string, string[]> = new Map();

  /** @param rooms - the only series that a member admits; by default it admits all */
  constructor(rooms: Readonly<Record<string, string>>, copies = 2) {
    this.bench = new Bench("abc", ringsOf("abc", 1, copies));
    for (const nodeId of "abc") this.answer(nodeId, (fragment) => admit(fragment, rooms[nodeId]));
  }

  answer(nodeId: string, fateOf: (fragment: Fragment) => WriteFate): void {
    this.bench.instead.set(nodeId, {
      write: async ({ fragments }) => {
        const names = fragments.map((fragment) => namesOf(fragment).join(""));
        this.received.set(nodeId, [...(this.received.get(nodeId) ?? []), ...names]);
        return { status: "ok", epoch: 1, value: fragments.map(fateOf) };
      },
    });
  }

  /** Writes one fragment. {@link received} then shows only this write. */
  async write(names: string, conflictCheck?: Fragment["conflictCheck"]): Promise<WriteFate> {
    this.received.clear();
    const samples = [...names].map((name) => ({ name, labels: [], kind: Kind.gauge, value: 1, flags: 0 }));
    const fragment = { ...fragmentFromSamples("web-1", atMs, samples), conflictCheck };
    const [fate] = await this.bench.settle(this.bench.broker("a").coordinator.write([fragment]));
    await this.bench.advance(10);
    return fate!;
  }
}

function namesOf({ bytes }: Fragment): string[] {
  return decodeSamples(bytes).map(({ name }) => name);
}

function admit(fragment: Fragment, room: string | undefined): WriteFate {
  const names = namesOf(fragment);
  const refusedSamples = [...names.keys()].filter((index) => room?.includes(names[index]!) === false);
  if (refusedSamples.length === 0) return stored;
  const refused = { refusedSamples, memoryReason: "full" };
  return refusedSamples.length < names.length
    ? { ...stored, ...refused }
    : { status: "rejected", reason: "full", ...refused };
}

it.each([first, second])(
  "the other owner gets only the series that a full owner admits: %s",
  async (fullId) => {
    const otherId = fullId === first ? second : first;
    const cluster = new Cluster({ [fullId]: "bd" });
    await cluster.write("z");
    const fate = await cluster.write("abcd");
    expect(fate).toEqual({ ...stored, copies: 2, refusedSamples: [0, 2], memoryReason: "full" });
    expect(cluster.received.get(otherId)).toEqual(["bd"]);
  },
);

it.each([2, 3])("what a full owner rejects reaches no other member, with %i copies", async (copies) => {
  const cluster = new Cluster({ [second]: "" }, copies);
  await cluster.write("z");
  expect(await cluster.write("ab")).toMatchObject({ status: "rejected", refusedSamples: [0, 1] });
  expect([...cluster.received.keys()]).toEqual([second]);
});

it("a substitute gets only the series that a full owner admits", async () => {
  const cluster = new Cluster({ [second]: "b" });
  await cluster.write("z");
  cluster.bench.overdue.add(first);
  expect(await cluster.write("abc")).toMatchObject({ status: "stored", copies: 2 });
  expect(cluster.received.get(third)).toEqual(["b"]);
});

it("a full substitute keeps no series from an owner", async () => {
  const cluster = new Cluster({ [third]: "" });
  cluster.bench.overdue.add(first);
  await cluster.write("z");
  expect(await cluster.write("ab")).toMatchObject({ status: "rejected", memoryReason: "full" });
  expect(cluster.received.get(second)).toEqual(["ab"]);
});

it("of two full owners the first decides, and the result has the refusals of both", async () => {
  const cluster = new Cluster({ [first]: "bde", [second]: "abe" });
  await cluster.write("z");
  expect(await cluster.write("abcde")).toMatchObject({ status: "stored", refusedSamples: [0, 2, 3] });
  expect(cluster.received.get(second)).toEqual(["bde"]);
  expect(await cluster.write("cd")).toMatchObject({ status: "rejected", refusedSamples: [0, 1] });
});

it("the other owner still checks for conflicts, which are named by their place in the whole fragment", async () => {
  const cluster = new Cluster({ [first]: "bd" });
  await cluster.write("z");
  const conflict = { row: 0, value: 1, storedValue: 2 };
  cluster.answer(second, ({ conflictCheck }) =>
    conflictCheck === "always" ? { ...stored, conflicts: [{ ...conflict, index: 1 }] } : stored,
  );
  expect(await cluster.write("abcd", "always")).toMatchObject({ conflicts: [{ ...conflict, index: 3 }] });
});

it.each([2, 3])("a write does without a full owner that is unavailable, with %i copies", async (copies) => {
  const cluster = new Cluster({ [first]: "" }, copies);
  await cluster.write("z");
  const busy = { status: "unavailable", epoch: 1, reason: "busy", retryDelayMs: 1 } as const;
  cluster.bench.instead.set(first, { write: async () => busy });
  expect(await cluster.write("ab")).toEqual({ ...stored, copies: 2 });
  expect(Object.fromEntries(cluster.received)).toEqual({ [second]: ["ab"], [third]: ["ab"] });
});

it("the owners are written to in parallel again ten minutes after the last refusal", async () => {
  const cluster = new Cluster({ [first]: "" });
  await cluster.write("z");
  await cluster.bench.advance(590_000);
  await cluster.write("a");
  expect(cluster.received.has(second)).toBe(false);
  await cluster.bench.advance(600_000);
  await cluster.write("a");
  expect(cluster.received.has(second)).toBe(true);
});
