import { describeConformance } from "./support/conformance.ts";

describeConformance({ kind: "standalone", name: "PlainRedisStore", layout: "plain", histories: 3 });
