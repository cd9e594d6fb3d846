import { describeConformance } from "./support/conformance.ts";

describeConformance({
  kind: "cluster",
  name: "PlainRedisStore without hash tags, on a cluster",
  layout: "plain",
  options: { hashTags: false },
  hasLeastAcl: true,
  histories: 2,
  fullHistories: 5,
});
