import { decodeSamples, type Fragment } from "@mon/store";
import { expect, it } from "vitest";
import { Topology } from "../src/topology.ts";
import { atMs, Bench, changing, report, ringsOf } from "./support.ts";

const before = ringsOf("abc", 1, 2);
const pending = changing(before, "abcdef", { undrained: [], sinceMs: atMs - 5_000 });
const { inForce, forWrites } = new Topology(pending);

/** A cluster in which the current or the next owners of a host have the value 5, and `staying` of them remain its owners. */
function changingCluster(staying: number, holders: "former" | "next" = "former") {
  const hostId = Array.from({ length: 99 }, (_, i) => `web-${i}`).find(
    (id) =>
      inForce.owners(id, atMs).filter((each) => forWrites.owners(id, atMs).includes(each)).length === staying,
  )!;
  const [former, next] = [inForce.owners(hostId, atMs), forWrites.owners(hostId, atMs)];
  const bench = new Bench("abcdef", pending);
  const stored: string[] = [];
  for (const nodeId of "abcdef")
    bench.instead.set(nodeId, {
      write: async ({ epoch, fragments: [sent] }) => {
        const { value } = [...decodeSamples(sent!.bytes)][0]!;
        const isKeptOut =
          { former, next }[holders].includes(nodeId) && sent!.conflictCheck !== undefined && value !== 5;
        if (!isKeptOut) stored.push(`${nodeId} ${value}`);
        const found = isKeptOut ? { conflicts: [{ index: 0, row: 0, value, storedValue: 5 }] } : {};
        return {
          status: "ok",
          epoch,
          value: [{ status: "stored", durability: "fsync", copies: 1, ...found }],
        };
      },
    });
  const write = async (value: number, changes: Partial<Fragment> = {}) => {
    const fragment = { ...report(hostId, atMs, value), conflictCheck: "bounded" as const, ...changes };
    return (await bench.settle(bench.broker("a").coordinator.write([fragment])))[0];
  };
  return { bench, former, next, stored, write };
}

it.each([0, 1])(
  "a second value is rejected during a ring change in which %i owners stay",
  async (staying) => {
    const { next, stored, write } = changingCluster(staying);
    expect(await write(9)).toMatchObject({ status: "stored", conflicts: [{ value: 9, storedValue: 5 }] });
    expect(stored.toSorted()).toEqual(next.map((nodeId) => `${nodeId} 5`).sort());
  },
);

it("the other former owner compares the value if the first is down, and a repeat is accepted", async () => {
  const { bench, former, write } = changingCluster(0);
  bench.suspects.add(former[0]!);
  expect(await write(9)).toHaveProperty("conflicts");
  expect(await write(5)).toEqual({ status: "stored", durability: "fsync", copies: 2 });
});

it("a second value for a time in the future is rejected, because the first may be from before the change", async () => {
  expect(await changingCluster(0).write(9, { timestampMs: atMs + 60_000 })).toHaveProperty("conflicts");
});

it("a value that only the new owners refuse is reported as rejected only if no query will return it", async () => {
  const { former, next, stored, write } = changingCluster(0, "next");
  expect(await write(3)).toMatchObject({ conflicts: [{ value: 3, storedValue: 5 }] });
  expect(stored.splice(0)).toEqual([`${former[0]} 3`]);
  expect(await write(9)).toEqual({ status: "stored", durability: "fsync", copies: 2 });
  expect(stored.toSorted()).toEqual([former[0], ...next].map((nodeId) => `${nodeId} 9`).sort());
});

it.each([
  ["is newer than the change", 0, { timestampMs: atMs + 5_001 }],
  ["asks for no comparison and keeps one of its owners", 1, { conflictCheck: undefined }],
])("a fragment that %s goes only to its new owners", async (_, staying, changes) => {
  const { next, stored, write } = changingCluster(staying);
  await write(5, changes);
  expect(stored.toSorted()).toEqual(next.map((nodeId) => `${nodeId} 5`).sort());
});

it("the former owner that compares values also gets those that were not compared", async () => {
  const { former, next, stored, write } = changingCluster(0);
  expect(await write(5, { conflictCheck: undefined })).toMatchObject({ status: "stored", copies: 2 });
  expect(stored.toSorted()).toEqual([former[0], ...next].map((nodeId) => `${nodeId} 5`).sort());
});
