import assert from "node:assert";
import { blockMs, fragmentFromSamples, type HostRuns, MemoryStore } from "@mon/store";
import { type Reduction, samplesIn } from "@mon/store/internal";
import { describe, expect, it, vi } from "vitest";
import { createRandom } from "../../../../tools/bench/random.ts";
import { collect } from "../../../../tools/harness/collect.ts";
import { MemoryReplicaStore } from "../../../../tools/harness/memory-replica-store.ts";
import { VirtualClock } from "../../../../tools/harness/virtual-clock.ts";
import type { ReadPeer } from "../src/peer.ts";
import { UnionReader, type UnionReaderOptions } from "../src/read/union-reader.ts";
import { ReplicaServer } from "../src/replica-server.ts";
import { RingView } from "../src/ring-view.ts";
import type { CopyDivision } from "../src/shares/copy-shares.ts";
import { atMs, Bench, report, ringsOf, silence, silentScan } from "./support.ts";

const selector = { range: { startMs: atMs, endMs: atMs + 3 * blockMs } };
const hostIds = Array.from({ length: 30 }, (_, i) => `web-${10 + i}`);

/** Creates three members. Each report is on two of them, and the third may have a different value. */
async function cluster(seed = 1, rings = ringsOf("abc", 1, 3), reportsOfHost = 12) {
  const random = createRandom(seed);
  const bench = new Bench("a", rings);
  const { clock, book } = bench.broker("a");
  const members = [..."abc"].map((nodeId) => {
    const [store, view] = [new MemoryReplicaStore(), new RingView(rings)];
    const server = new ReplicaServer({ store, book: view, clock });
    server.serve();
    return { nodeId, store, view, server };
  });
  for (const { store } of members) await store.open();
  for (const hostId of hostIds) {
    const isEqual = random() < 0.5;
    for (let i = 0; i < reportsOfHost; i++) {
      const odd = isEqual && i < 11 ? -1 : Math.floor(3 * random());
      for (const [index, { store }] of members.entries()) {
        const value = index === odd ? 20 * random() : i;
        if (index !== odd || random() < 0.3)
          await store.write([report(hostId, atMs + i * (blockMs / 4), value)]);
      }
    }
  }
  const calls: string[] = [];
  const instead = new Map<string, Partial<ReadPeer>>();
  const working = new Set<string>();
  const peers = (nodeId: string): ReadPeer => {
    const { server } = members.find((member) => member.nodeId === nodeId)!;
    return {
      scan(request) {
        calls.push("scan");
        return instead.get(nodeId)?.scan?.(request) ?? server.scan(request);
      },
    };
  };
  const gather = async (hosts: AsyncIterable<HostRuns>): Promise<HostRuns[]> => {
    const all: HostRuns[] = [];
    for await (const { release: _, ...host } of hosts)
      all.push({ ...host, missing: [...new Set(host.missing)].sort() });
    return all;
  };
  return {
    members,
    calls,
    instead,
    working,
    clock,
    book,
    async scan(
      options: UnionReaderOptions = {},
      reduction?: Reduction,
      range = selector.range,
      division?: CopyDivision,
    ): Promise<{ hosts: HostRuns[]; missing: string[] }> {
      const missing: string[] = [];
      const complain = (reasons: readonly string[]): void => void missing.push(...reasons);
      const isWorking = (nodeId: string): boolean => working.has(nodeId);
      const hosts = new UnionReader(
        { book, peers, clock, isWorking, divide: async () => division },
        options,
      ).scan({ range, reduction }, complain, async () => {});
      return { hosts: await bench.settle(gather(hosts), 600_000), missing };
    },
    /** Reads a single store that has the reports of all members. */
    async byHost(): Promise<HostRuns[]> {
      const all = new MemoryStore();
      await all.open();
      for (const { store } of members)
        for (const partition of await collect(store.partitions()))
          await all.write(await collect(store.exportPartition(partition)));
      return await gather(all.select(selector));
    },
  };
}

