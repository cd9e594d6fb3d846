import { cp, mkdir, rename, symlink } from "node:fs/promises";
import { join } from "node:path";
import { Code, createClient } from "@connectrpc/connect";
import { BrokerState, Durability, HostService } from "@mon/proto";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { hasSmallDisks, SmallDisk } from "../../../tools/harness/small-disk.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";

/** Allows for starting several Node processes on a busy machine. */
const timeout = 300_000;
const clockAhead = import.meta.resolve("./support/clock-ahead.ts");
const heldStore = import.meta.resolve("./support/held-store.ts");

/** Pushes one report. Returns the number of acknowledged copies, or the reason why it must be retried. */
async function push(
  broker: BrokerProcess,
  hostId: string,
  value = 1,
  samples = 1,
  durability: Durability = Durability.UNSPECIFIED,
): Promise<number | string> {
  const several = Array.from({ length: samples }, (_, i) => ({ name: `v${i}`, value: value + Math.sin(i) }));
  const reports = [reportOf(hostId, Date.now(), several)];
  const { outcome } = await broker.monitor.push({ reports, durability });
  expect(outcome!.rejections).toEqual([]);
  return outcome!.refusals[0]?.message ?? outcome!.copies;
}

/** Returns the hosts for which a broker has a value, and what it lists as missing. */
async function answer(broker: BrokerProcess): Promise<{ hosts: string[]; missing: string[] }> {
  const { series, summary } = await queryRange(broker.query, {
    name: "v0",
    startMs: BigInt(Date.now() - 7_200_000),
  });
  return { hosts: [...new Set(series.map(({ hostId }) => hostId))].sort(), missing: summary.missing };
}

async function readiness(
  broker: BrokerProcess,
): Promise<[status: number, state: BrokerState, problems: string[]]> {
  const [{ status }, { state, problems }] = [
    await fetch(`${broker.httpUrl}/readyz`),
    await broker.admin.status({}),
  ];
  return [status, state, problems];
}

it("without a Raft quorum: reports taken, queries answered, metadata refused, ready and degraded (D1)", {
  timeout,
}, async () => {
  await using deployment = await startDeployment("standalone");
  const settings = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
  await using cluster = await BrokerCluster.start(["a", "b", "c"], settings);
  await cluster.settled(["a", "b", "c"]);
  const a = cluster.broker("a");
  await vi.waitFor(async () => {
    expect((await a.admin.getRaftStatus({})).voters).toEqual(["a", "b", "c"]);
  }, waiting);
  await Promise.all(["b", "c"].map((nodeId) => cluster.broker(nodeId).kill()));
  const problems = expect.arrayContaining([expect.stringMatching(/^no leader of the cluster is known/)]);
  await vi.waitFor(async () => {
    expect(await readiness(a)).toEqual([200, BrokerState.DEGRADED, problems]);
  }, waiting);
  const hosts = Array.from({ length: 12 }, (_, i) => `web-${10 + i}`);
  for (const hostId of hosts) expect(await push(a, hostId)).toBe(1);
  expect(await answer(a)).toEqual({ hosts, missing: [] });
  await expect(a.admin.leave({ nodeId: "b" })).rejects.toMatchObject({ code: Code.Unavailable });
  await expect(a.admin.listMembers({})).rejects.toMatchObject({ code: Code.Unavailable });
});

