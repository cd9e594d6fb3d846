import { fragmentFromSamples } from "@mon/store";
import { expect, it } from "vitest";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { PlainRedisStore } from "../src/index.ts";
import { slotOf } from "../src/servers/slot.ts";
import { admin, open, optionsOf, serverAt } from "./support/servers.ts";
import { Migration, migrationOf } from "./support/slot-migration.ts";

it("follows the keys of a host without hash tags while their slots move, and restores its index", async () => {
  await using deployment = await startDeployment("cluster", { clusterReplicas: 0 });
  const servers = await open(deployment);
  await using store = new PlainRedisStore({
    servers: { ...optionsOf(deployment), redirectionsMax: 1 },
    now: Date.now,
    options: { hashTags: false },
  });
  await store.open();
  const times = Array.from({ length: 30 }, (_, i) => Date.now() - 60_000 + 1_000 * i);
  const keys = times.map((timestampMs) => `monitor:metrics:web-1:${timestampMs}`);
  const read = async (): Promise<number[]> => {
    const found: number[] = [];
    for await (const { columns, missing } of store.read({ hostId: "web-1", startMs: 0, endMs: Date.now() })) {
      expect(missing).toEqual([]);
      found.push(...columns[0]!.timestampsMs);
    }
    return found;
  };

  // One primary hands a slot to each of the others, so that one pipeline is redirected to both.
  const [source, ...targets] = servers.primaries().map(({ address }) => serverAt(deployment, address));
  const moved = keys.filter((key) => migrationOf(deployment, servers, key).source === source);
  const migrations = targets.map(
    (target, i) => new Migration(slotOf(moved[i]!), [source!, target], deployment.servers),
  );
  for (const migration of migrations) await migration.begin();
  const results = await store.write(
    times.map((atMs) => fragmentFromSamples("web-1", atMs, [{ name: "v", value: 1 }])),
  );
  expect(results.map(({ status }) => status)).toEqual(times.map(() => "stored"));
  expect(await read()).toEqual(times);
  for (const migration of migrations) await migration.finish();
  expect(await read()).toEqual(times);

  const index = "monitor:index:metrics:web-1";
  await admin(migrationOf(deployment, servers, index).source, "DEL", index);
  expect(await store.clean()).toMatchObject({ blocksFound: times.length });
  expect(await read()).toEqual(times);
});