/** Gives the hosts of a member in batches of one, and then goes on as `rest` says. */
function slowScan(server: ReplicaServer, hosts: number, rest: ReadPeer["scan"] & {}): Partial<ReadPeer> {
  return {
    async *scan(request) {
      for await (const reply of server.scan(request)) {
        if (reply.status !== "ok") return yield reply;
        for (const host of reply.value!.hosts.slice(0, hosts))
          yield { ...reply, value: { hosts: [host], missing: [] } };
      }
      yield* rest(request);
    },
  };
}

it("R23: a scan asks each member once, and gives what one store with all reports gives", async () => {
  const seed = Number(process.env.SEED ?? 1);
  const { scan, byHost, calls } = await cluster(seed);
  const scanned = await scan();
  expect(calls).toEqual(["scan", "scan", "scan"]);
  expect(scanned, `SEED=${seed}`).toEqual({ hosts: await byHost(), missing: [] });
});

describe("a divided scan", () => {
  const [ofA, ofB, differing] = [hostIds.slice(0, 5), hostIds.slice(5, 25), hostIds.slice(25)];
  const division: CopyDivision = {
    epoch: 1,
    byMember: new Map([
      ["a", ofA],
      ["b", ofB],
    ]),
    differing,
    isCurrent: async () => true,
  };

  it("R23: reads a complete copy from one member, and the other hosts from all", async () => {
    const { scan, byHost, members, instead } = await cluster();
    const asked: unknown[] = [];
    for (const { nodeId, server, store } of members) {
      for (const other of members)
        for (const partition of await collect(other.store.partitions()))
          if (division.byMember.get(nodeId)?.includes(partition.hostId))
            await store.write(await collect(other.store.exportPartition(partition)));
      instead.set(nodeId, {
        scan(request) {
          asked.push(request.selector.hostIds);
          return server.scan(request);
        },
      });
    }
    expect(await scan({}, undefined, undefined, division)).toEqual({ hosts: await byHost(), missing: [] });
    expect(asked).toEqual([[...ofA, ...differing], [...ofB, ...differing], differing]);
  });

  it.each([
    ["a store was reopened", { isCurrent: async () => false }],
    ["the epoch has changed", { epoch: 0 }],
  ])("R23: reads all copies if %s since the comparison", async (_, change) => {
    const { scan, byHost } = await cluster();
    const { hosts } = await scan({}, undefined, undefined, { ...division, ...change });
    expect(hosts).toEqual(await byHost());
  });

  it.each<[string, ReadPeer["scan"] & {}]>([
    ["falls silent", () => ({ [Symbol.asyncIterator]: () => ({ next: silence }) })],
    [
      "finds damage",
      async function* () {
        yield { status: "ok", epoch: 1, value: { hosts: [], missing: ["table 7 is torn"] } };
      },
    ],
  ])("R23: reads the remaining hosts from the others if a member %s", async (_, rest) => {
    const { scan, members, instead } = await cluster();
    instead.set("b", slowScan(members[1]!.server, 3, rest));
    const { hosts, missing } = await scan({}, undefined, undefined, division);
    expect(missing).toEqual([]);
    expect(hosts.map(({ hostId }) => hostId)).toEqual(hostIds);
    expect(hosts.slice(8).map(({ runs }) => runs[0]!.values.length)).toEqual(hostIds.slice(8).map(() => 12));
  });
});

it("R23: a member that falls silent during a scan does no harm; with a loss at another, both are named (P5)", async () => {
  const { scan, members, instead } = await cluster();
  const silent = { [Symbol.asyncIterator]: () => ({ next: silence }) };
  instead.set(
    "b",
    slowScan(members[1]!.server, 10, () => silent),
  );
  const whole = await scan();
  expect(whole.missing).toEqual([]);
  expect(whole.hosts.map(({ runs }) => runs[0]!.values.length)).toEqual(hostIds.map(() => 12));
  instead.set("c", {
    async *scan() {
      yield { status: "ok", epoch: 1, value: { hosts: [], missing: ["table 7 is torn"] } };
    },
  });
  expect((await scan()).missing).toEqual(["b: no reply within 5000 ms", "c: table 7 is torn"]);
});

