import { readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ringOf } from "@mon/cluster";
import { LevelStore } from "@mon/level-store";
import { fragmentFromSamples } from "@mon/store";
import { expect, it, vi } from "vitest";
import type { BrokerProcess } from "../../../tools/harness/broker-process.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];
const hosts = ["web-1", "web-2", "web-3", "web-4"];
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const firstDayMs = Math.floor(Date.now() / dayMs) * dayMs - 4 * dayMs;

/** Each kind of damage hits the segment of another day. */
const damages: readonly ((file: string) => Promise<void>)[] = [
  async (file) => {
    const bytes = await readFile(file);
    await writeFile(file, bytes.with(100, bytes[100]! ^ 1));
  },
  (file) => truncate(file, 500),
  (file) => rm(file),
];

const reports = hosts.flatMap((hostId) =>
  damages.flatMap((_, day) =>
    Array.from({ length: 48 }, (_, i) => {
      const timestampMs = firstDayMs + day * dayMs + 2 * hourMs + i * 600_000;
      return { hostId, timestampMs, value: (i * i * 31 + day) % 1_009 };
    }),
  ),
);

function textOf({ hostId, timestampMs, value }: (typeof reports)[number]): string {
  return `${hostId} ${timestampMs} ${value}`;
}

async function select(broker: BrokerProcess): Promise<{ values: string[]; warnings: string[] }> {
  const response = await fetch(`${broker.httpUrl}/api/v1/query?query=load[6d]`);
  const { data, warnings = [] } = (await response.json()) as {
    data: { result: { metric: { instance: string }; values: [number, string][] }[] };
    warnings?: string[];
  };
  const values = data.result.flatMap(({ metric, values }) =>
    values.map(([at, value]) => `${metric.instance} ${1_000 * at} ${value}`),
  );
  return { values, warnings };
}

async function openStore({ dataDir }: BrokerProcess): Promise<LevelStore> {
  const store = new LevelStore({ directory: join(dataDir, "store"), now: Date.now });
  await store.open();
  return store;
}

it.runIf(isFull)(
  "a cluster repairs a flipped byte, a truncated segment and a missing one from the other copy (P7)",
  async () => {
    await using cluster = await BrokerCluster.start(ids, ["--set", "store.retentionMs=30d"]);
    await cluster.settled(ids);
    await cluster.cleared("a");
    const { parameters } = (await cluster.broker("a").admin.getRing({})).ring!;
    const ring = ringOf({
      epoch: 1,
      members: ids.map((id) => ({ id, weight: 1, zone: "" })),
      parameters: { ...parameters!, shardBucketMs: Number(parameters!.shardBucketMs) },
    });
    const ownedBy = (nodeId: string) =>
      reports.filter(({ hostId, timestampMs }) => ring.ownersOf(hostId, timestampMs, 2).includes(nodeId));
    const damageOfA = async () => (await cluster.broker("a").admin.status({})).store!.damage;

    // The stores are filled directly, because a busy cluster may put a third copy on a stand-in.
    await Promise.all(ids.map((nodeId) => cluster.broker(nodeId).kill()));
    for (const nodeId of ids) {
      await using store = await openStore(cluster.broker(nodeId));
      await store.write(
        ownedBy(nodeId).map(({ hostId, timestampMs, value }) =>
          fragmentFromSamples(hostId, timestampMs, [{ name: "load", value }]),
        ),
      );
      await store.pack(Number.POSITIVE_INFINITY);
    }
    const folder = join(cluster.broker("a").dataDir, "store", "segments");
    const names = await readdir(folder);
    for (const [day, damage] of damages.entries())
      await damage(
        join(folder, names.find((name) => name.endsWith(`_${firstDayMs / hourMs + 24 * day}.seg`))!),
      );

    // Some of the lost samples have their other copy on the broker that is away.
    await Promise.all(["a", "c"].map((nodeId) => cluster.restart(nodeId)));
    await vi.waitFor(async () => {
      const { values, warnings } = await select(cluster.broker("a"));
      expect(warnings.join().match(/segments\/\w+\.seg/g)).toHaveLength(damages.length);
      expect(values).toEqual(ownedBy("c").map(textOf));
    }, waiting);
    expect(await damageOfA()).not.toEqual([]);

    await cluster.restart("b");
    // Repair yields to other work, and starts a segment again if a member misses a heartbeat.
    await expect.poll(damageOfA, { timeout: 300_000, interval: 1_000 }).toEqual([]);
    await cluster.broker("b").kill();
    await vi.waitFor(async () => {
      expect(await select(cluster.broker("a"))).toEqual({ values: reports.map(textOf), warnings: [] });
    }, waiting);

    await cluster.broker("a").kill();
    await using store = await openStore(cluster.broker("a"));
    const held: string[] = [];
    for await (const { hostId, runs } of store.select({
      hostIds: hosts,
      range: { startMs: 0, endMs: Date.now() },
    })) {
      for (const [i, timestampMs] of runs[0]!.timestampsMs.entries())
        held.push(textOf({ hostId, timestampMs, value: runs[0]!.values[i]! }));
    }
    expect(held).toEqual(ownedBy("a").map(textOf));
    expect((await store.verify()).damage).toEqual([]);
  },
  600_000,
);
