import { expect, test } from "vitest";
import { changesBetween } from "../src/changes.ts";
import { load, loadYaml } from "./broker-config.ts";

test("what has changed is named by whether a running program may take it over, wherever the values come from", () => {
  const before = loadYaml("limits: { labelsMax: 8 }\nlisten: { grpcPort: 1 }\nintake: { nan: keep }");
  const after = load({
    env: { MON_LIMITS_LABELS_MAX: "8", MON_LISTEN_GRPC_PORT: "2", MON_STORE_REDIS_PASSWORD: "secret" },
    file: { path: "mon.yaml", text: "intake: { ranges: [{ metric: a, max: 1, action: drop }] }" },
  });
  expect(changesBetween(before, after)).toEqual({
    live: ["intake.nan", "intake.ranges"],
    restart: ["listen.grpcPort", "store.redis.password"],
  });
  expect(changesBetween(after, after)).toEqual({ live: [], restart: [] });
});