it("R23: waits for the long searches of members that are working, if the result needs them (P5)", async () => {
  const { scan, members, instead, working, clock, byHost } = await cluster();
  for (const { nodeId, server } of members) {
    working.add(nodeId);
    instead.set(nodeId, {
      async *scan(request) {
        await new Promise<void>((resolve) => clock.setTimeout(resolve, 12_000));
        yield* server.scan(request);
      },
    });
  }
  const { hosts, missing } = await scan();
  expect(missing).toEqual([]);
  expect(hosts).toHaveLength((await byHost()).length);
  working.delete("b");
  expect((await scan()).missing).toEqual([]);
  working.delete("a");
  expect((await scan()).missing).toEqual(["a: no reply within 5000 ms", "b: no reply within 5000 ms"]);
});

it("R23: a working member that was dropped as slow is asked again when another one fails (P5)", async () => {
  const { scan, members, instead, working } = await cluster();
  working.add("a");
  instead.set("a", {
    scan(request) {
      instead.delete("a");
      return silentScan(request);
    },
  });
  instead.set("b", slowScan(members[1]!.server, 10, silentScan));
  const { hosts, missing } = await scan();
  expect(missing).toEqual([]);
  expect(hosts.map(({ hostId, runs }) => [hostId, runs[0]!.values.length])).toEqual(
    hostIds.map((id) => [id, 12]),
  );
});

it("R22: a scan continues under an epoch that members learn meanwhile, and gives each host once", async () => {
  const { scan, members, instead, book } = await cluster();
  const expected = await scan();
  for (const { nodeId, server, view } of members) {
    const rest: ReadPeer["scan"] = (request) => {
      instead.delete(nodeId);
      view.follow(ringsOf("abc", 2, 3));
      return server.scan(request);
    };
    instead.set(nodeId, slowScan(server, 10, rest));
  }
  expect(await scan()).toEqual(expected);
  expect(book.epoch).toBe(2);
});

it("R23: hosts that were read without two members stay partial when those return under a new epoch (P5)", async () => {
  const { scan, members, instead } = await cluster();
  const scanFails = (): never => {
    throw new Error("no route");
  };
  const rest: ReadPeer["scan"] = (request) => {
    instead.clear();
    for (const { view } of members) view.follow(ringsOf("abc", 2, 3));
    return members[0]!.server.scan(request);
  };
  instead.set("a", slowScan(members[0]!.server, 10, rest));
  for (const nodeId of "bc") instead.set(nodeId, { scan: scanFails });
  expect((await scan()).missing).toEqual(["b: no route", "c: no route"]);
});

it("R23: a member that reads a host in many results sends it whole, and empty batches meanwhile", async () => {
  const { store, server } = (await cluster(1, ringsOf("a", 1, 1), 0)).members[0]!;
  const timestampsMs = Float64Array.from({ length: 300_000 }, (_, i) => atMs + i);
  vi.spyOn(store, "select").mockImplementation(async function* () {
    const values = new Float64Array(timestampsMs.length);
    for (const value of [1, 2, 3]) {
      const series = { name: `m${value}`, labels: [], kind: 1 } as const;
      yield { hostId: "h", runs: [{ series, timestampsMs, values: values.fill(value) }], missing: [] };
    }
  });
  const digests = { readerId: "a", nodeId: "a", endMs: atMs + 9 * blockMs };
  const replies = await collect(server.scan({ epoch: 1, selector, digests }));
  const sent = replies.map(
    (reply) =>
      reply.status === "ok" && reply.value!.hosts.map(({ runs }) => runs.map(({ values }) => values[0])),
  );
  expect(sent).toEqual([[], [], [[1, 2, 3]]]);
});

