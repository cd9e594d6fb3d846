import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdir, rename, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { createClient } from "@mon/client";
import { noInstance } from "@mon/store/internal";
import { Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { hasAlertmanager, startAlertmanager } from "../../../tools/harness/alertmanager.ts";
import { appCommand } from "../../../tools/harness/app-command.ts";
import {
  BrokerProcess,
  type BrokerProcessOptions,
  certificateArgs,
} from "../../../tools/harness/broker-process.ts";
import { TestAuthority } from "../../../tools/harness/certificate.ts";
import { freePort } from "../../../tools/harness/free-port.ts";
import { Program } from "../../../tools/harness/program.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { hasSmallDisks, SmallDisk } from "../../../tools/harness/small-disk.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { AlertInbox } from "./support/alert-inbox.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { offsetClock } from "./support/offset-clock.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";

// The scenarios mostly wait, but each broker evaluates all rules every second. More of them would stall each other on two cores.
vi.setConfig({ maxConcurrency: 4 });

describe.concurrent("the starter rules about a broker", () => {
  it("MonBackupMissing, MonBackupLate and MonBackupFailed fire while backups cannot be written, and end with the next backup", async () => {
    await using temp = await TempDirectory.create();
    await using inbox = await AlertInbox.start();
    const [volume, CLOCK_FILE] = [join(temp.path, "volume"), join(temp.path, "offset")];
    await replaceFile(CLOCK_FILE, "0");
    // A file takes the place of the directory.
    await writeFile(volume, "");
    const settings = ["store.backup.everyMs=1h", `store.backup.directory=${volume}/backups`];
    await using broker = await startBroker(inbox, settings, {
      preload: [import.meta.resolve("./support/clock-set.ts")],
      env: { CLOCK_FILE },
    });
    let everyMinutes = 60;
    /** A change of the schedule starts an overdue backup, so the test need not wait for the broker's timer. */
    const retry = () => monctl(broker, "config", "set", `store.backup.everyMs=${++everyMinutes}m`);
    await inbox.fires("MonBackupMissing");
    await rm(volume);
    await retry();
    await inbox.ends("MonBackupMissing");

    await rename(volume, `${volume}.unmounted`);
    await writeFile(volume, "");
    await replaceFile(CLOCK_FILE, `${3 * 3_600_000}`);
    await retry();
    await Promise.all([inbox.fires("MonBackupLate"), inbox.fires("MonBackupFailed")]);
    await rm(volume);
    await retry();
    await Promise.all([inbox.ends("MonBackupLate"), inbox.ends("MonBackupFailed")]);
  });

  it("MonCertificateExpires fires for a certificate that expires tomorrow, and ends when it is renewed", async () => {
    await using inbox = await AlertInbox.start();
    await using broker = await startBroker(inbox, [], { authority: new TestAuthority() });
    await inbox.fires("MonCertificateExpires");
    await certificateArgs(broker.directory, new TestAuthority("renewed", 30 * 86_400_000).issue());
    await inbox.ends("MonCertificateExpires");
  });

  it.runIf(isFull && hasSmallDisks)(
    "MonDiskFull fires on a full disk, and ends when space is freed",
    async () => {
      await using disk = await SmallDisk.mount(64);
      await using inbox = await AlertInbox.start();
      await using _broker = await startBroker(inbox, [], { dataDir: join(disk.path, "data") });
      await cycle(inbox, "MonDiskFull", { cause: () => disk.fill(), repair: () => disk.free() });
    },
  );

  it.runIf(isFull)(
    "MonRedisFull, MonAcksSlow and MonThroughputFallen fire when Redis fills or stalls or a sender stops, and end afterwards",
    async () => {
      await using deployment = await startDeployment("standalone", { directives: { maxmemory: "64mb" } });
      await using inbox = await AlertInbox.start();
      await using broker = await startBroker(inbox, redisSettings(deployment));
      using redis = connectRedis(deployment.servers[0]!.port);
      const samples = Array.from({ length: 50 }, (_, i) => ({ name: `v${i}`, value: i }));
      const push = () => broker.monitor.push({ reports: [reportOf("web-1", Date.now(), samples)] });
      await using sender = repeatedly(push);

      await cycle(inbox, "MonRedisFull", {
        async cause() {
          while (Number(/^used_memory:(\d+)/m.exec(await redis.info("memory"))![1]) < 62e6)
            await redis.rpush("ballast", Buffer.alloc(500_000));
        },
        repair: () => redis.del("ballast"),
      });
      await cycle(inbox, "MonThroughputFallen", {
        cause: () => sender.set(() => {}),
        repair: () => sender.set(push),
      });
      await cycle(inbox, "MonAcksSlow", {
        cause: () => sender.set(() => redis.client("PAUSE", 1_500).then(push)),
        repair: () => sender.set(push),
      });
    },
  );

  it.runIf(isFull)(
    "MonNotReady, MonStoreUnavailable and MonStoreDamaged fire when Redis dies and loses its data, and end with a restore",
    async () => {
      await using deployment = await startDeployment("standalone");
      await using inbox = await AlertInbox.start();
      await using broker = await startBroker(inbox, redisSettings(deployment));
      const server = deployment.servers[0]!;
      const backup = join(broker.directory, "mon.backup");
      await monctl(broker, "push", "--host", "web-1", "load=0.5");
      await monctl(broker, "backup", "create", backup);

      await server.kill();
      await Promise.all([inbox.fires("MonNotReady"), inbox.fires("MonStoreUnavailable")]);
      await cycle(inbox, "MonStoreDamaged", {
        cause: () => server.startEmpty(),
        async repair() {
          await vi.waitUntil(() => broker.isReady(), waiting);
          await monctl(broker, "backup", "restore", backup);
          // The backup lacks what the broker wrote after it.
          await monctl(broker, "store", "accept-loss", "--yes");
        },
      });
      await Promise.all([inbox.ends("MonNotReady"), inbox.ends("MonStoreUnavailable")]);
    },
  );
});

describe.runIf(isFull).concurrent("the starter rules about a cluster", () => {
  it.runIf(hasAlertmanager)(
    "MonWatchdog fires at an Alertmanager while the rules are evaluated, and ends when they are not",
    async () => {
      await using alertmanager = await startAlertmanager();
      await using broker = await BrokerProcess.start({
        args: ["--set", "alerts.everyMs=1s", "--set", `alerts.alertmanagers=["${alertmanager.url}"]`],
      });
      const active = async (): Promise<string> =>
        await (await fetch(`${alertmanager.url}/api/v2/alerts`)).text();
      await vi.waitFor(async () => expect(await active()).toContain("MonWatchdog"), waiting);
      await monctl(broker, "config", "set", "alerts.starterRules=false");
      await vi.waitFor(async () => expect(await active()).not.toContain("MonWatchdog"), waiting);
      await monctl(broker, "config", "set", "alerts.starterRules=true");
      await vi.waitFor(async () => expect(await active()).toContain("MonWatchdog"), waiting);
    },
  );

  it("MonMembersDiffer, MonCopiesMissing, MonElections and MonNoLeader fire when members fail, and end when they recover", async () => {
    await using inbox = await AlertInbox.start();
    const preload = [...inbox.preload];
    await using cluster = await BrokerCluster.start(["a", "b"], inbox.args, { preload });
    // Only the first process of c has the fault.
    preload.push(import.meta.resolve("./support/forgetful-member.ts"));
    await cluster.add("c");
    preload.pop();
    const { admin, alerts } = cluster.broker("a");
    await cluster.settled(["a", "b", "c"]);
    await vi.waitFor(async () => expect((await admin.getRaftStatus({})).voters).toHaveLength(3), waiting);
    const leader = async (): Promise<string> => (await admin.getRaftStatus({})).leaderId;
    const elect = (nodeId: string): Promise<void> =>
      vi.waitFor(async () => {
        if ((await leader()) !== nodeId) await admin.transferLeadership({ nodeId });
        expect(await leader()).toBe(nodeId);
      }, waiting);

    // The leader compares the members' states after every 64 entries of the log.
    await elect("a");
    // `increase` needs a sample from before the failure.
    await vi.waitFor(
      async () =>
        expect(await monctl(cluster.broker("a"), "query", 'mon_ready{instance="a"}')).toContain("mon_ready"),
      waiting,
    );
    const matchers = [{ label: "job", type: "=", value: "backup" }];
    const silence = {
      matchers,
      endsAtMs: BigInt(Date.now() + 3_600_000),
      createdBy: "test",
      comment: "test",
    };
    for (let count = 0; count < 64; count++) await alerts.createSilence({ silence });
    await inbox.fires("MonMembersDiffer");

    // The restart also repairs the state of c, which applies the log again.
    await cycle(inbox, "MonCopiesMissing", {
      cause: () => cluster.broker("c").kill(),
      repair: () => cluster.restart("c"),
    });

    await using elections = repeatedly(() => {});
    await cycle(inbox, "MonElections", {
      cause: () => elections.set(async () => await elect((await leader()) === "a" ? "b" : "a")),
      repair: () => elections.set(() => {}),
    });
    await cycle(inbox, "MonNoLeader", {
      cause: () => Promise.all(["b", "c"].map((nodeId) => cluster.broker(nodeId).kill())),
      repair: () => Promise.all(["b", "c"].map((nodeId) => cluster.restart(nodeId))),
    });
    await inbox.ends("MonMembersDiffer");
  });
});

describe.runIf(isFull).concurrent("the starter rules about hosts", () => {
  let inbox: AlertInbox;
  let broker: BrokerProcess;

  beforeAll(async () => {
    inbox = await AlertInbox.start();
    broker = await startBroker(inbox, ["agents.heartbeatIntervalMs=1s"]);
  });
  afterAll(async () => {
    await broker[Symbol.asyncDispose]();
    await inbox[Symbol.asyncDispose]();
  });

  /** Starts an agent that reads `/proc` from {@link writeProc}, because a test must not exhaust the machine that it runs on. */
  async function startAgent(hostId: string, ...options: readonly string[]): Promise<Program> {
    const { args, env } = appCommand("agent", { preload: [import.meta.resolve("./support/other-proc.ts")] });
    const own = ["--broker", broker.grpcUrl, "--host-id", hostId, "--interval", "1s", ...options];
    const settings = { cwd: broker.directory, env, until: /"msg":"started"/ };
    return (await Program.start(process.execPath, [...args, ...own], settings)).program;
  }

  function writeProc(name: string, content: string): Promise<void> {
    return replaceFile(join(broker.directory, "proc", name), content);
  }

  it.runIf(hasSmallDisks)(
    "HostDiskFull fires for a full disk, also behind a read-only mount, and ends when space is freed",
    async () => {
      await using disk = await SmallDisk.mount(8);
      await writeProc("self/mountinfo", `27 1 8:1 / ${disk.path} ro - ext4 /dev/sda1 rw\n`);
      await using _agent = await startAgent("files-1", "--include", "filesystem");
      const summary = await cycle(inbox, "HostDiskFull", {
        cause: () => disk.fill(),
        repair: () => disk.free(),
      });
      expect(summary).toBe(`${disk.path} of files-1 is 100% full`);
    },
  );

  it("HostMemoryFull fires when an agent or Telegraf finds little memory, and ends when there is more", async () => {
    const setAvailable = (MemAvailable: number): Promise<void> => {
      const unused = { MemFree: 0, Buffers: 0, Cached: 0, Shmem: 0, SReclaimable: 0, SUnreclaim: 0 };
      const entries = Object.entries({ MemTotal: 1_000, MemAvailable, ...unused });
      return writeProc("meminfo", entries.map(([name, size]) => `${name}: ${size} kB\n`).join(""));
    };
    await setAvailable(500);
    await using _agent = await startAgent("cache-1", "--include", "memory");
    const ofAgent = { cause: () => setAvailable(10), repair: () => setAvailable(500) };
    expect(await cycle(inbox, "HostMemoryFull", ofAgent)).toBe("cache-1 has 1% of its memory left");

    const series = { name: "mem_available_percent", labels: { instance: noInstance, host: "cache-2" } };
    const push = (value: number) =>
      broker.monitor.push({ reports: [reportOf("cache-2", Date.now(), [{ ...series, value }])] });
    const ofTelegraf = { cause: () => push(2), repair: () => push(50) };
    expect(await cycle(inbox, "HostMemoryFull", ofTelegraf)).toBe("cache-2 has 2% of its memory left");
  });

  it("HostCpuBusy fires while the CPUs are never idle, and ends when they are", async () => {
    const ticks = { user: 0, idle: 0 };
    const spend = (mode: keyof typeof ticks) => (): Promise<void> => {
      ticks[mode] += 25;
      return writeProc("stat", `cpu ${ticks.user} 0 0 ${ticks.idle} 0 0 0\n`);
    };
    await using cpu = repeatedly(spend("idle"));
    await using _agent = await startAgent("batch-1", "--include", "cpu");
    const steps = { cause: () => cpu.set(spend("user")), repair: () => cpu.set(spend("idle")) };
    expect(await cycle(inbox, "HostCpuBusy", steps)).toBe("the CPUs of batch-1 are 100% busy");
  });

  it("TargetDown fires when an exporter stops, and ends when it is started again", async () => {
    await using exporter = createServer((_, response) =>
      response.setHeader("content-type", "text/plain").end("jobs 1\n"),
    );
    const port = await freePort();
    const listen = () => once(exporter.listen(port, "127.0.0.1"), "listening");
    await listen();
    await using _agent = await startAgent(
      "web-1",
      "--include",
      "uptime",
      "--scrape",
      `http://127.0.0.1:${port}/metrics`,
    );
    await cycle(inbox, "TargetDown", { cause: () => exporter.close(), repair: listen });
  });

  it("HostClockOff and HostReportsLost fire for a wrong clock and a full buffer, and end when the sender recovers", async () => {
    const host = { offsetMs: 0 };
    const clock = offsetClock(() => host.offsetMs);
    await using client = createClient({ brokers: [broker.grpcUrl], bufferReportsMax: 1 }, { clock });
    client.start();
    await client.register({ hostId: "db-1", agentName: "test", agentVersion: "1.0.0" });
    const setClock = (offsetMs: number) => () => Object.assign(host, { offsetMs });
    const summary = await cycle(inbox, "HostClockOff", { cause: setClock(60_000), repair: setClock(0) });
    expect(summary).toMatch(/^the clock of db-1 is .* ahead of/);

    const burst = (count: number) => (): void => {
      for (let i = 0; i < count; i++)
        client.report({ hostId: "db-1", timestampMs: Date.now() + i, samples: [{ name: "load", value: i }] });
    };
    await using sender = repeatedly(() => {});
    await cycle(inbox, "HostReportsLost", {
      cause: () => sender.set(burst(4)),
      repair: () => sender.set(() => {}),
    });
  });
});

type Step = () => unknown;

/** Checks that an alert is not firing, fires after the cause, and ends after the repair. @returns its summary */
async function cycle(
  inbox: AlertInbox,
  name: string,
  { cause, repair }: { cause: Step; repair: Step },
): Promise<string> {
  await vi.waitFor(() => expect(inbox.firing).not.toContain(name), waiting);
  await cause();
  const { annotations } = await inbox.fires(name);
  await repair();
  await inbox.ends(name);
  return annotations.summary!;
}

/** Runs a replaceable step up to four times a second. Disposal stops it, and throws the error of a step that failed. */
function repeatedly(first: Step): AsyncDisposable & { set(step: Step): void } {
  let current: Step | undefined = first;
  const running = (async () => {
    for (; current !== undefined; await delay(250)) await current();
  })();
  running.catch(() => {});
  return {
    set(step) {
      current = step;
    },
    async [Symbol.asyncDispose]() {
      current = undefined;
      await running;
    },
  };
}

function startBroker(
  inbox: AlertInbox,
  settings: readonly string[],
  options: BrokerProcessOptions = {},
): Promise<BrokerProcess> {
  const args = [...inbox.args, ...settings.flatMap((setting) => ["--set", setting])];
  return BrokerProcess.start({ ...options, args, preload: [...inbox.preload, ...(options.preload ?? [])] });
}

async function monctl({ address }: BrokerProcess, ...words: readonly string[]): Promise<string> {
  const { args, env } = appCommand("monctl");
  return (await promisify(execFile)(process.execPath, [...args, "--broker", address, ...words], { env }))
    .stdout;
}

function connectRedis(port: number): Redis & Disposable {
  const redis = new Redis({ host: "127.0.0.1", port });
  return Object.assign(redis, { [Symbol.dispose]: () => redis.disconnect() });
}

/** A process that reads the file meanwhile never finds it empty. */
async function replaceFile(file: string, content: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true });
  await writeFile(`${file}.new`, content);
  await rename(`${file}.new`, file);
}
