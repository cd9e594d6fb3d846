import { fragmentFromSamples, selectSamples } from "@mon/store";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  deploymentKinds,
  type RedisDeployment,
  startDeployment,
} from "../../../tools/harness/redis/deployment.ts";
import { addLeastUsers, deniedBy, leastUsers } from "../../../tools/harness/redis/least-acl.ts";
import { until } from "../../../tools/harness/until.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import { queuePartitions } from "../src/keys/key-space.ts";
import { admin, optionsOf, serverAt, textOf } from "./support/servers.ts";

const hourMs = 3_600_000;
const copies = { standalone: 1, sentinel: 3, cluster: 2 };
/** Enough for each primary of a cluster to have some. */
const hostIds = Array.from({ length: 10 }, (_, i) => `host-${i}`);

describe.each(deploymentKinds)("a user with only the documented permissions, %s", (kind) => {
  let deployment: RedisDeployment;
  beforeAll(async () => {
    deployment = await startDeployment(kind, { downAfterMs: 5_000 });
  });
  afterAll(() => deployment.stop());

  it.each(["packed", "plain"] as const)("can use all of the %s layout", async (layout) => {
    await addLeastUsers(deployment, layout);
    await using store = new (layout === "plain" ? PlainRedisStore : RedisStore)({
      servers: { ...optionsOf(deployment), ...leastUsers, database: kind === "cluster" ? 0 : 1 },
      now: Date.now,
      cluster: () => "ours",
      options: { prefix: `monitor:${layout}`, copies: copies[kind] },
    });
    await store.open();
    await store.claim();
    const startMs = Date.now() - 3 * hourMs;
    const reports = hostIds.flatMap((hostId) =>
      [0, 1, 2].map((value) => fragmentFromSamples(hostId, startMs + value, [{ name: "load", value }])),
    );
    await until("all copies to be confirmed", async () =>
      (await store.write(reports)).every((fate) => fate.status === "stored" && fate.copies === copies[kind]),
    );
    await store.setMetadata("host-0", { os: "linux" });
    await store.pack(Date.now());
    const range = { startMs, endMs: Date.now() };
    const values: number[][] = [];
    for await (const { runs } of selectSamples(store, { range })) values.push([...runs[0]!.values]);
    expect(values).toEqual(hostIds.map(() => [0, 1, 2]));
    for await (const slice of store.read({ hostId: "host-0", ...range, ageMsMax: hourMs }))
      expect(slice.missing).toEqual([]);
    expect(await store.latest(hostIds)).toHaveLength(hostIds.length);
    expect(await store.hosts({ limit: 1 })).toMatchObject([{ metadata: { os: "linux" } }]);

    const selectors = [[{ label: "__name__", type: "=", value: "load" } as const]];
    await store.deleteSamples({ selectors, range: { startMs: startMs + 2, endMs: Date.now() } });

    // The queues of the two layouts differ only in what they return from `take`.
    const queue = store.queue as NonNullable<RedisStore["queue"]>;
    for (const report of reports.slice(0, 2)) await queue.offer([report]);
    expect(await queue.stats()).toMatchObject({ items: 2 });
    for (let partition = 0; partition < queuePartitions; partition++) {
      const taken = await queue.take(partition);
      if (taken !== undefined) await queue.postpone(taken, taken.fragments);
      await queue.reclaim(partition);
      if (taken !== undefined) await queue.finish(taken);
    }
    await store.retentionRecords.write("a", "7d");
    expect(await store.retentionRecords.read()).toEqual(new Map([["a", "7d"]]));
    await store.retentionRecords.remove("a");
    await store.clean({ purgesMemory: true });
    expect(await store.trim(Date.now())).toMatchObject({
      hostsRemoved: expect.any(Number),
      seriesRemoved: hostIds.length,
    });
    expect(await store.stats()).toMatchObject({ damage: [] });

    const primary = serverAt(deployment, store.servers!.primaries()[0]!.address);
    expect(textOf(await admin(primary, "CLIENT", "LIST"))).toMatch(/ name=mon .* user=mon /);
    expect(await deniedBy(deployment)).toEqual([]);
  });
});
