import { execFile } from "node:child_process";
import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { LevelStore } from "@mon/level-store";
import { MemberState, MigrationPhase } from "@mon/proto";
import { describe, expect, it, vi } from "vitest";
import { appCommand } from "../../../tools/harness/app-command.ts";
import { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { extractRelease, hasCommit, lastRelease } from "../../../tools/harness/release-sources.ts";
import { TempDirectory } from "../../../tools/harness/temp-directory.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { reportOf } from "./support/reports.ts";

const isFull = process.env.MON_TEST === "full";
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const windowMs = Math.floor(Date.now() / dayMs) * dayMs - 2 * dayMs;
const sampleMs = windowMs + 3 * hourMs;
const reports = Array.from({ length: 30 }, (_, i) =>
  reportOf(`web-${i}`, sampleMs, [{ name: "load", value: i }]),
);
const args = ["--set", "alerts.starterRules=false"];
const complete = { series: reports.length, warnings: [] };
const namesSegment = [expect.stringMatching(/segments\/.* may be missing/)];
const namesStore = expect.stringContaining("the store directory was deleted");

function monctl(broker: BrokerProcess, ...words: string[]): Promise<{ code: unknown; text: string }> {
  const command = [...appCommand("monctl").args, ...words, "--broker", broker.grpcUrl];
  return new Promise((resolve) =>
    execFile(process.execPath, command, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, text: stdout + stderr }),
    ),
  );
}

async function query(
  { httpUrl }: BrokerProcess,
  text = "load[5d]",
): Promise<{ series: number; warnings: string[] }> {
  const response = await fetch(`${httpUrl}/api/v1/query?query=${text}`);
  const { data, warnings = [] } = (await response.json()) as {
    data: { result: unknown[] };
    warnings?: string[];
  };
  return { series: data.result.length, warnings };
}

/** Returns the warnings of each kind of listing, without a time range. */
function listingWarnings({ httpUrl }: BrokerProcess): Promise<string[]> {
  const paths = ["labels", "label/instance/values", "series?match[]=load"];
  return Promise.all(
    paths.map(async (path) => {
      const response = await fetch(`${httpUrl}/api/v1/${path}`);
      const { warnings = [] } = (await response.json()) as { warnings?: string[] };
      return warnings.join();
    }),
  );
}

async function killAndDeleteStore(broker: BrokerProcess): Promise<void> {
  await broker.kill();
  await rm(join(broker.dataDir, "store"), { recursive: true });
}

/** Kills a broker, and flushes its journal. @returns the segment file that has the reports */
async function killAndFlush(broker: BrokerProcess): Promise<string> {
  await broker.kill();
  const directory = join(broker.dataDir, "store");
  {
    await using store = new LevelStore({ directory, now: Date.now });
    await store.open();
    await store.pack(Number.POSITIVE_INFINITY);
  }
  const names = await readdir(join(directory, "segments"));
  return join(directory, "segments", names.findLast((name) => name.endsWith(`_${windowMs / hourMs}.seg`))!);
}

async function flipBit(file: string): Promise<void> {
  const bytes = await readFile(file);
  await writeFile(file, bytes.with(20, bytes[20]! ^ 1));
}

