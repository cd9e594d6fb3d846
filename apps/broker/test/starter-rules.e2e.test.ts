import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, rename, writeFile } from "node:fs/promises";
import { get } from "node:https";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { createClient as connect } from "@connectrpc/connect";
import { createClient } from "@mon/client";
import { AlertService, HostService } from "@mon/proto";
import { Redis } from "ioredis";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { type ExposedValue, metricValue, parseMetrics } from "../../../tools/harness/metrics-text.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { offsetClock } from "./support/offset-clock.ts";
import { reportOf } from "./support/reports.ts";
import { RuleTimeline } from "./support/rule-timeline.ts";
import { hasSmallDisks, SmallDisk } from "./support/small-disk.ts";

const isFull = process.env.MON_TEST === "full";

const timeout = 300_000;
const set = (...settings: string[]): string[] => settings.flatMap((setting) => ["--set", setting]);
const metricsOf = async ({ httpUrl }: BrokerProcess): Promise<string> =>
  await (await fetch(`${httpUrl}/metrics`)).text();

/** Rules on a broker's own metrics. The disk of the machine that runs the tests may be full. */
function timelineOf(broker: BrokerProcess): RuleTimeline {
  return new RuleTimeline(async () =>
    parseMetrics(await metricsOf(broker)).filter(({ name }) => !name.startsWith("mon_disk_")),
  );
}

async function metricIs(broker: BrokerProcess, name: string, value: number, labels = {}): Promise<void> {
  await vi.waitFor(
    async () => expect(metricValue(await metricsOf(broker), name, labels)).toBe(value),
    waiting,
  );
}