/** Three members with two equal copies of everything. @param sent - gets the number of samples that members other than `a` send */
async function equalCluster(sent: number[], reports = 12) {
  const made = await cluster(1, ringsOf("abc", 1, 2), 0);
  for (const { nodeId, store, server } of made.members) {
    const all = hostIds.flatMap((hostId) =>
      Array.from({ length: reports }, (_, i) => report(hostId, atMs + i * ((3 * blockMs) / reports), i)),
    );
    await store.write(
      all.filter((one) => made.book.topology.inForce.owners(one.hostId, one.timestampMs).includes(nodeId)),
    );
    if (nodeId === "a") continue;
    made.instead.set(nodeId, {
      async *scan(request) {
        for await (const reply of server.scan(request)) {
          for (const { runs } of reply.status === "ok" ? reply.value!.hosts : [])
            sent.push(...runs.map(({ values }) => values.length));
          yield reply;
        }
      },
    });
  }
  return made;
}

function samplesOf(hosts: readonly HostRuns[]): string[] {
  return hosts
    .flatMap(({ hostId, runs }) =>
      runs.map((run) => `${hostId} ${run.series.name} ${run.timestampsMs} ${run.values}`),
    )
    .sort();
}

const equalCopies = { nodeId: "a", beforeMs: () => atMs + 9 * blockMs };

it("R23: of equal copies, members send only the samples that the reader does not own, and those once", async () => {
  const sent: number[] = [];
  const { scan, byHost, members, calls } = await equalCluster(sent);
  const scanned = await scan({ equalCopies });
  expect(calls).toEqual(["scan", "scan", "scan"]);
  expect(scanned).toEqual({ hosts: await byHost(), missing: [] });
  const own = (await collect(members[0]!.store.select(selector))).flatMap(({ runs }) => [...runs[0]!.values]);
  expect(sent.reduce((sum, count) => sum + count)).toBe(12 * hostIds.length - own.length);
});

it.each([
  ["a sample", report("web-20", atMs + 1, 7)],
  ["a greater value", report("web-20", atMs + blockMs, 99)],
  ["a series", fragmentFromSamples("web-20", atMs + blockMs, [{ name: "other", value: 1 }])],
])("R23: %s that only one member has is returned, whichever member that is", async (_, fragment) => {
  for (const member of [0, 1, 2]) {
    const { scan, byHost, members } = await equalCluster([]);
    const before = await byHost();
    await members[member]!.store.write([fragment]);
    const { hosts } = await scan({ equalCopies });
    expect(samplesOf(hosts)).toEqual(samplesOf(await byHost()));
    expect(samplesOf(hosts)).not.toEqual(samplesOf(before));
  }
});

it("R23: the other owner sends its samples when the first is silent, which is waited for once", async () => {
  const { scan, instead, calls } = await equalCluster([]);
  const expected = await scan();
  instead.set("b", { scan: () => ({ [Symbol.asyncIterator]: () => ({ next: silence }) }) });
  calls.length = 0;
  expect(await scan({ equalCopies })).toEqual(expected);
  expect(calls).toHaveLength(5);
});

const windowMs = 1_500_000;

/** The number of samples, the first value and the last value of each window of each series. */
function windowsOf(hosts: readonly HostRuns[]) {
  return hosts.flatMap(({ runs }) =>
    runs.flatMap((run) => {
      const windows = Map.groupBy(run.timestampsMs.keys(), (i) =>
        Math.ceil((run.timestampsMs[i]! - atMs) / windowMs),
      );
      return Array.from(windows.values(), (all) => [
        samplesIn(run, all[0], all.at(-1)! + 1),
        run.values[all[0]!],
        run.values[all.at(-1)!],
      ]);
    }),
  );
}

const reduction = { keep: "counter", endMs: atMs, stepMs: windowMs, rangeMs: windowMs } as const;

