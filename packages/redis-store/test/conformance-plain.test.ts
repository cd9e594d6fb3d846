import { describeConformance } from "./support/conformance.ts";

describeConformance({
  kind: "standalone",
  name: "PlainRedisStore",
  layout: "plain",
  hasLeastAcl: true,
  histories: 3,
});
