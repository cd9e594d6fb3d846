import { expect, it } from "vitest";
import { headroomOf } from "../../src/capacity/headroom.ts";
import { layoutOf, machineLossesOf } from "../../src/capacity/machine-loss.ts";

function layout(copies: number | undefined, machines: Record<string, string>, down = "") {
  const members = Object.entries(machines).map(([nodeId, host]) => ({
    facts: { nodeId, peerAddress: `${host}:7401` },
    isUp: nodeId !== down,
  }));
  const ring = { members: members.map(({ facts }) => facts), parameters: { replicationFactor: copies ?? 1 } };
  return layoutOf({ members, ring, voters: Object.keys(machines), isStoreShared: copies === undefined });
}

const three = { a: "mon-1.example.org", b: "mon-2.example.org", c: "mon-3.example.org" };
const load = { memory: 0.25, disk: 0.5, storeShare: 0.25 };
const figures = [
  { nodeId: "a", cpu: 0.5, ...load },
  { nodeId: "b", cpu: 0.25, ...load },
  { nodeId: "c", cpu: 0.125, ...load },
];

it("gives the others the work of the busiest broker, and its data unless they have it", () => {
  const shares = (copies: number) =>
    headroomOf(figures, layout(copies, three))?.resources.map(({ resource, share, days }) => [
      resource,
      share,
      days,
    ]);
  expect(shares(2)).toEqual([
    ["disk", 0.625, undefined],
    ["cpu", 0.5, undefined],
    ["memory", 0.375, undefined],
  ]);
  expect(shares(3)).toEqual([
    ["cpu", 0.5, undefined],
    ["disk", 0.5, undefined],
    ["memory", 0.25, undefined],
  ]);
});

it("puts first the resource that growth exhausts first", () => {
  const growing = figures.map((each) => ({
    ...each,
    cpuGrowth: -0.1,
    memoryGrowth: 0.125,
    diskGrowth: 0.03125,
  }));
  expect(headroomOf(growing, layout(3, three))).toMatchObject({
    withoutId: "a",
    resources: [
      { resource: "memory", days: 6 },
      { resource: "disk", days: 16 },
      { resource: "cpu", days: Number.POSITIVE_INFINITY },
    ],
  });
});

it("does not guess while a running broker has no figures", () => {
  const some = [...figures.slice(0, 2), { nodeId: "c" }];
  expect(headroomOf(some, layout(2, three))).toBeUndefined();
  expect(headroomOf(some, layout(2, three, "c"))?.resources[0]).toMatchObject({
    resource: "cpu",
    share: 0.75,
  });
});

it("counts the brokers of one machine together, and those that are down", () => {
  const costs = (...args: Parameters<typeof layout>) =>
    machineLossesOf(layout(...args), { nowMs: 0 }).map(({ machine, copiesLeft, keepsMajority }) => [
      machine,
      copiesLeft,
      keepsMajority,
    ]);
  expect(costs(2, { a: "one", b: "one", c: "two" })).toEqual([
    ["one", 0, false],
    ["two", 1, true],
  ]);
  expect(costs(undefined, { a: "one", b: "one", c: "one" }, "c")).toEqual([
    ["a", undefined, false],
    ["b", undefined, false],
  ]);
});

it("names the targets that would stop, and the only key", () => {
  const scraper = (
    hostId: string,
    scrapeGroup: string,
    activeTargets: number,
    reportedAtMs = 1_000_000n,
  ) => ({ hostId, scrapeGroup, reportedAtMs, jobs: [{ activeTargets }] });
  const scrapers = [
    scraper("mon-1", "main", 5),
    scraper("mon-2.example.org", "main", 7),
    scraper("c", "edge", 2),
    scraper("far", "edge", 1, 0n),
  ];
  expect(
    machineLossesOf(layout(2, three), {
      nowMs: 1_000_000,
      scrapers,
      signers: { nodeIds: ["a"] },
    }),
  ).toMatchObject([
    { targets: { moved: 5, unscraped: 0 }, hasOnlyKey: true },
    { targets: { moved: 7, unscraped: 0 }, hasOnlyKey: false },
    { targets: { moved: 0, unscraped: 2 }, hasOnlyKey: false },
  ]);
  expect(machineLossesOf(layout(2, three), { nowMs: 0 })[0]).toMatchObject({
    targets: undefined,
    hasOnlyKey: undefined,
  });
});

it("counts the Redis servers of each machine", () => {
  const lossesWith = (...servers: { name: string; replicas: number; replicaNames: string[] }[]) =>
    machineLossesOf(layout(undefined, three), { nowMs: 0, store: { nodeId: "b", servers } }).map(
      ({ machine, copiesLeft, redisServers }) => [machine, copiesLeft, redisServers.length],
    );
  expect(
    lossesWith(
      { name: "mon-1:6379", replicas: 1, replicaNames: ["mon-1.example.org:6380"] },
      { name: "127.0.0.1:6379", replicas: 1, replicaNames: ["db.example.org:6379"] },
    ),
  ).toEqual([
    [three.a, 0, 2],
    [three.b, 1, 1],
    [three.c, 2, 0],
    ["db.example.org", 1, 1],
  ]);
  expect(lossesWith({ name: "mon-1:6379", replicas: 1, replicaNames: [] })[0]).toEqual([
    three.a,
    undefined,
    0,
  ]);
});