describe("a standalone broker", () => {
  it("reports a lost segment through backups and a migration, until a complete backup is restored (P5)", async () => {
    await using temp = await TempDirectory.create();
    await using redis = await startDeployment("standalone");
    const at = (name: string): string => join(temp.path, name);
    const start = () => BrokerProcess.start({ args, dataDir: at("data") });
    await using intact = await start();
    await intact.monitor.push({ reports: reports.slice(1) });
    await monctl(intact, "backup", "create", at("early"));
    await intact.monitor.push({ reports });
    await monctl(intact, "backup", "create", at("complete"));
    await rm(await killAndFlush(intact));

    await using damaged = await start();
    expect(await query(damaged)).toEqual({ series: 0, warnings: namesSegment });
    await damaged.admin.startMigration({ to: `redis://127.0.0.1:${redis.servers[0]!.port}` });
    await vi.waitFor(async () => {
      expect((await damaged.admin.getMigration({})).migration).toMatchObject({
        phase: MigrationPhase.SWITCHED,
        damage: namesSegment,
      });
    }, waiting);
    await damaged.kill();

    await using moved = await start();
    expect((await query(moved)).warnings).toEqual(namesSegment);
    expect((await query(moved, `load&time=${sampleMs / 1_000}`)).warnings).toEqual(namesSegment);
    expect((await query(moved, "load[1h]")).warnings).toEqual([]);
    expect((await moved.admin.status({})).store!.damage).toEqual(namesSegment);
    expect((await monctl(moved, "export", "load")).text).toEqual(namesSegment[0]);
    expect(await monctl(moved, "backup", "create", at("late"))).toEqual({ code: 1, text: namesSegment[0] });

    expect((await monctl(moved, "backup", "restore", at("early"))).text).toContain("still lost");
    expect(await query(moved)).toEqual({ series: reports.length - 1, warnings: namesSegment });
    expect((await monctl(moved, "backup", "restore", at("complete"))).text).toContain("ended loss");
    expect(await query(moved)).toEqual(complete);
  });

  it("finds damage with store verify, and keeps it on record until the file is back or the loss is accepted", async () => {
    await using temp = await TempDirectory.create();
    const start = () => BrokerProcess.start({ args, dataDir: temp.path });
    await using first = await start();
    await first.monitor.push({ reports });
    const file = await killAndFlush(first);
    await using second = await start();
    expect(await query(second)).toEqual(complete);
    await flipBit(file);
    expect(await monctl(second, "store", "verify")).toEqual({ code: 1, text: namesSegment[0] });
    expect((await monctl(second, "store", "losses")).text).toMatch(
      /hosts: web-0, .*\n.*restore a complete backup/,
    );
    await second.kill();

    await flipBit(file);
    await using third = await start();
    expect((await query(third)).warnings).toEqual(namesSegment);
    expect(await monctl(third, "store", "verify")).toEqual({
      code: 0,
      text: expect.stringContaining("intact"),
    });
    expect(await query(third)).toEqual(complete);

    await rm(file);
    expect((await monctl(third, "store", "verify")).code).toBe(1);
    expect((await monctl(third, "store", "accept-loss")).code).toBe(2);
    expect((await monctl(third, "store", "accept-loss", "nothing")).code).toBe(3);
    expect((await monctl(third, "store", "accept-loss", "--dry-run")).text).toMatch(/^would accept/);
    expect((await monctl(third, "store", "accept-loss", "--yes")).text).toMatch(/^accepted/);
    // The command waits only briefly for the store to drop the segment, whose blocks are still cached.
    await expect.poll(() => query(third), waiting).toEqual({ series: 0, warnings: [] });
    expect((await third.admin.status({})).store!.damage).toEqual([]);
  });
});

