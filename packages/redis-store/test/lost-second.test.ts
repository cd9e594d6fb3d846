import { blockStart, fragmentFromSamples, Kind } from "@mon/store";
import { expect, test } from "vitest";
import { startDeployment, withoutAof } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { admin, openStore } from "./support/servers.ts";

test("series that are new after a server has lost its last second are known to readers that had seen that second", async () => {
  await using deployment = await startDeployment("standalone", { directives: withoutAof });
  const [server] = deployment.servers;
  const writer = await openStore(deployment);
  const reader = await openStore(deployment);
  let timestampMs = blockStart("h", Date.now());
  const write = async (name: string): Promise<void> => {
    const sample = { name, labels: [], kind: Kind.gauge, value: 1, flags: 0 };
    const fragment = fragmentFromSamples("h", timestampMs++, [sample]);
    await until("a write", async () => (await writer.write([fragment]))[0]?.status === "stored");
  };
  const names = async (): Promise<string[]> => {
    const found: string[] = [];
    for await (const { series } of reader.series({})) found.push(...series.map(({ name }) => name));
    return found.sort();
  };
  await write("kept");
  await admin(server!, "SAVE");
  await write("lost");
  expect(await names()).toEqual(["kept", "lost"]);
  await server!.kill();
  await server!.start();
  await write("later");
  await until("the new series", async () => (await names().catch((): string[] => [])).includes("later"));
});
