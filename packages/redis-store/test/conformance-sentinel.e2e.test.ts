import { describeConformance } from "./support/conformance.ts";

describeConformance({
  kind: "sentinel",
  name: "RedisStore under sentinels",
  options: { copies: 3 },
  histories: 1,
});
