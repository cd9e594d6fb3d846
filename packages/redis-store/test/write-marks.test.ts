import { fragmentFromSamples, Kind } from "@mon/store";
import { expect, it, onTestFinished, vi } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { RedisStore } from "../src/index.ts";
import { KeySpace } from "../src/keys/key-space.ts";
import { commandsOf } from "../src/servers/server-commands.ts";
import { ServerWatch } from "../src/servers/server-watch.ts";
import type { LastWrites } from "../src/servers/write-marks.ts";
import { WriteMarks } from "../src/servers/write-marks.ts";
import { admin, open as connect, optionsOf } from "./support/servers.ts";

const directives = { save: "3600 1", appendonly: "no" };

async function open(deployment: RedisDeployment, known: { last?: LastWrites } = {}): Promise<RedisStore> {
  const store = new RedisStore({
    servers: optionsOf(deployment),
    now: Date.now,
    lastWrites: known.last,
    onLastWrites: (last) => {
      known.last = last;
    },
  });
  await store.open();
  onTestFinished(() => store.close());
  return store;
}

async function write(store: RedisStore, timestampMs = Date.now()): Promise<number> {
  const sample = { name: "a", labels: [], kind: Kind.gauge, value: 1, flags: 0 };
  const fates = await store.write([fragmentFromSamples("h", timestampMs, [sample])]);
  expect(fates).toMatchObject([{ status: "stored" }]);
  return timestampMs;
}

async function missingOf(store: RedisStore, startMs: number, endMs: number): Promise<string[]> {
  const all: string[] = [];
  for await (const { missing } of store.read({ hostId: "h", startMs, endMs })) all.push(...missing);
  return all;
}

it("warns of snapshots alone, and names what is missing after a server fell back to one", async () => {
  await using deployment = await startDeployment("standalone", { directives });
  const [server] = deployment.servers;
  const known: { last?: LastWrites } = {};
  const store = await open(deployment, known);
  const [warning] = (await store.stats()).warnings ?? [];
  expect(warning).toContain("saves snapshots only: a crash loses all that came since the last one");
  await write(store);
  await admin(server!, "SAVE");
  const saved = known.last;
  const lostMs = await write(store);
  await expect.poll(() => known.last, { timeout: 60_000 }).not.toEqual(saved);
  await server!.kill();
  await server!.start();
  const older = expect.stringContaining("came back with an older copy of its data: samples from");
  await expect.poll(async () => (await store.stats()).damage, { timeout: 60_000 }).toContainEqual(older);
  await expect.poll(() => missingOf(store, lostMs, lostMs), { timeout: 60_000 }).toContainEqual(older);
  expect(await missingOf(store, lostMs - 3_600_000, lostMs - 1_800_000)).toEqual([]);
  // Others know it, too.
  expect(await missingOf(await open(deployment), lostMs, lostMs)).toContainEqual(older);
  await expect
    .poll(
      async () => {
        for (const { id } of await store.lossRecords()) await store.endLoss(id);
        await using other = await open(deployment);
        return [await store.lossRecords(), await missingOf(other, lostMs, lostMs)];
      },
      { timeout: 40_000, interval: 2_000 },
    )
    .toEqual([[], []]);
});

it("names what was lost while no process was running", async () => {
  await using deployment = await startDeployment("standalone", { directives });
  const [server] = deployment.servers;
  const known: { last?: LastWrites } = {};
  const store = await open(deployment, known);
  await write(store);
  await admin(server!, "SAVE");
  const lostMs = await write(store);
  await store.close();
  await server!.kill();
  await server!.start();
  expect(await missingOf(await open(deployment, known), lostMs, lostMs)).toHaveLength(1);
});

it("records a loss when a server is emptied while its connections stay open (R27)", async () => {
  await using deployment = await startDeployment("standalone");
  // Any connection that opens would start a check too, so the watch gets no such events.
  const servers = { ...commandsOf(await connect(deployment)), on: () => {} };
  const keys = new KeySpace("monitor");
  const watch = new ServerWatch(
    {
      servers,
      keys,
      layout: "packed",
      policy: {},
      isPrimary: async () => false,
      discover: () => Promise.reject(new Error("only a delete asks")),
      topologyRefusal: () => undefined,
    },
    { now: Date.now },
  );
  await watch.start();
  onTestFinished(() => watch.close());
  await admin(deployment.servers[0]!, "FLUSHALL");
  await expect
    .poll(() => watch.losses, { timeout: 60_000 })
    .toMatchObject([{ reason: expect.stringContaining("came back without the data it had") }]);
});

it("a loss covers the timestamps of late samples that were written after the snapshot", async () => {
  await using deployment = await startDeployment("standalone", { directives });
  const [server] = deployment.servers;
  const known: { last?: LastWrites } = {};
  const store = await open(deployment, known);
  await admin(server!, "SAVE");
  const saved = known.last;
  const lostMs = await write(store, Date.now() - 1_800_000);
  await expect.poll(() => known.last, { timeout: 60_000 }).not.toEqual(saved);
  await server!.kill();
  await server!.start();
  await expect.poll(() => store.lossRecords(), { timeout: 60_000 }).toHaveLength(1);
  expect(await store.lossRecords()).toMatchObject([{ range: { startMs: lostMs } }]);
});

it("reports no loss when a mark from a broken connection arrives after a newer one", async () => {
  await using deployment = await startDeployment("standalone");
  const servers = commandsOf((await open(deployment)).servers!);
  const send = vi.spyOn(servers, "send");
  const marks = new WriteMarks({
    servers,
    marksKey: () => "written",
    gapsKey: () => "gaps",
    now: Date.now,
    misses: () => 0,
    onMarked() {},
    onGap() {},
    onMarkMissing() {},
  });
  await marks.look();
  await marks.look();
  const [tag, firstCommands] = send.mock.calls[0]!;
  await servers.send(tag, firstCommands);
  await marks.look();
  expect(marks.gaps).toEqual([]);
});
