import { ConfigSection } from "@mon/config-file/internal";
import { readPrometheusConfig, staticTargets, targetOf } from "@mon/prometheus-config";
import fc from "fast-check";
import { expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { configDigestOf, sharedIdOf } from "../src/scrape/group/identity.ts";
import { GroupSimulation, intervalMs, SimulatedAgent } from "./group-simulation.ts";

const hosts = ["db-1", "db-2", "db-3", "web-1", "web-2", "web-3", "web-4", "web-5"];
const names = ["a", "b", "c"];

async function setUp() {
  const simulation = new GroupSimulation();
  const agents = names.map((name, i) => new SimulatedAgent(simulation, name, i, hosts));
  await simulation.clock.advance(12_000);
  const shares = async (): Promise<string[]> =>
    (await simulation.nextInterval()).map(({ host, agent }) => `${host} ${agent}`).sort();
  const abandoned = () => simulation.brokers.map(({ groups }) => groups.get("main")!.abandoned.size);
  const ownerOf = (host: string): SimulatedAgent =>
    agents[names.indexOf(simulation.writes.findLast((write) => write.host === host)!.agent)]!;
  return { simulation, clock: simulation.clock, agents, shares, abandoned, ownerOf };
}

function gapsOf(timestampsMs: readonly number[]): number[] {
  return timestampsMs.slice(1).map((timestampMs, i) => timestampMs - timestampsMs[i]!);
}

const planned = ["start", "stop", "move", "restart broker"] as const;
const unplanned = [...planned, "kill", "disconnect", "isolate broker", "heal", "downgrade"] as const;

it.each([
  { what: "joins and planned stops leave no gap", kinds: planned, gapMsMax: intervalMs },
  {
    what: "deaths and partitions leave a gap of at most 30 s and an interval",
    kinds: unplanned,
    gapMsMax: 30_000 + intervalMs,
  },
])(
  "$what, and cause neither extra samples nor stale markers",
  { timeout: 600_000 },
  async ({ kinds, gapMsMax }) => {
    const event = fc.record({
      kind: fc.constantFrom(...kinds),
      agent: fc.nat(2),
      broker: fc.nat(2),
      afterMs: fc.nat(6_000),
    });
    const property = fc.asyncProperty(fc.array(event, { minLength: 10, maxLength: 25 }), async (events) => {
      const { simulation, clock, agents, abandoned } = await setUp();
      for (const { kind, agent: index, broker, afterMs } of events) {
        await clock.advance(afterMs);
        const agent = agents[index]!;
        const hasSuccessor = agents.some(
          (other) => other !== agent && other.state === "running" && other.broker !== "none",
        );
        if (kind === "start" && agent.state === "exited")
          agents[index] = new SimulatedAgent(simulation, names[index]!, broker, hosts);
        else if (kind === "stop" && hasSuccessor) agent.stop();
        else if (kind === "kill" && hasSuccessor) agent.kill();
        else if (kind === "disconnect" && hasSuccessor) agent.broker = "none";
        else if (kind === "downgrade") agent.broker = "older release";
        else if (kind === "move") agent.broker = broker;
        else if (kind === "restart broker") simulation.restartBroker(broker);
        else if (kind === "isolate broker") simulation.isolated.add(broker);
        else if (kind === "heal") simulation.isolated.clear();
        // The bound starts again if the successor fails before its first scrape.
        if (kinds === unplanned && (kind === "kill" || kind === "stop")) await clock.advance(20_000);
      }
      simulation.isolated.clear();
      for (const [i, agent] of agents.entries()) agent.broker = i;
      await clock.advance(25_000);

      expect((await simulation.nextInterval()).map(({ host }) => host).sort()).toEqual(hosts);
      expect(simulation.writes.filter(({ isStale }) => isStale)).toEqual([]);
      const gaps = hosts.flatMap((host) => gapsOf(simulation.timestampsOf(host)));
      expect(gaps.filter((gapMs) => gapMs > gapMsMax || gapMs % intervalMs !== 0)).toEqual([]);
      expect(abandoned()).toEqual([0, 0, 0]);
    });
    await fc.assert(property, { numRuns: seededCount(20, 500) });
  },
);

it("keeps the shares without brokers, and scrapes all targets with an older one", async () => {
  const { clock, agents, shares } = await setUp();
  const before = await shares();
  for (const agent of agents) agent.broker = "none";
  agents[0]!.discover([...hosts, "web-6"]);
  await clock.advance(60_000);
  expect(await shares()).toEqual([...before, "web-6 a"]);
  agents[1]!.broker = "older release";
  await clock.advance(2_000);
  expect(await shares()).toEqual(expect.arrayContaining(hosts.map((host) => `${host} b`)));
});

it("gives a target only to an agent that has discovered it and may write its host", async () => {
  const { simulation, clock, agents, shares } = await setUp();
  agents[0]!.hostPattern = "web-*";
  agents[1]!.discover(["db-1"]);
  agents[2]!.discover(["db-2"]);
  await clock.advance(12_000);
  expect(await shares()).toEqual(["db-1 b", "db-2 c", ...hosts.slice(3).map((host) => `${host} a`)]);
  expect(simulation.brokers[1]!.groups.get("main")!.forbidden.size).toBe(1);
});

it("continues a target that only its owner has lost, with a sample for each stale marker", async () => {
  const { simulation, clock, ownerOf } = await setUp();
  ownerOf("db-1").discover(hosts.slice(1));
  await clock.advance(20_000);
  const timestampsMs = simulation.timestampsOf("db-1");
  expect(new Set(gapsOf(timestampsMs))).toEqual(new Set([intervalMs]));
  expect(timestampsMs).toContain(simulation.writes.find(({ isStale }) => isStale)!.timestampMs);
});

it("ends a target that is removed just after its owner has died", async () => {
  const { simulation, clock, agents, abandoned, ownerOf } = await setUp();
  ownerOf("db-1").kill();
  for (const agent of agents) agent.discover(hosts.slice(1));
  await clock.advance(60_000);
  expect(simulation.writes.findLast(({ host }) => host === "db-1")).toMatchObject({ isStale: true });
  expect(abandoned()).toEqual([0, 0, 0]);
});

it("explains a host's silence during a failover and without agents, until the targets are forgotten", async () => {
  const { simulation, clock, agents, abandoned, ownerOf } = await setUp();
  const isUnscraped = (overdueMs: number) =>
    simulation.brokers[0]!.isUnscraped("db-1", overdueMs, intervalMs);
  expect(isUnscraped(3_000)).toBe(false);
  ownerOf("db-1").kill();
  for (let overdueMs = 0; overdueMs < 20_000; overdueMs += 1_000) {
    await clock.advance(1_000);
    expect(isUnscraped(overdueMs)).toBe(true);
  }
  await clock.advance(10_000);
  expect(isUnscraped(30_000)).toBe(false);

  for (const agent of agents) agent.kill();
  await clock.advance(20_000);
  simulation.restartBroker(0);
  await clock.advance(2_000);
  expect([abandoned(), isUnscraped(1e6)]).toEqual([[8, 8, 8], true]);
  simulation.brokers[1]!.forget(() => true);
  await clock.advance(2_000);
  expect([abandoned(), isUnscraped(1e6)]).toEqual([[0, 0, 0], false]);
});

it.each([
  { what: "one agent", blind: [0] },
  { what: "two agents", blind: [0, 1] },
])("moves the targets that $what cannot reach, keeps them away, and returns them", async ({ blind }) => {
  const { simulation, clock, agents, shares } = await setUp();
  const before = await shares();
  const movedFrom = (broker: number) =>
    simulation.brokers[broker]!.members.filter(
      (member) => simulation.brokers[broker]!.movedFrom(member).length > 0,
    )
      .map(({ hostId }) => hostId)
      .sort();
  for (const index of blind) agents[index]!.unreachable = hosts;
  await clock.advance(25_000);
  const moved = await shares();
  const { length } = simulation.writes;
  for (const broker of [0, 1, 2]) {
    simulation.restartBroker(broker);
    await clock.advance(20_000);
    expect(movedFrom(broker)).toEqual(blind.map((index) => names[index]));
  }
  expect(await shares()).toEqual(moved);
  expect(moved).toHaveLength(hosts.length);
  // A broker that has just started gives its first agent all targets, but stores prefer the other agent's `up` 1.
  const scrapes = Map.groupBy(
    simulation.writes.slice(length),
    (write) => `${write.host} ${write.timestampMs}`,
  );
  expect([...scrapes.values()].filter((writes) => !writes.some(({ isUp }) => isUp))).toEqual([]);

  for (const agent of agents) agent.unreachable = [];
  await clock.advance(80_000);
  expect([await shares(), movedFrom(0)]).toEqual([before, []]);
});

it("explains a host's silence from the failed scrape until another agent has scraped it", async () => {
  const { simulation, clock, ownerOf } = await setUp();
  ownerOf("db-1").unreachable = hosts;
  const last = () => simulation.writes.findLast(({ host }) => host === "db-1")!;
  while (last().isUp) await clock.advance(100);
  await clock.advance(2_200);
  for (let overdueMs = 0; !last().isUp; overdueMs += 100) {
    expect(simulation.brokers.map((table) => table.isUnscraped("db-1", overdueMs, intervalMs))).not.toContain(
      false,
    );
    await clock.advance(100);
  }
});

it.each([
  { what: "its usual agent", hasMoved: false },
  { what: "the agent to which it has moved", hasMoved: true },
])("leaves a target that is down with $what, and tries it with back-off", async ({ hasMoved }) => {
  const { simulation, clock, agents, ownerOf } = await setUp();
  const usual = ownerOf("db-1");
  if (hasMoved) usual.unreachable = ["db-1"];
  await clock.advance(30_000);
  const { length } = simulation.writes;
  for (const agent of agents) agent.unreachable = ["db-1"];
  await clock.advance(10_000);
  expect(simulation.brokers[0]!.isUnscraped("db-1", hasMoved ? 5_000 : 3_000, intervalMs)).toBe(false);
  await clock.advance(300_000);
  expect(simulation.trials.length).toBeGreaterThan(10);
  expect(simulation.trials.length).toBeLessThan(30);
  for (const agent of agents) if (agent !== usual || !hasMoved) agent.unreachable = [];
  await clock.advance(90_000);
  const writes = simulation.writes.slice(length).filter(({ host }) => host === "db-1");
  expect(new Set(writes.map(({ agent }) => agent)).size).toBe(1);
});

it("returns targets at once to an agent that has recovered, if the others are cut off now", async () => {
  const { simulation, clock, agents } = await setUp();
  agents[0]!.unreachable = hosts;
  await clock.advance(140_000);
  for (const [i, agent] of agents.entries()) agent.unreachable = i === 0 ? [] : hosts;
  await clock.advance(20_000);
  const writes = (await simulation.nextInterval()).filter(({ isUp }) => isUp);
  expect(writes.map(({ host }) => host).sort()).toEqual(hosts);
});

it("does not move a target that another agent reaches just after it has restarted", async () => {
  const { simulation, clock, agents } = await setUp();
  const last = () => simulation.writes.findLast(({ host }) => host === "db-1")!;
  const { agent: owner } = last();
  const { length } = simulation.writes;
  const table = simulation.brokers[0]!;
  for (let restart = 0; restart < 10; restart++) {
    for (const agent of agents) agent.unreachable = ["db-1"];
    await clock.advance(2_000 + 300 * restart);
    for (const agent of agents) agent.unreachable = [];
    await clock.advance(10_000);
    expect(table.members.flatMap((member) => table.movedFrom(member))).toEqual([]);
  }
  expect(
    simulation.writes.slice(length).filter(({ host, agent }) => host === "db-1" && agent !== owner),
  ).toEqual([]);
});

it("moves targets past an agent of 0.4.0, and returns them when no agent follows the move", async () => {
  const { simulation, clock, agents, shares } = await setUp();
  const before = await shares();
  simulation.older.add(1);
  await clock.advance(10_000);
  agents[0]!.unreachable = hosts;
  await clock.advance(20_000);
  for (let round = 0; round < 20; round++)
    expect(await shares()).toEqual(before.map((share) => share.replace(/ a$/, " c")));
  agents[2]!.broker = 1;
  await clock.advance(15_000);
  expect(await shares()).toEqual(before);
});

it("hands its targets over if it stops while its broker restarts", async () => {
  const { simulation, clock, ownerOf } = await setUp();
  const owner = ownerOf("db-1");
  owner.broker = "none";
  owner.stop();
  await clock.advance(7_000);
  owner.broker = 0;
  await clock.advance(30_000);
  expect([owner.state, new Set(gapsOf(simulation.timestampsOf("db-1")))]).toEqual([
    "exited",
    new Set([intervalMs]),
  ]);
});

function jobsOf(fields: string, ownHostId = "a", renamesLocalhost = false) {
  return readPrometheusConfig(ConfigSection.parse(`scrape_configs: [{ job_name: j, ${fields} }]`), {
    ownHostId,
  }).jobs.map((job) => ({ ...job, renamesLocalhost }));
}

it("does not share a target whose final instance is a loopback address", () => {
  const idOf = (instance: string) =>
    sharedIdOf(
      staticTargets(
        jobsOf(`static_configs: [{ targets: ["127.0.0.1:1"], labels: { instance: "${instance}" } }]`)[0]!,
      )[0]!,
      "a",
    );
  expect(["localhost:9100", "127.0.0.2:80", "[::1]:80", "http://localhost/health"].filter(idOf)).toEqual([]);
  expect(["web-1:9100", "localhost.example", "a:9100"].filter(idOf)).toHaveLength(3);
  expect(
    sharedIdOf(targetOf(new URL("http://127.0.0.1:9100"), { ownHostId: "a", intervalMs }), "a"),
  ).toBeUndefined();
});

it.each([
  ["localhost:9100", "a:9100"],
  ["[::1]:9100", "a:9100"],
  ["0.0.0.0:9100", "a:9100"],
  [":9100", "a:9100"],
  ["localhost", "a"],
  ["http://127.0.0.1:8080/health", "http://a:8080/health"],
  ["localhost.example:80", undefined],
])("--rename-localhost gives the instance %s the name %s, and does not share it", (instance, renamed) => {
  const fields = `static_configs: [{ targets: ["127.0.0.1:1"], labels: { instance: "${instance}" } }]`;
  const target = staticTargets(jobsOf(fields, "a", true)[0]!)[0]!;
  const isOwn = renamed !== undefined;
  expect([target.labels.instance, target.hostId === "a", !sharedIdOf(target, "a")]).toEqual([
    renamed ?? instance,
    isOwn,
    isOwn,
  ]);
});

it("compares the settings of jobs, but not hosts and credentials", () => {
  const digests = [
    "",
    "scrape_interval: 5m",
    ...["a", "b"].map((regex) => `metric_relabel_configs: [{ action: labeldrop, regex: ${regex} }]`),
  ].map((fields) => configDigestOf(jobsOf(fields)));
  expect(new Set(digests).size).toBe(4);
  expect(configDigestOf(jobsOf("bearer_token: x", "b"))).toBe(digests[0]);
});
