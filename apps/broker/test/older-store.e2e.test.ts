import { cp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { decodeStateBackup, encodeStateBackup } from "@mon/cluster";
import { expect, it, vi } from "vitest";
import { BrokerProcess, runBroker } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { redisSettings } from "../../../tools/harness/redis/settings.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { acceptLosses } from "./support/losses.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
const replaced = expect.stringContaining("the store directory was deleted or replaced");
const complete = {
  status: "success",
  data: { resultType: "vector", result: [{ metric: {}, value: [expect.anything(), "30"] }] },
};

async function push({ monitor }: BrokerProcess): Promise<void> {
  const reports = Array.from({ length: 30 }, (_, i) =>
    reportOf(`web-${i}`, Date.now(), [{ name: "load", value: i }]),
  );
  await expect
    .poll(() => monitor.push({ reports }), waiting)
    .toMatchObject({ outcome: { reportsStored: 30 } });
}

async function count({ httpUrl }: BrokerProcess): Promise<unknown> {
  return (await fetch(`${httpUrl}/api/v1/query?query=count(last_over_time(load[1h]))`)).json();
}

/** Copies a directory. @returns a function that puts the copy in its place */
async function snapshot(directory: string): Promise<() => Promise<void>> {
  await cp(directory, `${directory}.older`, { recursive: true });
  return async () => {
    await rm(directory, { recursive: true });
    await rename(`${directory}.older`, directory);
  };
}

it.runIf(isFull)(
  "a member that returns with a snapshot of its running machine says so until it is repaired (P5)",
  async () => {
    await using cluster = await BrokerCluster.start(ids);
    await cluster.settled(ids);
    await cluster.cleared("a");
    const [a, b] = [cluster.broker("a"), cluster.broker("b")];
    const damage = async () => (await cluster.broker("b").admin.status({})).store!.damage;
    const json = async (...path: string[]) => JSON.parse(await readFile(join(...path), "utf8"));

    b.signal("SIGSTOP");
    const restore = await snapshot(b.dataDir);
    const [stamp] = await json(b.dataDir, "store", "STAMP");
    b.signal("SIGCONT");
    await cluster.settled(ids);
    await push(b);
    await vi.waitFor(async () => {
      const { members } = await json(a.dataDir, "store-stamps.json");
      expect(Object.fromEntries(members).b.count).toBeGreaterThan(stamp.count);
    }, waiting);

    for (const nodeId of ids) await cluster.broker(nodeId).kill();
    await restore();
    await Promise.all([cluster.restart("a"), cluster.restart("b")]);
    await cluster.broker("b").logged("serving copies");
    expect(await damage()).toEqual([replaced]);
    await expect
      .poll(() => count(cluster.broker("a")), waiting)
      .toMatchObject({ warnings: expect.arrayContaining([replaced]) });

    await cluster.restart("c");
    await expect.poll(damage, waiting).toEqual([]);
    await cluster.broker("c").kill();
    await expect.poll(() => count(cluster.broker("a")), waiting).toEqual(complete);
  },
);

it.runIf(isFull)(
  "a member with an older data directory catches up with a leader that has seen its newer log",
  async () => {
    await using cluster = await BrokerCluster.start(ids);
    await cluster.settled(ids);
    await cluster.cleared("a");
    const a = cluster.broker("a");
    await cluster.broker("b").kill();
    const restore = await snapshot(cluster.broker("b").dataDir);
    await cluster.restart("b");
    await cluster.settled(ids);
    expect(cluster.broker("b").stdout).not.toContain("recorded a loss");
    await push(a);
    await cluster.broker("b").alerts.applyRules({
      name: "later",
      text: "groups: [{name: g, rules: [{alert: A, expr: absent(load)}]}]",
    });

    await cluster.broker("b").stop();
    await restore();
    await cluster.restart("b");
    await cluster.settled(ids);
    await cluster.broker("b").logged("repaired damaged data from other brokers");
    await cluster.broker("c").kill();
    await expect.poll(() => count(a), waiting).toEqual(complete);
  },
);

it.runIf(isFull)(
  "a standalone broker warns of an older copy of its store until the loss is accepted (P5)",
  async () => {
    await using temp = await TempDirectory.create();
    const start = () => BrokerProcess.start({ dataDir: temp.path });
    await using first = await start();
    await first.stop();
    const restore = await snapshot(join(temp.path, "store"));
    await using second = await start();
    await push(second);
    expect(await count(second)).toEqual(complete);
    await second.kill();
    await restore();
    await using third = await start();
    expect(await count(third)).toMatchObject({ warnings: [replaced] });
    expect(await acceptLosses(third)).toEqual([replaced]);
    expect(await count(third)).not.toHaveProperty("warnings");
  },
);

it.runIf(isFull).each(["packed", "plain"])(
  "a recovery from a backup notices an older or empty Redis with the %s layout (P5)",
  async (layout) => {
    await using temp = await TempDirectory.create();
    await using redis = await startDeployment("standalone", { directives: { appendonly: "yes" } });
    const settings = [...redisSettings(redis), `store.redis.layout=${layout}`];
    const args = ["--node-id", "a", "--peer-port", "0", ...settings.flatMap((setting) => ["--set", setting])];
    await using lost = await BrokerProcess.start({ args: [...args, "--bootstrap"] });
    await push(lost);
    const backup = decodeStateBackup((await lost.admin.backupCluster({})).backup, Number.POSITIVE_INFINITY);
    await lost.kill();
    const [file, dataDir] = [join(temp.path, "cluster.backup"), join(temp.path, "data")];
    const recover = async (...more: string[]): Promise<string> => {
      const run = await runBroker(["--data-dir", dataDir, ...args, "--recover-cluster", file, ...more]);
      expect(run).toMatchObject({ code: 0 });
      return run.stdout;
    };

    await writeFile(file, encodeStateBackup(backup));
    expect(await recover()).not.toContain("Redis");
    expect(await recover("--set", "store.redis.prefix=empty")).toContain("Redis lacks the cluster's data");
    await redis.servers[0]!.kill();
    expect(await recover()).toContain("Redis could not be checked");
    await redis.servers[0]!.start();

    await writeFile(file, encodeStateBackup({ ...backup, createdAtMs: Date.now() + 60_000 }));
    await recover("--yes");
    await using recovered = await BrokerProcess.start({ dataDir, args });
    expect(await count(recovered)).toMatchObject({
      warnings: [expect.stringContaining("Redis has older data")],
    });
  },
);
