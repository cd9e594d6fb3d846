import { describeConformance } from "./support/conformance.ts";

describeConformance({
  kind: "cluster",
  name: "RedisStore in a cluster",
  options: { copies: 2 },
  histories: 2,
});
