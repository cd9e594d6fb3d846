import { type BrokerConfig, brokerSchema, loadConfig } from "@mon/config";
import { MemoryProvider } from "@mon/hostmgr/internal";
import { createLogger } from "@mon/runtime";
import { expect, it, onTestFinished, vi } from "vitest";
import { TestCluster } from "../../../../tools/harness/test-cluster.ts";
import { Scaling } from "../src/member.ts";
import { createScalingService } from "../src/scaling/scaling-service.ts";

function configOf(...set: string[]): BrokerConfig {
  return loadConfig(brokerSchema, { set, defaults: { nodeId: "a" } }).config;
}

it("the leader scales by a new configuration, and reports it", { timeout: 120_000 }, async () => {
  await using members = await TestCluster.create("shared");
  const cluster = await members.start("a");
  const config = configOf("scaling.minBrokers=1", "scaling.everyMs=100ms");
  const provider = new MemoryProvider(["a"]);
  const scaling = new Scaling({ config, cluster, provider, logger: createLogger("test", "fatal") });
  onTestFinished(() => scaling.stop());
  const service = createScalingService({ config, cluster, scaling });
  // The method reads neither argument.
  const status = async () => await service.getScaling({} as never, {} as never);
  const waiting = { timeout: 60_000 };
  scaling.start();
  await vi.waitFor(async () => expect((await status()).decision?.desired).toBe(1), waiting);

  scaling.configure(configOf("scaling.minBrokers=2", "scaling.maxBrokers=4", "scaling.everyMs=100ms"));
  await vi.waitFor(async () => expect((await status()).actions).toHaveLength(1), waiting);
  expect(await status()).toMatchObject({ minBrokers: 2, maxBrokers: 4 });
});