describe("a deleted store directory", () => {
  it("is reported by a standalone broker until the loss is accepted", async () => {
    await using temp = await TempDirectory.create();
    const start = () => BrokerProcess.start({ args, dataDir: temp.path });
    await using first = await start();
    await first.monitor.push({ reports });
    await killAndDeleteStore(first);
    await using second = await start();
    expect(await query(second)).toEqual({ series: 0, warnings: [namesStore] });
    expect(await listingWarnings(second)).toEqual([namesStore, namesStore, namesStore]);
    await monctl(second, "store", "accept-loss", "--yes");
    await second.kill();
    await using third = await start();
    expect((await query(third)).warnings).toEqual([]);
  });

  it.runIf(isFull)("is no loss between a migration to Redis and one back", async () => {
    await using temp = await TempDirectory.create();
    await using redis = await startDeployment("standalone");
    const start = () => BrokerProcess.start({ args, dataDir: temp.path });
    await using first = await start();
    await first.monitor.push({ reports });
    await first.admin.startMigration({ to: `redis://127.0.0.1:${redis.servers[0]!.port}` });
    await first.logged("moved the store");
    await killAndDeleteStore(first);
    await using second = await start();
    await second.admin.startMigration({ to: "level" });
    await second.logged("moved the store");
    await second.kill();
    await using third = await start();
    expect(await query(third)).toEqual(complete);
  });

  it.runIf(isFull)("is reported in a cluster unless other copies can replace it", async () => {
    await using cluster = await BrokerCluster.start([]);
    for (const nodeId of ["a", "b", "c"]) await cluster.add(nodeId, args);
    await cluster.settled(["a", "b", "c"]);
    await cluster.cleared("a");
    const a = cluster.broker("a");
    const recent = reports.map((_, i) => reportOf(`db-${i}`, Date.now(), [{ name: "recent", value: i }]));
    await cluster.store("a", [...reports, ...recent]);
    await cluster.broker("c").kill();
    await killAndDeleteStore(cluster.broker("b"));
    await cluster.restart("b");
    await vi.waitFor(async () => expect((await query(a)).warnings).toContainEqual(namesStore), waiting);
    expect((await cluster.broker("b").admin.status({})).store!.damage).toEqual([namesStore]);
    await vi.waitFor(async () => {
      expect(await listingWarnings(a)).toEqual([namesStore, namesStore, namesStore]);
      expect((await query(a, "recent")).warnings).toContainEqual(namesStore);
    }, waiting);

    await cluster.restart("c");
    await cluster.broker("b").logged("a loss has ended");
    await killAndDeleteStore(cluster.broker("c"));
    await vi.waitFor(async () => expect(await query(a)).toEqual(complete), waiting);
    expect(await query(a, "recent[1h]")).toEqual(complete);

    await killAndDeleteStore(cluster.broker("b"));
    for (const nodeId of ["b", "c"]) await cluster.restart(nodeId);
    await vi.waitFor(async () => {
      expect((await query(a)).warnings).toEqual([namesStore, namesStore]);
      expect(await listingWarnings(a)).toEqual([namesStore, namesStore, namesStore]);
    }, waiting);
  });
});

describe.runIf(isFull)("a cluster with a dead broker and a lost segment", () => {
  const ids = ["a", "b", "c"];

  /** Kills c, damages the segment of b, and replaces the copies of c. */
  async function loseBothCopies(
    cluster: BrokerCluster,
    damage: (file: string) => Promise<void>,
    order = ids,
  ): Promise<void> {
    for (const nodeId of order) await cluster.add(nodeId, args);
    await cluster.settled(ids);
    await cluster.cleared("a");
    await cluster.store("a", reports);
    await cluster.broker("c").kill();
    await damage(await killAndFlush(cluster.broker("b")));
    await cluster.restart("b");
    await vi.waitFor(
      async () => expect((await cluster.memberOf("c", "a"))?.state).toBe(MemberState.DOWN),
      waiting,
    );
    // The two remaining members may still be electing a leader.
    await vi.waitFor(() => cluster.broker("a").admin.remove({ nodeId: "c", mayReturn: true }), waiting);
    await vi.waitFor(
      async () => expect((await cluster.memberOf("c", "a"))?.state).toBe(MemberState.LEFT),
      waiting,
    );
    await cluster.cleared("a");
    for (const nodeId of ["a", "b"])
      expect((await query(cluster.broker(nodeId))).warnings.join()).toContain("copies on c are lost too");
  }

  it("warns after the ring has changed, until the dead broker returns with its copy (P5)", async () => {
    await using cluster = await BrokerCluster.start([]);
    await loseBothCopies(cluster, flipBit);
    await cluster.restart("c");
    await vi.waitFor(async () => {
      expect((await cluster.broker("a").admin.getLosses({})).losses).toEqual([]);
      expect(await query(cluster.broker("a"))).toEqual(complete);
    }, waiting);
  });

  it.runIf(hasCommit(lastRelease)).each([
    ["a", "b"],
    ["b", "a"],
  ])(
    "warns on both brokers while %s runs the last release, until %s accepts the loss",
    async (oldId, newId) => {
      await using old = await TempDirectory.create();
      await extractRelease(lastRelease, old.path);
      await using cluster = await BrokerCluster.start([]);
      cluster.sources.set(oldId, old.path);
      // A cluster that a new broker forms alone may agree on commands that the release does not know.
      await loseBothCopies(cluster, rm, [oldId, newId, "c"]);
      expect((await monctl(cluster.broker(newId), "store", "accept-loss", "--yes")).code).toBe(0);
      await vi.waitFor(
        async () => expect((await query(cluster.broker(oldId))).warnings).toEqual([]),
        waiting,
      );
    },
  );
});
