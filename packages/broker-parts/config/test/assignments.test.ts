import { expect, test } from "vitest";
import { assignmentsOf } from "../src/assignments.ts";
import { brokerSchema } from "../src/broker/schema.ts";
import { load, loadYaml } from "./broker-config.ts";

const text = `
nodeId: a
store:
  kind: redis
  retentionMs: 36h
  retentionRules: [{ hosts: "db-*", retentionMs: 90d }]
  redis: { url: "redis://127.0.0.1:6379", password: "pa ss: #1" }
intake: { ranges: [{ metric: "a=b*", min: 0, action: mark }] }
log: { level: info }
insecure: true
`.replace("a=b*", "a:b*");

test("a configuration as arguments and environment is the same again, but for the keys that were left out", () => {
  const { config } = loadYaml(text);
  const { set, env } = assignmentsOf(brokerSchema, config, (path) => path !== "nodeId");
  const again = load({ set, env }).config;
  expect(again).toEqual({ ...config, nodeId: "test-node" });
  expect(env).toEqual({ MON_STORE_REDIS_PASSWORD: "pa ss: #1" });
  // Neither defaults nor secrets.
  expect(set.map((each) => each.split("=")[0])).toEqual([
    ...[
      "insecure",
      "store.kind",
      "store.retentionMs",
      "store.retentionRules",
      "store.redis.url",
      "intake.ranges",
    ],
  ]);
});
