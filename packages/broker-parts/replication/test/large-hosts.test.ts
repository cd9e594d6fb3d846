import { blockMs, fragmentFromSamples, type HostRuns, Kind, type SampleSelector } from "@mon/store";
import { describe, expect, it } from "vitest";
import { collect } from "../../../../tools/harness/collect.ts";
import { MemoryReplicaStore } from "../../../../tools/harness/memory-replica-store.ts";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import { UnionReader } from "../src/read/union-reader.ts";
import { ReplicaServer } from "../src/replica-server.ts";
import { RingView } from "../src/ring-view.ts";
import { selectCompleted } from "../src/shares/select-completed.ts";
import { atMs, ringsOf } from "./support.ts";

/** The number of series of each host. A shard has about 20. */
const sizes = { h1: 3, h2: 3, h3: 100, h4: 3, h5: 100, h6: 3, h7: 3 };
const queryBytesMax = 20 * 8_192;
const range = { startMs: atMs, endMs: atMs + 3 * blockMs - 1 };
const differing = { startMs: atMs + blockMs, endMs: atMs + 2 * blockMs - 1 };
const breathe = async (): Promise<void> => {};

/** Creates two members. Both have the first and the last hour, and each has half of the series in between. */
async function cluster() {
  const clock = new VirtualClock();
  const book = new RingView(ringsOf("ab"));
  const stores = { a: new MemoryReplicaStore(), b: new MemoryReplicaStore() };
  const servers = new Map<string, ReplicaServer>();
  const expected: string[] = [];
  for (const [nodeId, store] of Object.entries(stores)) {
    await store.open();
    servers.set(nodeId, new ReplicaServer({ store, book, clock }, { queryBytesMax }));
    servers.get(nodeId)!.serve();
  }
  for (const [hostId, size] of Object.entries(sizes)) {
    for (let i = 0; i < size; i++) {
      // One host is silent in the hour that differs.
      const hours = hostId === "h2" ? [0, 2] : [0, 1, 2];
      for (const hour of hours) {
        const sample = { name: `m${i}`, labels: [], kind: Kind.gauge, value: hour, flags: 0 };
        const fragment = fragmentFromSamples(hostId, atMs + hour * blockMs, [sample]);
        if (hour !== 1 || i % 2 === 0) await stores.a.write([fragment]);
        if (hour !== 1 || i % 2 === 1) await stores.b.write([fragment]);
      }
      expected.push(`${hostId} m${i} ${hours}`);
    }
  }
  const reader = new UnionReader({ book, clock, peers: (nodeId) => servers.get(nodeId)! });
  const union = (selector: SampleSelector) =>
    reader.scan(selector, (reasons) => expect.fail(`${reasons}`), breathe);
  const own = (selector: SampleSelector) => stores.a.select(selector);
  return {
    expected: expected.sort(),
    scan: union,
    completed: (selector: SampleSelector) => selectCompleted({ own, union }, differing, selector, breathe),
  };
}

function linesOf(results: readonly HostRuns[]): string[] {
  return results
    .flatMap(({ hostId, runs }) => runs.map(({ series, values }) => `${hostId} ${series.name} ${values}`))
    .sort();
}

describe.each(["scan", "completed"] as const)("%s", (read) => {
  const selector = { hostIds: Object.keys(sizes), range };

  it("reads a host with many short series in shards, and yields each series once and whole", async () => {
    const members = await cluster();
    const results = await collect(members[read]({ ...selector, splitsHosts: true }));
    expect(linesOf(results)).toEqual(members.expected);
    expect(Math.max(...results.map(({ runs }) => runs.length))).toBeLessThan(50);
    const hostIds = results.map(({ hostId }) => hostId);
    expect(hostIds).toEqual(hostIds.toSorted());
  });

  it("yields each host once to a reader that needs it whole", async () => {
    const members = await cluster();
    const results = await collect(members[read](selector));
    expect(linesOf(results)).toEqual(members.expected);
    expect(results.map(({ hostId }) => hostId)).toEqual(selector.hostIds);
  });
});
