import { spawnSync } from "node:child_process";
import { describe } from "vitest";
import { deploymentKinds } from "../../../tools/harness/redis/deployment.ts";
import { describeConformance } from "./support/conformance.ts";

const valkey = "valkey-server";
const hasValkey = spawnSync(valkey, ["--version"]).status === 0;
const copies = { standalone: 1, sentinel: 3, cluster: 2 };

// The other conformance files have the long runs of random histories.
for (const program of ["redis-server", valkey] as const) {
  describe.runIf(process.env.MON_TEST === "full" && (program === "redis-server" || hasValkey))(
    program,
    () => {
      for (const layout of ["packed", "plain"] as const) {
        for (const kind of deploymentKinds) {
          const options = { copies: copies[kind] };
          describeConformance({
            name: `${layout}, ${kind}`,
            kind,
            layout,
            program,
            options,
            hasLeastAcl: true,
            histories: 2,
            fullHistories: 2,
          });
        }
      }
    },
  );
}
