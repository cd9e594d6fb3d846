import { createClient } from "@connectrpc/connect";
import { UsageService } from "@mon/proto";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { monctl } from "./support/monctl.ts";

const isFull = process.env.MON_TEST === "full";

let cluster: BrokerCluster;
const hour = 3_600_000;
const nowMs = Date.now();

beforeAll(async () => {
  cluster = await BrokerCluster.start(
    ["a", "b", "c"],
    ["--set", "alerts.everyMs=1s", "--set", "alerts.starterRules=false"],
  );
  await cluster.settled(["a", "b", "c"]);
}, 300_000);
afterAll(() => cluster[Symbol.asyncDispose]());

it.runIf(isFull)("compares the series of two times by job", async () => {
  const lines = (job: string, count: number, ...hoursAgo: number[]) =>
    Array.from({ length: count }, (_, id) =>
      hoursAgo.map((ago) => `m{instance="h${id % 3}",job="${job}",id="${id}"} 1 ${nowMs - ago * hour}\n`),
    ).flat();
  const body = [...lines("steady", 4, 9, 5, 1), ...lines("jump", 1, 9), ...lines("jump", 7, 5)].join("");
  const response = await fetch(`${cluster.broker("a").httpUrl}/api/v1/import/prometheus`, {
    method: "POST",
    body,
  });
  expect(response.ok).toBe(true);
  const times = { beforeMs: BigInt(nowMs - 9 * hour), afterMs: BigInt(nowMs - 5 * hour) };
  expect(
    await createClient(UsageService, cluster.broker("b").transport).getUsage({ selector: "m", ...times }),
  ).toMatchObject({
    compared: { yesterday: 5, today: 11 },
    jobs: {
      largest: [{ name: "jump" }, { name: "steady" }],
      grown: [{ name: "jump", series: { yesterday: 1, today: 7 } }],
    },
  });
});

it.runIf(isFull)(
  "shows each broker's load, the headroom and the cost of each loss in monctl cluster",
  async () => {
    const run = (...args: string[]) => monctl(cluster.broker("c"), "cluster", ...args);
    const known = {
      cpu: expect.any(Number),
      memory: expect.any(Number),
      series: expect.any(Number),
      disk: expect.any(Number),
      samples: expect.any(Number),
    };
    await vi.waitFor(async () => {
      const headers = { "content-type": "application/json" };
      await fetch(`${cluster.broker("a").httpUrl}/v1/metrics`, { method: "POST", headers, body: "{}" });
      expect(JSON.parse(await run("--json"))).toMatchObject({
        load: ["a", "b", "c"].map((nodeId) => ({
          nodeId,
          ...known,
          ...(nodeId === "a" && { writeP99: expect.any(Number) }),
        })),
        headroom: { resources: [{ days: null }, {}, {}] },
        machines: ["a", "b", "c"].map((machine) => ({ machine, keepsMajority: true })),
        members: [{}, {}, {}],
      });
    }, waiting);
    // On a busy machine, the query for the headroom may time out.
    await expect
      .poll(() => run(), waiting)
      .toMatch(/^BROKER +SAMPLES\/S.*Headroom without.*not known yet.*IF LOST.*BROKER +STATE/s);
    expect((await run("--no-headers")).trimEnd().split("\n")).toHaveLength(3);
  },
);