it("with a clock an hour from the others': reports refused, queries answered and flagged, metadata works, not ready (D5)", {
  timeout,
}, async () => {
  await using temp = await TempDirectory.create();
  await using cluster = await BrokerCluster.start(["a", "b"]);
  const seed = `127.0.0.1:${cluster.broker("a").peerPort}`;
  await using ahead = await BrokerProcess.start({
    dataDir: join(temp.path, "c"),
    args: ["--node-id", "c", "--join", seed, "--peer-port", "0"],
    preload: [clockAhead],
  });
  await vi.waitFor(async () => {
    const [status, state, [problem]] = await readiness(ahead);
    expect([status, state]).toEqual([503, BrokerState.DEGRADED]);
    expect(problem).toMatch(/^this clock is 3600 s from the median of the other brokers'/);
  }, waiting);
  expect(await push(ahead, "web-1")).toMatch(/this clock is 3600 s/);
  await vi.waitFor(
    async () => expect(await push(cluster.broker("a"), "web-1")).toBeTypeOf("number"),
    waiting,
  );
  // The broker first has to learn the state of the cluster.
  await vi.waitFor(async () => {
    expect(await answer(ahead)).toEqual({
      hosts: ["web-1"],
      missing: [expect.stringMatching(/^this clock is 3600 s from the median/)],
    });
  }, waiting);
  expect((await ahead.admin.listMembers({})).members).toHaveLength(3);
  expect((await readiness(cluster.broker("a")))[0]).toBe(200);
});

it.each([
  ["alone", []],
  ["the only one of its cluster", ["--bootstrap", "--peer-port", "0"]],
])(
  "%s, with a clock an hour from its store's: reports refused, queries flagged, nothing cleaned, not ready (D5)",
  {
    timeout,
  },
  async (_, args) => {
    await using deployment = await startDeployment("standalone");
    const settings = redisSettings(deployment).flatMap((setting) => ["--set", setting]);
    await using ahead = await BrokerProcess.start({ args: [...settings, ...args], preload: [clockAhead] });
    const problem = "this clock is 3600 s from the store's";
    expect(await readiness(ahead)).toEqual([503, BrokerState.DEGRADED, [`${problem}: reports are refused`]]);
    expect(await push(ahead, "web-1")).toBe(problem);
    expect(await push(ahead, "web-1", 1, 1, Durability.QUEUED)).toBe(problem);
    expect(await answer(ahead)).toEqual({ hosts: [], missing: [problem] });
    await expect(async () => {
      for await (const _progress of ahead.admin.cleanStore({}));
    }).rejects.toMatchObject({ code: Code.Unavailable });
  },
);

it.runIf(isFull)(
  "while it drains: reports forwarded, queries answered, metadata works, not ready (D6)",
  {
    timeout,
  },
  async () => {
    await using temp = await TempDirectory.create();
    await using cluster = await BrokerCluster.start(["a", "b"]);
    const seed = `127.0.0.1:${cluster.broker("a").peerPort}`;
    await using leaving = await BrokerProcess.start({
      dataDir: join(temp.path, "c"),
      args: [
        ...["--node-id", "c", "--join", seed, "--peer-port", "0"],
        ...["--set", "shutdown.drainTimeoutMs=10m"],
      ],
      preload: [heldStore],
    });
    await vi.waitFor(async () => {
      const { ring, pending } = await cluster.broker("a").admin.getRing({});
      expect([ring?.members.length, pending]).toEqual([3, undefined]);
      expect((await readiness(leaving))[0]).toBe(200);
    }, waiting);
    const before = Array.from({ length: 12 }, (_, i) => `web-${10 + i}`);
    const meanwhile = before.map((hostId) => `${hostId}-later`);
    // The broker owns some of these reports. It drains until they are on its own disk or on those of others.
    const underWay = Promise.all(before.map((hostId) => push(leaving, hostId)));
    while ((await leaving.admin.status({})).intake!.bytesInFlight === 0n);
    leaving.signal("SIGTERM");
    await leaving.logged("stopping");
    // On a busy machine the broker may briefly lose contact with the others. It then refuses, and the client retries.
    const forwarded = Promise.all(
      meanwhile.map((hostId) => vi.waitFor(async () => expect(await push(leaving, hostId)).toBe(2), waiting)),
    );
    // A call that crosses the broker's GOAWAY is refused.
    await vi.waitFor(async () => {
      expect((await readiness(leaving)).slice(0, 2)).toEqual([503, BrokerState.DRAINING]);
      expect((await leaving.admin.listMembers({})).members).toHaveLength(3);
    }, waiting);
    await vi.waitFor(async () => expect((await answer(leaving)).missing).toEqual([]), waiting);
    await forwarded;
    leaving.signal("SIGUSR2");
    await underWay;
    expect((await leaving.exited).code).toBe(0);
    expect((await answer(cluster.broker("a"))).hosts).toEqual(expect.arrayContaining(meanwhile));
  },
);

// Mounting needs root; without it a test could only fill the machine's own disk.
describe.runIf(hasSmallDisks)("with a full disk", { timeout }, () => {
  it("of its store: reports refused, queries answered, not ready; by itself as before when there is room (P7, D3)", async () => {
    await using disk = await SmallDisk.mount(64);
    await using broker = await BrokerProcess.start({ dataDir: join(disk.path, "data") });
    expect(await push(broker, "web-1")).toBe(1);
    await disk.fill();
    let fate: number | string = 1;
    for (let value = 2; value < 2_000 && fate === 1; value++)
      fate = await push(broker, "web-1", value, 1_000);
    expect(fate).toMatch(/no space left/i);
    const [status, state] = await readiness(broker);
    expect([status, state]).toEqual([503, BrokerState.DEGRADED]);
    expect((await answer(broker)).hosts).toEqual(["web-1"]);
    // The store retries at least every five seconds (see full-disk.e2e.test.ts of @mon/level-store; the broker has no setting for this).
    // It recovers at the first attempt with free space: within ten seconds, five of them for opening.
    const failedTries = (): number => broker.stdout.split("the directory cannot be written yet").length - 1;
    await disk.free();
    const before = failedTries();
    await broker.logged("writes are taken again");
    // One attempt may already have been in progress.
    expect(failedTries() - before).toBeLessThanOrEqual(1);
    expect(await readiness(broker)).toEqual([200, BrokerState.SERVING, []]);
    expect(await push(broker, "web-2")).toBe(1);
  });

  it("of its store, in a cluster: others take its reports, queries answered, metadata works, not ready (D3)", async () => {
    await using disk = await SmallDisk.mount(64);
    await using temp = await TempDirectory.create();
    await using cluster = await BrokerCluster.start(["a", "b"]);
    const dataDir = join(temp.path, "c");
    await mkdir(dataDir);
    await mkdir(join(disk.path, "store"));
    await symlink(join(disk.path, "store"), join(dataDir, "store"));
    const seed = `127.0.0.1:${cluster.broker("a").peerPort}`;
    const args = ["--node-id", "c", "--join", seed, "--peer-port", "0"];
    await using c = await BrokerProcess.start({ dataDir, args });
    await vi.waitFor(async () => {
      const { ring, pending } = await c.admin.getRing({});
      expect([ring?.members.length, pending]).toEqual([3, undefined]);
      expect((await readiness(c))[0]).toBe(200);
    }, waiting);
    await disk.fill();
    const hosts = Array.from({ length: 12 }, (_, i) => `web-${10 + i}`);
    // Space that existing files have already allocated is used up first. Meanwhile, a stall may make the broker unready too.
    const isFull = async (): Promise<boolean> => {
      const [status, , problems] = await readiness(c);
      return status === 503 && /no space left/i.test(problems.join());
    };
    for (let value = 0; !(await isFull()) && value < 2_000; value++)
      await push(c, hosts[value % hosts.length]!, value, 1_000);
    expect((await readiness(c)).slice(0, 2)).toEqual([503, BrokerState.DEGRADED]);
    await vi.waitFor(async () => {
      for (const broker of [c, cluster.broker("a")])
        for (const hostId of hosts) expect(await push(broker, hostId)).toBe(2);
    }, waiting);
    for (const broker of [c, cluster.broker("a")])
      expect(await answer(broker)).toEqual({ hosts, missing: [] });
    expect((await c.admin.listMembers({})).members).toHaveLength(3);
    await disk.free();
    await vi.waitFor(async () => expect((await readiness(c))[0]).toBe(200), waiting);
  });

  it("of Raft: reports taken, queries answered, this member out of the vote, ready and degraded (P7, D4)", async () => {
    await using disk = await SmallDisk.mount(64);
    await using temp = await TempDirectory.create();
    await using cluster = await BrokerCluster.start(["a", "b"]);
    const dataDir = join(temp.path, "c");
    const seed = `127.0.0.1:${cluster.broker("a").peerPort}`;
    const start = (): Promise<BrokerProcess> =>
      BrokerProcess.start({ dataDir, args: ["--node-id", "c", "--join", seed, "--peer-port", "0"] });
    await using before = await start();
    await vi.waitFor(async () => {
      const { ring, pending } = await before.admin.getRing({});
      expect([ring?.members.length, pending]).toEqual([3, undefined]);
      expect((await before.admin.getRaftStatus({})).voters).toEqual(["a", "b", "c"]);
    }, waiting);
    await before.stop();
    const log = join(disk.path, "raft");
    await cp(join(dataDir, "raft"), log, { recursive: true });
    await rename(join(dataDir, "raft"), join(temp.path, "raft-before"));
    await symlink(log, join(dataDir, "raft"));
    await using c = await start();
    await vi.waitFor(
      async () => expect((await readiness(c)).slice(0, 2)).toEqual([200, BrokerState.SERVING]),
      waiting,
    );

    const agent = { agentName: "test", agentVersion: "1.0.0" };
    const watched = async (): Promise<string[]> => {
      const { hosts } = await createClient(HostService, c.transport).findHosts({ text: "watched" });
      return hosts.map(({ key }) => key);
    };
    await cluster.broker("a").monitor.register({ hostId: "watched-1", ...agent });
    await vi.waitFor(async () => expect(await watched()).toHaveLength(1), waiting);
    await disk.fill();
    // Each leader change writes a log entry and a vote.
    await vi.waitFor(async () => {
      const { leaderId } = await cluster.broker("a").admin.listMembers({});
      await cluster.broker("a").admin.transferLeadership({ nodeId: leaderId === "a" ? "b" : "a" });
      expect(await readiness(c)).toEqual([
        200,
        BrokerState.DEGRADED,
        ["the cluster's log cannot be used; trying again"],
      ]);
    }, waiting);
    // After a stall, a broker refuses reports until a peer has confirmed that it is still a member.
    await expect.poll(() => push(c, "web-1"), waiting).toBe(2);
    await expect.poll(() => answer(c), waiting).toEqual({ hosts: ["web-1"], missing: [] });
    expect((await cluster.broker("a").admin.listMembers({})).members).toHaveLength(3);
    await cluster.broker("a").monitor.register({ hostId: "watched-2", ...agent });
    expect(await watched()).toContain("watched-1");
    await disk.free();
    await vi.waitFor(async () => {
      expect(await readiness(c)).toEqual([200, BrokerState.SERVING, []]);
      expect(await watched()).toEqual(["watched-1", "watched-2"]);
    }, waiting);
  });
});
