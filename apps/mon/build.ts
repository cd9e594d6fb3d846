import { buildProgramPackage } from "../../tools/build/program-package.ts";

await buildProgramPackage(import.meta.dirname, {
  app: "apps/broker",
  commands: { "mon-broker": "apps/broker/src/launch.ts" },
  standalone: {
    mon: "apps/mon/src/main.ts",
    "mon-agent": "apps/agent/src/launch.ts",
    monctl: "apps/monctl/src/main.ts",
  },
  separate: { "mon-agent-later": "apps/agent/src/loaded-later.ts" },
  // `npx @mon/broker` runs the command named `broker`.
  aliases: { broker: "mon" },
  helpers: { "follow-parent": "tools/harness/follow-parent.mjs" },
  workers: ["apps/broker/src/query-worker.ts", "packages/support/store-engine/src/chunk-worker.ts"],
  pages: ["apps/dashboard"],
  folders: {
    // classic-level looks for its native binary here. The folder has those of all platforms.
    "programs/dist/prebuilds": "node_modules/classic-level/prebuilds",
    systemd: "deploy/systemd",
    haproxy: "deploy/haproxy",
    nginx: "deploy/nginx",
  },
});
