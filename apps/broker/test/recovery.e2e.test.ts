import { rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Code, createClient } from "@connectrpc/connect";
import { decodeStateBackup, ringOf } from "@mon/cluster";
import { AccessRole, AlertService, BoardService, HostService } from "@mon/proto";
import { verifyBackup } from "@mon/store/backup";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { BrokerProcess, runBroker } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { acceptLosses } from "./support/losses.ts";
import { queryRange, reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";

/** Allows for starting several Node processes on a busy machine. */
const timeout = 300_000;
const startMs = Date.now() - 3 * 3_600_000;
const reports = Array.from({ length: 60 }, (_, i) => ({
  hostId: `web-${i % 6}`,
  timestampMs: startMs + i * 180_000,
  value: i,
}));

let cluster: BrokerCluster;
/** The data that `a` owned when the others were lost. It may also hold copies that it stored on their behalf. */
let owned: string[];
/** All data that `a` held. */
let kept: readonly string[];

async function push(nodeId: string, pushed: typeof reports): Promise<void> {
  // On a busy machine a broker may stall, and then refuses reports for a moment. An agent would send them again too.
  await vi.waitFor(async () => {
    const { outcome } = await cluster.broker(nodeId).monitor.push({
      reports: pushed.map(({ hostId, timestampMs, value }) =>
        reportOf(hostId, timestampMs, [{ name: "load", value }]),
      ),
    });
    expect(outcome?.refusals).toEqual([]);
  }, waiting);
}

async function readBy(nodeId: string) {
  const { query } = cluster.broker(nodeId);
  const { series, summary } = await queryRange(query, { name: "load", startMs: BigInt(startMs) });
  const values = series.flatMap(({ points }) => points.map(([, value]) => `${value}`));
  return { values: values.sort(), missing: summary.missing };
}

function hostsOf(nodeId: string) {
  return createClient(HostService, cluster.broker(nodeId).transport);
}

/** Runs the command on the data directory of `a`. */
function recover(...args: string[]) {
  const { dataDir, peerPort } = cluster.broker("a");
  const own = ["--data-dir", dataDir, "--node-id", "a", "--peer-port", `${peerPort}`];
  return runBroker([...own, "--recover-cluster", ...args]);
}

beforeAll(async () => {
  cluster = await BrokerCluster.start(["a", "b", "c"]);
  await cluster.settled(["a", "b", "c"]);
  await push("b", reports);
  await hostsOf("b").registerHost({ hostId: "db-1", labels: { rack: "7" } });
  const { ring } = await cluster.broker("a").admin.getRing({});
  const { members, parameters } = ring!;
  const owners = ringOf({
    epoch: 1,
    members: members.map(({ nodeId: id, weight, zone }) => ({ id, weight, zone })),
    parameters: { ...parameters!, shardBucketMs: Number(parameters!.shardBucketMs) },
  });
  owned = reports
    .filter(({ hostId, timestampMs }) => owners.ownersOf(hostId, timestampMs, 2).includes("a"))
    .map(({ value }) => `${value}`)
    .sort();
}, timeout);
afterAll(async () => await cluster[Symbol.asyncDispose]());

describe.runIf(isFull)("a cluster that has lost the majority of its voters", { timeout }, () => {
  it("is not recovered while the broker runs, nor while a majority answers (P4)", async () => {
    expect(await recover("--yes")).toMatchObject({ code: 73, stderr: expect.stringContaining("lock") });
    await cluster.broker("a").stop();
    expect(await recover("--yes")).toMatchObject({
      code: 78,
      stderr: expect.stringContaining("a majority is left, a, b, c: start a"),
    });
  });

  it("is backed up with a note that its state may be outdated (P5)", async () => {
    for (const nodeId of ["b", "c"]) {
      const { dataDir } = cluster.broker(nodeId);
      await cluster.broker(nodeId).kill();
      await rename(dataDir, `${dataDir}-lost`);
      cluster.brokers.delete(nodeId);
    }
    await cluster.restart("a");
    async function* chunks() {
      for await (const { chunk } of cluster.broker("a").admin.backup({})) yield chunk;
    }
    const { header, fragments } = await verifyBackup(chunks());
    expect(header.documents?.omissions).toContain("the cluster's state may be outdated or partial");
    expect(fragments).toBeGreaterThan(0);
    await cluster.broker("a").stop();
  });

  it("goes on with the one that is left, which says first what that means (P4)", async () => {
    const preview = await recover();
    expect(preview).toMatchObject({ code: 0, stderr: "" });
    expect(preview.stdout).toMatch(/^up to: +entry \d+ of term \d+, of 20.*\nstays: +a, alone/m);
    expect(preview.stdout).toMatch(/^goes: +b at .*\ngoes: +c at /m);
    expect(preview.stdout).toContain("Nothing has changed");
    // A second dry run prints the same, because the first changed nothing.
    expect(await recover()).toEqual(preview);
    expect(await recover("--yes")).toMatchObject({ code: 0, stdout: expect.stringContaining("Done.") });
    await cluster.restart("a");
    await cluster.settled(["a"]);
    const lost = [expect.stringContaining("without the data of b and c")];
    expect((await readBy("a")).missing).toEqual(lost);
    expect(await acceptLosses(cluster.broker("a"))).toEqual(lost);
    const { values, missing } = await readBy("a");
    expect(missing).toEqual([]);
    expect(values).toEqual(expect.arrayContaining(owned));
    kept = values;
    await vi.waitFor(async () => {
      const { host } = await hostsOf("a").getHost({ key: "db-1" });
      expect(host?.labels).toEqual({ rack: "7" });
    }, waiting);
    await push("a", [{ hostId: "web-1", timestampMs: startMs + 1, value: 1_000 }]);
  });

  it("grows again, by a broker of an id that was lost too", async () => {
    await cluster.add("b");
    await cluster.add("d");
    await cluster.settled(["a", "b", "d"]);
    const all = [...kept, "1000"].sort();
    for (const nodeId of ["a", "b", "d"])
      await vi.waitFor(
        async () => expect(await readBy(nodeId)).toEqual({ values: all, missing: [] }),
        waiting,
      );
    await vi.waitFor(async () => {
      expect((await cluster.broker("d").admin.getRaftStatus({})).voters).toEqual(["a", "b", "d"]);
    }, waiting);
  });

  it("refuses a lost broker that is found; it may join again and brings its data (P4)", async () => {
    const dataDir = join(cluster.broker("a").dataDir, "..", "c");
    await rename(`${dataDir}-lost`, dataDir);
    const seed = ["--join", `127.0.0.1:${cluster.broker("a").peerPort}`];
    const ports = ["--grpc-port", "0", "--http-port", "0", "--peer-port", "0"];
    // The broker's stored knowledge of its peers is enough for the refusal, with or without a seed.
    for (const told of [[], seed]) {
      const refused = await runBroker(["--data-dir", dataDir, "--node-id", "c", ...told, ...ports]);
      expect(refused).toMatchObject({ code: 78, stderr: expect.stringContaining("c was left behind") });
    }
    for (const name of ["identity.json", "raft"]) await rm(join(dataDir, name), { recursive: true });
    await cluster.add("c");
    const all = [...reports.map(({ value }) => `${value}`), "1000"].sort();
    await vi.waitFor(async () => expect(await readBy("a")).toEqual({ values: all, missing: [] }), waiting);
  });
});

it.runIf(isFull)(
  "a lost cluster starts again from a backup of its state, on the Redis that it shared",
  { timeout },
  async () => {
    await using temp = await TempDirectory.create();
    await using redis = await startDeployment("standalone");
    const file = join(temp.path, "cluster.backup");
    const store = redisSettings(redis).flatMap((setting) => ["--set", setting]);
    const args = ["--node-id", "a", "--peer-port", "0", ...store];
    let headers: Record<string, string>;
    {
      await using lost = await BrokerProcess.start({ args: [...args, "--bootstrap"] });
      await lost.monitor.push({ reports: [reportOf("web-1", startMs, [{ name: "load", value: 7 }])] });
      const alerts = createClient(AlertService, lost.transport);
      const text = "groups: [{name: g, rules: [{alert: Mine, expr: vector(1)}]}]";
      // Rules are refused until the cluster has agreed on the version of its commands.
      await vi.waitFor(() => alerts.applyRules({ name: "mine", text }), waiting);
      const matchers = [{ label: "alertname", type: "=", value: "Mine" }];
      await alerts.createSilence({ silence: { matchers, endsAtMs: BigInt(Date.now() + 86_400_000) } });
      await createClient(BoardService, lost.transport).createBoard({ name: "Mine" });
      await vi.waitFor(
        () => createClient(HostService, lost.transport).registerHost({ hostId: "db-1" }),
        waiting,
      );
      const { token } = await lost.admin.createToken({ role: AccessRole.ADMIN });
      headers = { authorization: `Bearer ${token}` };
      // Brokers replicate changes of hosts in batches, about once a second.
      await vi.waitFor(async () => {
        const { backup } = await lost.admin.backupCluster({}, { headers });
        expect(
          Buffer.from(decodeStateBackup(backup, Number.POSITIVE_INFINITY).snapshot!).toString(),
        ).toContain("db-1");
        await writeFile(file, backup);
      }, waiting);
    }
    const dataDir = join(temp.path, "data");
    const recovery = ["--data-dir", dataDir, ...args, "--recover-cluster", file];
    expect(await runBroker(recovery)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/tokens \(1\)\n.*rule files \(1\), silences \(1\), boards \(1\)/),
    });
    expect((await runBroker([...recovery, "--yes"])).code).toBe(0);
    // Recovery does not overwrite existing state.
    expect((await runBroker([...recovery, "--yes"])).code).toBe(73);
    await using begun = await BrokerProcess.start({ dataDir, args });
    await vi.waitFor(async () => {
      const { members } = await begun.admin.listMembers({}, { headers });
      expect(members.map(({ facts }) => [facts?.nodeId, facts?.agentAddress])).toEqual([
        ["a", `127.0.0.1:${begun.grpcPort}`],
      ]);
    }, waiting);
    await expect(begun.admin.listMembers({})).rejects.toMatchObject({ code: Code.Unauthenticated });
    const { hosts } = await begun.query.listHosts({}, { headers });
    expect(hosts.map(({ hostId }) => hostId)).toEqual(["web-1"]);
    const { boards } = await createClient(BoardService, begun.transport).listBoards({}, { headers });
    expect(boards).toMatchObject([{ name: "Mine" }]);
    const alerts = createClient(AlertService, begun.transport);
    expect((await alerts.listSilences({}, { headers })).silences).toMatchObject([
      { matchers: [{ value: "Mine" }] },
    ]);
    await vi.waitFor(async () => {
      expect((await alerts.listRuleGroups({}, { headers })).groups.map(({ file }) => file)).toContain("mine");
      await createClient(HostService, begun.transport).getHost({ key: "db-1" }, { headers });
    }, waiting);
  },
);
