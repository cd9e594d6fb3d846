import { describe } from "vitest";
import { describeConformance } from "./support/conformance.ts";

describe.runIf(process.env.MON_TEST === "full")("with sentinels", () => {
  describeConformance({
    kind: "sentinel",
    name: "RedisStore under sentinels",
    options: { copies: 3 },
    histories: 1,
  });
});