describe("the starter rules on brokers fire", { timeout }, () => {
  it.runIf(isFull)(
    "when reports stop, are wrong or wait, and when Redis fills, dies and comes back empty",
    async () => {
      await using deployment = await startDeployment("standalone", { directives: { maxmemory: "64mb" } });
      await using broker = await BrokerProcess.start({ args: set(...redisSettings(deployment)) });
      const server = deployment.servers[0]!;
      const samples = Array.from({ length: 500 }, (_, i) => ({ name: `v${i}`, value: i }));
      const push = (atMs = Date.now()) =>
        broker.monitor.push({ reports: [reportOf("web-1", atMs, samples)] });
      const timeline = timelineOf(broker);
      // The first write loads scripts, which a busy machine makes slow.
      await push();
      expect(await timeline.firedWithin(20, push)).toEqual(["MonWatchdog"]);
      expect(await timeline.firedWithin(10)).toEqual(["MonThroughputFallen"]);
      expect(await timeline.firedWithin(6, () => push(1))).toEqual(["MonSamplesRejected"]);

      const redis = new Redis({ host: "127.0.0.1", port: server.port });
      const pause = async (): Promise<unknown> => await redis.client("PAUSE", 1_500).then(() => push());
      expect(await timeline.firedWithin(6, pause)).toEqual(["MonAcksSlow"]);
      const fill = async (): Promise<void> => {
        for (let key = 0; Number(/^used_memory:(\d+)/m.exec(await redis.info("memory"))![1]) < 62e6; key++)
          await redis.set(`ballast-${key}`, Buffer.alloc(500_000));
        redis.disconnect();
        const used = async (): Promise<number> =>
          metricValue(await metricsOf(broker), "mon_redis_memory_bytes");
        await vi.waitFor(async () => expect(await used()).toBeGreaterThan(61e6), waiting);
      };
      expect(await timeline.firedWithin(6, fill)).toEqual(["MonRedisFull"]);

      const kill = async (): Promise<void> => {
        await server.kill();
        await push();
        await metricIs(broker, "mon_ready", 0);
      };
      expect(await timeline.firedWithin(2, kill)).toEqual([
        "MonNotReady",
        "MonReportsRefused",
        "MonStoreUnavailable",
      ]);
      const restart = () => server.start().then(() => metricIs(broker, "mon_store_damages", 1));
      expect(await timeline.firedWithin(1, restart)).toContain("MonStoreDamaged");
    },
  );

  it("when a backup is overdue", async () => {
    await using temp = await TempDirectory.create();
    const CLOCK_FILE = join(temp.path, "offset");
    await replaceFile(CLOCK_FILE, "0");
    await using broker = await BrokerProcess.start({
      args: set("store.backup.everyMs=1h"),
      preload: [import.meta.resolve("./support/clock-set.ts")],
      env: { CLOCK_FILE },
    });
    await broker.logged("made a scheduled backup");
    const timeline = timelineOf(broker);
    expect(await timeline.firedWithin(1)).toEqual(["MonWatchdog"]);
    const suspend = () => replaceFile(CLOCK_FILE, `${3 * 3_600_000}`);
    expect(await timeline.firedWithin(1, suspend)).toEqual(["MonBackupLate"]);
  });

  it("when not even the first backup can be made, and a certificate ends tomorrow", async () => {
    await using temp = await TempDirectory.create();
    await writeFile(join(temp.path, "file"), "");
    const authority = new TestAuthority();
    const args = set("store.backup.everyMs=1h", `store.backup.directory=${temp.path}/file/backups`);
    await using broker = await BrokerProcess.start({ args, authority });
    await broker.logged("could not make a scheduled backup");
    const timeline = new RuleTimeline(async () => {
      const [response] = await once(
        get(`${broker.httpUrl}/metrics`, { ca: authority.certificate }),
        "response",
      );
      return parseMetrics(await text(response));
    });
    expect(await timeline.firedWithin(1)).toEqual([
      "MonBackupMissing",
      "MonCertificateExpires",
      "MonWatchdog",
    ]);
  });

  it.runIf(hasSmallDisks)("when the disk is full", async () => {
    await using disk = await SmallDisk.mount(64);
    await using broker = await BrokerProcess.start({ dataDir: join(disk.path, "data") });
    const timeline = new RuleTimeline(async () => parseMetrics(await metricsOf(broker)));
    expect(await timeline.firedWithin(6)).toEqual(["MonWatchdog"]);
    const fill = () => disk.fill().then(() => metricIs(broker, "mon_disk_free_bytes", 0));
    expect(await timeline.firedWithin(6, fill)).toContain("MonDiskFull");
  });

  it.runIf(isFull)("when members differ, elect again and again, stand still and die", async () => {
    await using temp = await TempDirectory.create();
    await using cluster = await BrokerCluster.start(["a", "b"]);
    const [a, b] = [cluster.broker("a"), cluster.broker("b")];
    await using c = await BrokerProcess.start({
      dataDir: temp.path,
      args: ["--node-id", "c", "--join", `127.0.0.1:${a.peerPort}`, "--peer-port", "0"],
      preload: [import.meta.resolve("./support/forgetful-member.ts")],
    });
    await vi.waitFor(async () => {
      const { ring, pending } = await a.admin.getRing({});
      expect([ring?.members.length, pending]).toEqual([3, undefined]);
      expect((await a.admin.getRaftStatus({})).voters).toEqual(["a", "b", "c"]);
    }, waiting);
    const lead = (nodeId: string): Promise<void> =>
      vi.waitFor(async () => {
        if ((await a.admin.getRaftStatus({})).leaderId !== nodeId)
          await a.admin.transferLeadership({ nodeId });
        expect((await a.admin.getRaftStatus({})).leaderId).toBe(nodeId);
      }, waiting);
    // The leader compares the members.
    await lead("a");
    const timeline = timelineOf(a);
    expect(await timeline.firedWithin(1)).toEqual(["MonWatchdog"]);

    // Members compare their states after every 64 entries of the log.
    const addSilences = async (): Promise<void> => {
      const matchers = [{ label: "job", type: "=", value: "backup" }];
      const silence = {
        matchers,
        endsAtMs: BigInt(Date.now() + 3_600_000),
        createdBy: "test",
        comment: "test",
      };
      for (let count = 0; count < 64; count++)
        await connect(AlertService, a.transport).createSilence({ silence });
      await a.logged("members differ in the cluster's state");
    };
    expect(await timeline.firedWithin(1, addSilences)).toContain("MonMembersDiffer");

    const fired: string[] = [];
    for (const nodeId of ["b", "a", "b", "a"])
      fired.push(...(await timeline.firedWithin(1, () => lead(nodeId))));
    expect(fired).toContain("MonElections");

    const standStill = async (): Promise<void> => {
      const partitions = metricValue(await metricsOf(a), "mon_cluster_partitions_total");
      b.signal("SIGSTOP");
      await metricIs(a, "mon_copies_min", 1);
      b.signal("SIGCONT");
      await metricIs(a, "mon_cluster_partitions_total", partitions + 1);
    };
    await timeline.firedWithin(20);
    expect(await timeline.firedWithin(1, standStill)).toContain("MonClusterSplit");

    const die = () => c.kill().then(() => metricIs(a, "mon_copies_min", 1));
    expect(await timeline.firedWithin(6, die)).toContain("MonCopiesMissing");
    const stayAway = () => metricIs(a, "mon_cluster_members", 1, { state: "down" });
    expect(await timeline.firedWithin(1, stayAway)).toContain("MonBrokerDown");
    const loseMajority = () => b.kill().then(() => metricIs(a, "mon_raft_leader_known", 0));
    expect(await timeline.firedWithin(1, loseMajority)).toContain("MonNoLeader");
  });
});

