import { execFile } from "node:child_process";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { Code, createClient } from "@connectrpc/connect";
import { AccessRole, BoardService } from "@mon/proto";
import { describe, expect, it, vi } from "vitest";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { RedisServer } from "../../../tools/harness/redis/redis-server.ts";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { writeBody } from "../../../tools/harness/write-body.ts";
import { version } from "../src/version.ts";
import { monctl } from "./support/monctl.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const releases = join(import.meta.dirname, "fixtures/released");
const commits = (await readdir(releases, { withFileTypes: true }))
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name);

/** The fixtures are older than the default retention. */
const keepsAll = ["--set", "store.retentionMs=3650d"];
const waiting = { timeout: 60_000, interval: 100 };
const firstMs = Date.UTC(2026, 11, 19);
const lastMs = Date.UTC(2026, 11, 22);

/** What the fixtures of a release hold besides samples. */
interface Contents {
  readonly tokenId: string;
  /** When its alert was firing; undefined for a release without alerts. */
  readonly firingAtMs?: number;
  readonly boards: readonly string[];
  readonly hasChunks: boolean;
  readonly redisLayouts: readonly ("packed" | "plain")[];
  /** Whether it has a standalone broker and a cluster of three. */
  readonly hasDeployments?: boolean;
  /** The version that the members of that cluster ran. */
  readonly storedVersion?: string;
  /** Whether that cluster keeps hosts with their owners. */
  readonly shardsByHost?: boolean;
}

/** The releases, from the oldest to the newest. */
const contents: Readonly<Record<string, Contents>> = {
  ae59091: { tokenId: "391a9a61fd040ef2", boards: [], hasChunks: true, redisLayouts: ["packed"] },
  "92889b4": {
    tokenId: "ba62bbe5adde225a",
    firingAtMs: Date.UTC(2026, 11, 26, 16, 46, 8),
    boards: [],
    hasChunks: true,
    redisLayouts: ["packed"],
  },
  d5b237d: {
    tokenId: "0da9e8ebcfc32695",
    firingAtMs: Date.UTC(2027, 0, 1, 1, 28, 50),
    boards: ["kept board"],
    hasChunks: false,
    redisLayouts: ["packed", "plain"],
  },
  ee8a622: {
    tokenId: "5d5014381b246f6c",
    firingAtMs: Date.UTC(2027, 0, 1, 18, 5, 10),
    boards: ["kept board"],
    hasChunks: false,
    redisLayouts: ["packed", "plain"],
    hasDeployments: true,
    storedVersion: "0.3.0",
  },
  "1f27748": {
    tokenId: "d1d92039f010222d",
    firingAtMs: Date.UTC(2027, 0, 3, 7, 49, 5),
    boards: ["kept board"],
    hasChunks: false,
    redisLayouts: ["packed", "plain"],
    hasDeployments: true,
    storedVersion: "0.4.0",
    shardsByHost: true,
  },
  a1fba15: {
    tokenId: "66ea9e0bf7dfd07b",
    firingAtMs: Date.UTC(2027, 0, 5, 12, 8, 36),
    boards: ["kept board"],
    hasChunks: false,
    redisLayouts: ["packed", "plain"],
    hasDeployments: true,
    storedVersion: "0.5.0",
    shardsByHost: true,
  },
};

async function expectRuleAndSilence(
  { alerts }: BrokerProcess,
  headers: Record<string, string> = {},
): Promise<void> {
  const { groups } = await alerts.listRuleGroups({}, { headers });
  expect(groups.find(({ file }) => file === "kept")).toMatchObject({ rules: [{ name: "KeptRule" }] });
  expect((await alerts.listSilences({}, { headers })).silences).toMatchObject([
    { comment: "kept silence", matchers: [{ label: "alertname", value: "KeptRule" }] },
  ]);
}

