import { describeConformance } from "./support/conformance.ts";

describeConformance({
  kind: "standalone",
  name: "RedisStore with a key for each instant",
  options: { bucketMs: 1 },
  histories: 2,
});