it("R23: members reduce the blocks that they alone send, and the open block is merged from all copies", async () => {
  const sent: number[] = [];
  const { scan, byHost, members, calls } = await equalCluster(sent, 180);
  for (const [i, { store }] of members.entries())
    await store.write([
      report("web-20", atMs + 3 * blockMs - 9 + i, 200),
      report("web-20", atMs + 3 * blockMs, 200 + i),
    ]);
  const open = { nodeId: "a", beforeMs: () => atMs + 3 * blockMs - 60_000 };
  await scan({ equalCopies: open });
  const whole = sent.splice(0).reduce((sum, count) => sum + count);
  calls.length = 0;
  const { hosts } = await scan({ equalCopies: open }, reduction);
  expect(calls).toHaveLength(3);
  expect(sent.reduce((sum, count) => sum + count)).toBeLessThan(0.7 * whole);
  expect(windowsOf(hosts)).toEqual(windowsOf(await byHost()));
});

it("R23: a sample that only one member has counts in a reduced scan, whichever member that is", async () => {
  for (const member of [0, 1, 2]) {
    const { scan, byHost, members } = await equalCluster([], 180);
    await members[member]!.store.write([report("web-20", atMs + blockMs + 1, 60)]);
    expect(windowsOf((await scan({ equalCopies }, reduction)).hosts)).toEqual(windowsOf(await byHost()));
  }
});

it("R23: a reduced block that two members send is read again whole, so that no sample counts twice", async () => {
  const { scan, byHost, members, instead, calls } = await equalCluster([], 180);
  const { server } = members[2]!;
  instead.set("c", {
    scan: ({ digests, ...request }) =>
      server.scan({ ...request, digests: digests && { ...digests, readerId: "c" } }),
  });
  const { hosts } = await scan({ equalCopies }, reduction);
  expect(calls).toHaveLength(6);
  expect(windowsOf(hosts)).toEqual(windowsOf(await byHost()));
});

it.each([{ known: ["c"] }, { known: [] }])(
  "a scan stays reduced without a dead owner, if the absent members are known to be $known (R23)",
  async ({ known }) => {
    const { members, instead, book, scan } = await cluster(1, ringsOf("abc"), 0);
    for (const hostId of hostIds) {
      for (let i = 0; i < 180; i++) {
        const one = report(hostId, atMs + i * 300_000);
        const owners = book.topology.inForce.owners(hostId, one.timestampMs);
        // A substitute has taken the last report.
        const holders = i === 179 ? ["a", "b"] : owners;
        for (const { nodeId, store } of members) if (holders.includes(nodeId)) await store.write([one]);
      }
    }
    instead.set("c", { scan: () => assert.fail("c is dead") });
    const equalCopies = { nodeId: "a", beforeMs: () => atMs + 99 * blockMs, absentIds: () => known };
    const { hosts, missing } = await scan(
      { equalCopies },
      { keep: "ends", endMs: 0, stepMs: 0, rangeMs: 15 * blockMs },
      { startMs: atMs, endMs: atMs + 15 * blockMs },
    );
    const runs = hosts.map((host) => host.runs[0]!);
    expect([missing, runs.map((run) => samplesIn(run))]).toEqual([[], hostIds.map(() => 180)]);
    for (const { values } of runs) expect(values.length).toBeLessThan(70);
  },
);

it("charges a scan for the runs that it holds, and fails with a refusal instead of giving a partial result", async () => {
  const { members, book } = await cluster();
  const peers = (nodeId: string) => members.find((member) => member.nodeId === nodeId)!.server;
  const reader = new UnionReader({ book, peers, clock: new VirtualClock() });
  const missing: string[] = [];
  let [held, bytesMax] = [0, 1e6];
  const memory = {
    hold(bytes: number) {
      if (held + bytes > bytesMax) throw new Error("no room");
      held += bytes;
    },
    release(bytes: number) {
      held -= bytes;
    },
  };
  const scan = () =>
    collect(
      reader.scan(
        { ...selector, memory },
        (reasons) => void missing.push(...reasons),
        async () => {},
      ),
    );
  expect(await scan()).toHaveLength(hostIds.length);
  expect(held).toBe(0);
  bytesMax = 100;
  await expect(scan()).rejects.toThrow("no room");
  expect(missing).toEqual([]);
});