/** Expects what the standalone broker and the cluster of three hold in addition to the common samples. */
async function expectDeploymentState(broker: BrokerProcess): Promise<void> {
  await expectRuleAndSilence(broker);
  const { board } = await createClient(BoardService, broker.transport).getBoard({ name: "kept board" });
  expect(board!.layout).toMatchObject({ rows: [{ panels: [{ type: "stat", title: "温度" }] }] });
  const { keys } = await broker.admin.getConfig({});
  expect(Object.fromEntries(keys.map(({ key, value }) => [key, value]))).toMatchObject({
    "limits.labelsMax": "47",
    "store.retentionRules": expect.stringContaining("scratch"),
  });
  const query = "query=histogram_count(kept_histogram)&time=2026-12-23T00:00:00Z";
  const response = await fetch(`${broker.httpUrl}/api/v1/query?${query}`);
  expect(await response.json()).toMatchObject({ data: { result: [{ value: [expect.anything(), "7"] }] } });
}

/** Expects an applied rule file with its alert, a silence, and a version of the configuration. */
async function expectReplicatedParts(
  broker: BrokerProcess,
  headers: Record<string, string>,
  firingAtMs: number,
): Promise<void> {
  // The broker may still be applying its log.
  await vi.waitFor(async () => {
    await expectRuleAndSilence(broker, headers);
    const { versions } = await broker.admin.listConfigVersions({}, { headers });
    expect(versions).toMatchObject([
      { comment: "kept version", changes: [{ key: "limits.labelsMax", after: "47" }] },
    ]);
  }, waiting);
  const time = firingAtMs / 1_000;
  const response = await fetch(
    `${broker.httpUrl}/api/v1/query?query=ALERTS{alertname="KeptRule"}&time=${time}`,
    {
      headers,
    },
  );
  expect(await response.json()).toMatchObject({ data: { result: [{ metric: { alertstate: "firing" } }] } });
}

/** The versions of the members, in the order of their ids. */
async function versionsOf({ admin }: BrokerProcess): Promise<string[]> {
  const { members } = await admin.listMembers({});
  return members
    .map(({ facts }) => facts!)
    .sort((a, b) => a.nodeId.localeCompare(b.nodeId))
    .map((facts) => facts.version);
}

/** Writes a sample, and changes the shared state. */
async function expectWritable(broker: BrokerProcess, headers: Record<string, string> = {}): Promise<void> {
  const reports = [reportOf("later", Date.now(), [{ name: "up", value: 1 }])];
  await expect
    .poll(() => broker.monitor.push({ reports }, { headers }), waiting)
    .toMatchObject({ outcome: { reportsStored: 1 } });
  const board = { name: "new board", charts: [{ title: "up", query: "up" }] };
  await vi.waitFor(
    () => createClient(BoardService, broker.transport).createBoard(board, { headers }),
    waiting,
  );
  await broker.hosts.registerHost({ hostId: "spare", labels: { rack: "7" } }, { headers });
}

/** Expects what {@link expectWritable} has changed. */
async function expectChanges(broker: BrokerProcess, headers: Record<string, string> = {}): Promise<void> {
  await vi.waitFor(async () => {
    const boards = createClient(BoardService, broker.transport);
    const { board } = await boards.getBoard({ name: "new board" }, { headers });
    expect(board).toMatchObject({ charts: [{ query: "up" }] });
    const { host } = await broker.hosts.getHost({ key: "spare" }, { headers });
    expect(host).toMatchObject({ labels: { rack: "7" } });
  }, waiting);
}

/** Every sample of a broker, one a line, sorted. */
async function samplesOf(broker: BrokerProcess, headers: Record<string, string> = {}): Promise<string[]> {
  const lines: string[] = [];
  const range = { startMs: BigInt(firstMs), endMs: BigInt(lastMs) };
  for await (const { series, summary } of broker.query.queryRange(range, { headers })) {
    if (summary !== undefined) expect(summary).toMatchObject({ partial: false, missing: [] });
    for (const { series: key, baseMs, offsetsMs, values } of series) {
      const { hostId, name, labels, kind } = key!;
      const start = `${hostId} ${name}{${labels.map((label) => `${label.name}=${label.value}`)}} ${kind}`;
      for (const [i, offsetMs] of offsetsMs.entries())
        lines.push(`${start} ${Number(baseMs) + offsetMs} ${values[i]}`);
    }
  }
  return lines.sort();
}

