import { allTime } from "@mon/store/internal";
import { expect, onTestFinished, test } from "vitest";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { manifestTag } from "../src/engine/engine-keys.ts";
import { PlainRedisStore } from "../src/index.ts";
import { hasTag } from "../src/servers/store-marks.ts";
import { whenAvailable } from "./support/engine-process.ts";
import { openStore, report, store, valuesOf } from "./support/segment-store.ts";
import { admin, optionsOf, serverAt, textOf } from "./support/servers.ts";

test.each(["sentinel", "cluster"] as const)(
  "a delete is refused while a replica that could be promoted is down, %s (P9)",
  async (kind) => {
    const deployment = await startDeployment(kind);
    onTestFinished(() => deployment.stop());
    const servers = optionsOf(deployment);
    const packed = await openStore({ servers });
    const plain = new PlainRedisStore({ servers, now: Date.now, options: { prefix: "plain" } });
    onTestFinished(() => plain.close());
    await plain.open();
    const stores = [packed, plain];
    for (const one of stores) await store(one, report("h", Date.now(), { a: 0 }));
    const primary = serverAt(
      deployment,
      packed.servers!.primaries().find((one) => hasTag(one, manifestTag))!.address,
    );
    const replication = async (): Promise<string> => textOf(await admin(primary, "INFO", "replication"));
    const port = Number(/port=(\d+)/.exec(await replication())![1]);
    const replica = deployment.servers.find((server) => server.port === port)!;
    await replica.kill();

    const everything = { selectors: [[]], range: allTime };
    const refusal = new RegExp(`^nothing was deleted.* the replica \\S+:${port} of`);
    await Promise.all(stores.map((one) => expect(one.deleteSamples(everything)).rejects.toThrow(refusal)));
    for (const one of stores) expect(await whenAvailable(() => valuesOf(one))).toEqual({ "h a": [0] });

    await replica.start();
    await until(
      "the replica",
      async () => (await replication()).includes(`port=${port},state=online`),
      30_000,
    );
    for (const one of stores) {
      await whenAvailable(() => one.deleteSamples(everything));
      expect(await valuesOf(one)).toEqual({});
    }
  },
  120_000,
);
