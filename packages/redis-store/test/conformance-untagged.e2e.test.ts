import { describe } from "vitest";
import { describeConformance } from "./support/conformance.ts";

describe.runIf(process.env.MON_TEST === "full")("without hash tags", () => {
  describeConformance({
    kind: "cluster",
    name: "PlainRedisStore without hash tags, on a cluster",
    layout: "plain",
    options: { hashTags: false },
    hasLeastAcl: true,
    histories: 2,
    fullHistories: 5,
  });
});