/** Sends about 50 numbered samples a second to the brokers in turn, and collects the numbers of the acknowledged ones. */
function writeContinuously(brokers: () => readonly BrokerProcess[]) {
  const acknowledged = new Set<number>();
  let isEnded = false;
  const writing = (async () => {
    for (let value = 0; !isEnded; value++) {
      const reports = [reportOf(`live-${value % 20}`, firstMs + value * 1_000, [{ name: "number", value }])];
      const { monitor } = brokers()[value % brokers().length]!;
      const [response] = await Promise.all([
        monitor.push({ reports }, { timeoutMs: 10_000 }).catch(() => {}),
        delay(20),
      ]);
      if (response?.outcome?.reportsStored === 1) acknowledged.add(value);
    }
  })();
  const end = async () => {
    isEnded = true;
    await writing;
    return acknowledged;
  };
  return {
    end,
    progress: async () =>
      await expect.poll(() => acknowledged.size, waiting).toBeGreaterThan(acknowledged.size + 20),
    [Symbol.asyncDispose]: async () => void (await end()),
  };
}

describe.each(commits)("what a broker of %s left behind", (commit) => {
  const {
    tokenId,
    firingAtMs,
    boards,
    hasChunks,
    redisLayouts,
    hasDeployments,
    storedVersion,
    shardsByHost = false,
  } = contents[commit]!;
  const fixture = (name: string): string => join(releases, commit, name);

  async function expectAll(samples: readonly string[]): Promise<void> {
    const wanted = gunzipSync(await readFile(fixture("samples.txt.gz")))
      .toString()
      .trimEnd()
      .split("\n");
    const [had, has] = [new Set(wanted), new Set(samples)];
    // Printing all differences would flood the output.
    const differences = [
      ...wanted.filter((line) => !has.has(line)).map((line) => `- ${line}`),
      ...samples.filter((line) => !had.has(line)).map((line) => `+ ${line}`),
    ];
    expect(differences.slice(0, 10)).toEqual([]);
    expect(samples).toHaveLength(wanted.length);
  }

  it("a data directory that was killed opens whole", async () => {
    await using directory = await TempDirectory.create();
    await promisify(execFile)("tar", ["-xzf", fixture("killed.tar.gz"), "-C", directory.path]);
    await using broker = await BrokerProcess.start({
      dataDir: join(directory.path, "killed"),
      args: keepsAll,
    });
    await expectAll(await samplesOf(broker));
  });

  it("the journal of a data directory is flushed to segments, and opens whole afterwards", async () => {
    await using directory = await TempDirectory.create();
    await promisify(execFile)("tar", ["-xzf", fixture("killed.tar.gz"), "-C", directory.path]);
    const options = {
      dataDir: join(directory.path, "killed"),
      args: [...keepsAll, "--set", "store.level.generationAgeMs=1s"],
    };
    {
      await using broker = await BrokerProcess.start(options);
      await expectAll(await samplesOf(broker));
      await vi.waitFor(async () => {
        // The age of the journal is checked when something is written.
        await broker.monitor.push({ reports: [reportOf("later", Date.now(), [{ name: "up", value: 1 }])] });
        const metrics = await (await fetch(`${broker.httpUrl}/metrics`)).text();
        expect(metrics).toMatch(/^mon_store_converting 0$/m);
        expect(metrics).toMatch(/^mon_store_segments [1-9]/m);
      }, waiting);
    }
    await using broker = await BrokerProcess.start(options);
    await expectAll(await samplesOf(broker));
  });

  it.runIf(hasChunks)(
    "the chunks of a data directory are converted to segments, and open whole after a kill",
    async () => {
      await using directory = await TempDirectory.create();
      const parts = ["--strip-components=1", "level/store"];
      await promisify(execFile)("tar", ["-xzf", fixture("cluster.tar.gz"), "-C", directory.path, ...parts]);
      const options = { dataDir: directory.path, args: keepsAll };
      {
        await using broker = await BrokerProcess.start(options);
        await expectAll(await samplesOf(broker));
        await vi.waitFor(async () => {
          const { segments } = (await broker.admin.status({})).store!;
          expect(segments).toMatchObject({ directoryFormat: 3, isConverting: false, chunkBytes: 0n });
          expect(segments!.convertedBytes).toBeGreaterThan(0n);
        }, waiting);
      }
      await using broker = await BrokerProcess.start(options);
      await expectAll(await samplesOf(broker));
    },
  );

  it.runIf(isFull)("a data directory keeps its data when the retention is too short for it", async () => {
    await using directory = await TempDirectory.create();
    await promisify(execFile)("tar", ["-xzf", fixture("killed.tar.gz"), "-C", directory.path]);
    await using broker = await BrokerProcess.start({
      dataDir: join(directory.path, "killed"),
      args: ["--set", "store.retentionMs=1h"],
    });
    await vi.waitFor(async () => {
      const { findings } = await broker.admin.status({});
      expect(findings.map(({ kind }) => kind)).toContain("retention_pending");
    }, waiting);
    // The releases that wrote chunks did not record their retention.
    if (hasChunks)
      await vi.waitFor(
        () => expect(broker.stdout).toContain("has older data than its retention allows"),
        waiting,
      );
    expect(Number((await broker.admin.status({})).store!.retentionMs)).toBeGreaterThan(86_400_000);
    await expectAll(await samplesOf(broker));
  });

  it("a cluster of one goes on, with its token", async () => {
    await using directory = await TempDirectory.create();
    await promisify(execFile)("tar", ["-xzf", fixture("cluster.tar.gz"), "-C", directory.path]);
    const token = `mon_0123456789abcdef_${"x".repeat(43)}`;
    await using broker = await BrokerProcess.start({
      dataDir: join(directory.path, "level"),
      args: [
        ...keepsAll,
        ...["--node-id", "compat-1", "--peer-port", "0", "--set", `access.adminToken=${token}`],
      ],
    });
    const headers = { authorization: `Bearer ${token}` };
    // The broker knows its tokens once it has replayed its log.
    const { tokens } = await vi.waitFor(() => broker.admin.listTokens({}, { headers }), waiting);
    expect(tokens).toMatchObject([{ id: tokenId, role: AccessRole.ADMIN }]);
    await expect(samplesOf(broker)).rejects.toMatchObject({ code: Code.Unauthenticated });
    // Responses are partial until the broker has checked for data that it does not own.
    await expectAll(await vi.waitFor(() => samplesOf(broker, headers), waiting));
    if (firingAtMs !== undefined) await expectReplicatedParts(broker, headers, firingAtMs);
    const saved = await createClient(BoardService, broker.transport).listBoards({}, { headers });
    expect(saved.boards.map(({ name }) => name)).toEqual(boards);
    await expectWritable(broker, headers);
    await expectChanges(broker, headers);
  });

  it.runIf(hasDeployments)("a standalone broker keeps its samples and its state", async () => {
    await using directory = await TempDirectory.create();
    await promisify(execFile)("tar", ["-xzf", fixture("standalone.tar.gz"), "-C", directory.path]);
    const args = [...keepsAll, "--node-id", "s"];
    await using broker = await BrokerProcess.start({ dataDir: join(directory.path, "s"), args });
    await expectAll(await samplesOf(broker));
    await vi.waitFor(() => expectDeploymentState(broker), waiting);
  });

  const changesMembers = hasDeployments && isFull;

  it.runIf(changesMembers)(
    "a standalone broker grows into three under writes, and is removed",
    { timeout: 300_000 },
    async () => {
      await using directory = await TempDirectory.create();
      await promisify(execFile)("tar", ["-xzf", fixture("standalone.tar.gz"), "-C", directory.path]);
      await using running = new AsyncDisposableStack();
      const start = async (nodeId: string, ...args: string[]) =>
        running.use(
          await BrokerProcess.start({
            dataDir: join(directory.path, nodeId),
            args: [...keepsAll, "--node-id", nodeId, ...args],
          }),
        );
      const alone = await start("s");
      await vi.waitFor(() => expectDeploymentState(alone), waiting);
      await alone.hosts.registerHost({ hostId: "spare", labels: { rack: "7" } });

      let brokers = [alone];
      await using writes = writeContinuously(() => brokers);
      await writes.progress();
      await alone.stop();
      const founder = await start("s", "--bootstrap", "--peer-port", "0");
      brokers = [founder];
      await writes.progress();
      const others = await Promise.all(
        ["n2", "n3"].map((id) => start(id, "--join", founder.peerAddress, "--peer-port", "0")),
      );
      brokers = [founder, ...others];
      await expect.poll(async () => (await founder.admin.getRing({})).ring?.members, waiting).toHaveLength(3);
      await writes.progress();
      await monctl(others[0]!, "cluster", "remove", "s");
      await founder.kill();
      await writes.progress();
      const acknowledged = await writes.end();

      for (const broker of others) {
        const samples = await vi.waitFor(() => samplesOf(broker), waiting);
        const { live = [], old = [] } = Object.groupBy(samples, (line) =>
          line.startsWith("live-") ? "live" : "old",
        );
        await expectAll(old);
        const stored = new Set(live.map((line) => Number(line.split(" ").at(-1))));
        expect([...acknowledged].filter((value) => !stored.has(value))).toEqual([]);
        await vi.waitFor(() => expectDeploymentState(broker), waiting);
        await expect
          .poll(() => broker.hosts.getHost({ key: "spare" }), waiting)
          .toMatchObject({ host: { labels: { rack: "7" } } });
      }
    },
  );

  /** Unpacks the cluster of three, and returns a function that starts one of its members. */
  async function unpackCluster(running: AsyncDisposableStack) {
    const directory = running.use(await TempDirectory.create());
    await promisify(execFile)("tar", ["-xzf", fixture("cluster-of-three.tar.gz"), "-C", directory.path]);
    // The members connect to the peer addresses that they have stored.
    return async (n: number, { sources, port = 18640 + n }: { sources?: string; port?: number } = {}) => {
      const args = [...keepsAll, "--node-id", `n${n}`, "--peer-port", `${port}`];
      const dataDir = join(directory.path, `n${n}`);
      return running.use(await BrokerProcess.start({ dataDir, args, sources }));
    };
  }

  it.runIf(changesMembers)(
    "two members of a cluster of three work without the third, which returns later at another address",
    { timeout: 240_000 },
    async () => {
      await using running = new AsyncDisposableStack();
      const start = await unpackCluster(running);
      const brokers = [await start(3), await start(2)];
      await expectWritable(brokers[0]!);
      await vi.waitFor(() => expectDeploymentState(brokers[1]!), waiting);
      await expect.poll(() => versionsOf(brokers[0]!), waiting).toEqual([storedVersion, version, version]);

      const late = await start(1, { port: 0 });
      await expect.poll(() => versionsOf(late), waiting).toEqual([version, version, version]);
      await expectAll(await vi.waitFor(() => samplesOf(late), waiting));
      await expectChanges(late);
    },
  );

  it.runIf(hasDeployments)(
    "a cluster of three keeps its samples and its state, accepts writes, and switches its sharding",
    { timeout: 240_000 },
    async () => {
      await using running = new AsyncDisposableStack();
      const start = await unpackCluster(running);
      const brokers = await Promise.all([1, 2, 3].map((n) => start(n)));
      await expect.poll(() => versionsOf(brokers[0]!), waiting).toEqual([version, version, version]);
      await expectWritable(brokers[1]!);
      await expectChanges(brokers[2]!);
      const reports = [reportOf("later", Date.now(), [{ name: "up", value: 1 }])];
      for (const broker of brokers) {
        await expect.poll(() => broker.isReady(), waiting).toBe(true);
        await expectAll(await vi.waitFor(() => samplesOf(broker), waiting));
        await vi.waitFor(() => expectDeploymentState(broker), waiting);
        await expect
          .poll(() => broker.monitor.push({ reports }), waiting)
          .toMatchObject({ outcome: { reportsStored: 1 } });
      }
      const { admin } = brokers[0]!;
      const isShardedByHost = async () => (await admin.getRing({})).ring!.parameters!.shardByHost;
      expect(await isShardedByHost()).toBe(shardsByHost);
      await vi.waitFor(() => admin.setRing({ shardByHost: !shardsByHost }), waiting);
      await expect.poll(isShardedByHost, waiting).toBe(!shardsByHost);
      for (const broker of brokers) await expectAll(await vi.waitFor(() => samplesOf(broker), waiting));
    },
  );

  it.runIf(commit === lastRelease)(
    "a cluster of three in which one member is not upgraded yet stores two copies of repeated scrapes",
    async ({ skip }) => {
      skip(!hasCommit(commit), "the clone lacks this commit: run git fetch --unshallow");
      await using old = await TempDirectory.create();
      await extractRelease(commit, old.path);
      await using running = new AsyncDisposableStack();
      const start = await unpackCluster(running);
      const brokers = await Promise.all([start(1), start(2), start(3, { sources: old.path })]);
      for (const broker of brokers) await expect.poll(() => broker.isReady(), waiting).toBe(true);
      const startMs = Date.now() - 60_000;
      // Each broker gets enough scrapes to send the last ones as slots, where the receiver confirms them.
      for (let scrape = 1; scrape <= 15; scrape++) {
        const series = Array.from({ length: 60 }, (_, i) => ({
          labels: { __name__: "mixed", cpu: `${i % 3}`, instance: `node-${Math.floor(i / 3)}` },
          samples: [[startMs + 1_000 * scrape, scrape * i] as const],
        }));
        await vi.waitFor(async () => {
          const response = await fetch(`${brokers[scrape % 3]!.httpUrl}/api/v1/write`, {
            method: "POST",
            headers: { "content-type": "application/x-protobuf", "content-encoding": "snappy" },
            body: writeBody(series) as Buffer<ArrayBuffer>,
          });
          expect(response.status).toBe(204);
        }, waiting);
      }
      await brokers[0]!.stop();
      const query = new URLSearchParams({ query: "sum(sum_over_time(mixed[1h]))" });
      const sum = `${((15 * 16) / 2) * ((59 * 60) / 2)}`;
      for (const broker of brokers.slice(1)) {
        await expect
          .poll(async () => (await fetch(`${broker.httpUrl}/api/v1/query?${query}`)).json(), waiting)
          .toMatchObject({ data: { result: [{ value: [expect.anything(), sum] }] } });
        await expectAll(await vi.waitFor(() => samplesOf(broker), waiting));
      }
    },
  );

  it.each(redisLayouts)("a Redis server's snapshot in the %s layout has all", async (layout) => {
    const snapshot = fixture(layout === "plain" ? "plain.rdb.gz" : "redis.rdb.gz");
    await using directory = await TempDirectory.create();
    const folder = join(directory.path, "redis");
    await mkdir(folder);
    await writeFile(join(folder, "dump.rdb"), gunzipSync(await readFile(snapshot)));
    const [port] = await freePorts(1);
    const redis = new RedisServer({ kind: "server", folder, port: port!, directives: { save: '""' } });
    await redis.start();
    try {
      const settings = [
        "store.kind=redis",
        `store.redis.layout=${layout}`,
        `store.redis.url=redis://127.0.0.1:${port}`,
        "store.redis.hostRetentionMs=3650d",
        "store.redis.acceptsLoss=true",
      ];
      const args = [...keepsAll, ...settings.flatMap((setting) => ["--set", setting])];
      await using broker = await BrokerProcess.start({ args });
      // Queries are partial until the packed layout has been migrated.
      await expectAll(await vi.waitFor(() => samplesOf(broker), waiting));
    } finally {
      await redis.stop();
    }
  });

  it("a backup restores whole", async () => {
    const chunk = await readFile(fixture("backup.mon"));
    await using broker = await BrokerProcess.start({ args: keepsAll });
    await broker.admin.restore(
      (async function* () {
        yield { chunk };
      })(),
    );
    await expectAll(await samplesOf(broker));
  });
});