describe("the starter rules on hosts fire", { timeout }, () => {
  const args = set("alerts.everyMs=1s", "agents.heartbeatIntervalMs=1s");
  const agent = { agentName: "test", agentVersion: "1.0.0" };

  async function select({ httpUrl }: BrokerProcess, query: string): Promise<ExposedValue[]> {
    const answer = await fetch(`${httpUrl}/api/v1/query?${new URLSearchParams({ query })}`);
    const { data } = (await answer.json()) as {
      data: { result: { metric: Record<string, string>; value: [number, string] }[] };
    };
    return data.result.map(({ metric, value }) => ({
      name: metric.__name__!,
      labels: metric,
      value: +value[1],
    }));
  }

  const storedTimelineOf = (broker: BrokerProcess): RuleTimeline =>
    new RuleTimeline(async () => [
      ...(await select(broker, '{__name__=~"mon_host_.+|system_.+"}')),
      ...parseMetrics(await metricsOf(broker)).filter(({ name }) => name === "mon_hosts_alarm"),
    ]);

  const holds = (broker: BrokerProcess, query: string): Promise<void> =>
    vi.waitFor(async () => expect(await select(broker, query), query).not.toEqual([]), waiting);

  it("when many hosts fall silent, and an operator confirms that they are down", async () => {
    await using broker = await BrokerProcess.start({ args });
    const clients = Array.from({ length: 12 }, () => createClient({ brokers: [broker.grpcUrl] }));
    await using _clients = { [Symbol.asyncDispose]: async () => void (await stop(clients)) };
    const stop = (some: typeof clients) => Promise.all(some.map((client) => client.stop()));
    for (const [i, client] of clients.entries()) {
      client.start();
      await client.register({ hostId: `db-${i}`, ...agent });
    }
    const timeline = storedTimelineOf(broker);
    const leave = (up: number) => () =>
      stop(clients.slice(up)).then(() => holds(broker, `sum(mon_host_up) == ${up}`));
    expect(await timeline.firedWithin(1, leave(12))).toEqual(["MonWatchdog"]);
    const leaveAtOnce = async (): Promise<void> => {
      await stop(clients.slice(4));
      await vi.waitFor(
        async () => expect(await metricsOf(broker)).toMatch(/^mon_hosts_alarm [1-9]/m),
        waiting,
      );
    };
    expect(await timeline.firedWithin(1, leaveAtOnce)).toEqual(["ManyHostsSilent"]);
    const confirm = () => connect(HostService, broker.transport).forceDown({}).then(leave(4));
    expect(await timeline.firedWithin(1, confirm)).toEqual(["HostDown", "ManyHostsDown"]);
  });

  it.runIf(isFull)("when a host's clock is wrong, and its client drops reports", async () => {
    await using broker = await BrokerProcess.start({ args });
    let offsetMs = 0;
    const clock = offsetClock(() => offsetMs);
    await using client = createClient({ brokers: [broker.grpcUrl], bufferReportsMax: 1 }, { clock });
    client.start();
    await client.register({ hostId: "db-1", ...agent });
    const timeline = storedTimelineOf(broker);
    expect(await timeline.firedWithin(12, () => holds(broker, "mon_host_up == 1"))).toEqual(["MonWatchdog"]);
    const setClock = async (): Promise<void> => {
      offsetMs = 60_000;
      await holds(broker, "mon_host_clock_offset_seconds > 30");
    };
    expect(await timeline.firedWithin(6, setClock)).toContain("HostClockOff");
    const overflow = async (): Promise<void> => {
      for (let i = 0; i < 4; i++)
        client.report({ hostId: "db-1", timestampMs: Date.now(), samples: [{ name: "load", value: i }] });
      await holds(broker, "mon_host_reports_dropped_total > 0");
    };
    expect(await timeline.firedWithin(1, overflow)).toContain("HostReportsLost");
  });

  it.runIf(isFull && hasSmallDisks)(
    "when an agent finds its disk, its memory and its processors full",
    async () => {
      await using broker = await BrokerProcess.start({ args });
      await using disk = await SmallDisk.mount(8);
      await using root = await TempDirectory.create();
      const write = (name: string, content: string) => replaceFile(join(root.path, "proc", name), content);
      const writeMemory = (MemAvailable: number): Promise<void> => {
        const unused = { MemFree: 0, Buffers: 0, Cached: 0, Shmem: 0, SReclaimable: 0, SUnreclaim: 0 };
        const entries = Object.entries({ MemTotal: 1_000, MemAvailable, ...unused });
        return write("meminfo", entries.map(([name, size]) => `${name}: ${size} kB\n`).join(""));
      };
      await write("self/mountinfo", `27 1 8:1 / ${disk.path} rw - ext4 /dev/sda1 rw\n`);
      await write("stat", "cpu 0 0 0 0 0 0 0\n");
      await writeMemory(500);
      const child = spawn(
        process.execPath,
        [
          ...["--conditions=@mon/source", "--import", import.meta.resolve("./support/other-proc.ts")],
          fileURLToPath(import.meta.resolve("@mon/agent/src/main.ts")),
          ...["--broker", broker.grpcUrl, "--interval", "500ms", "--include", "cpu,memory,filesystem"],
        ],
        { env: { PROC_ROOT: root.path }, stdio: "ignore" },
      );
      await using _child = {
        [Symbol.asyncDispose]: async () => void (child.kill() && (await once(child, "close"))),
      };
      const timeline = storedTimelineOf(broker);
      const report = () => holds(broker, "system_memory_limit_bytes");
      expect(await timeline.firedWithin(16, report)).toEqual(["MonWatchdog"]);
      const fillDisk = () =>
        disk
          .fill()
          .then(() => holds(broker, 'system_filesystem_usage_bytes{system_filesystem_state="free"} == 0'));
      expect(await timeline.firedWithin(6, fillDisk)).toContain("HostDiskFull");
      const fillMemory = () =>
        writeMemory(10).then(() => holds(broker, "system_memory_linux_available_bytes < 20000"));
      expect(await timeline.firedWithin(6, fillMemory)).toContain("HostMemoryFull");
      const compute = () =>
        write("stat", "cpu 100 0 0 1 0 0 0\n").then(() => holds(broker, "system_cpu_utilization_ratio"));
      expect(await timeline.firedWithin(16, compute)).toContain("HostCpuBusy");
    },
  );
});

/** A process that reads the file meanwhile never finds it empty. */
async function replaceFile(file: string, content: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  await writeFile(`${file}.new`, content);
  await rename(`${file}.new`, file);
}
