import { buildProgramPackage } from "../../tools/build/program-package.ts";

await buildProgramPackage(import.meta.dirname, {
  app: "apps/broker",
  commands: { "mon-broker": "apps/broker/src/launch.ts" },
  standalone: {
    mon: "apps/mon/src/main.ts",
    "mon-agent": "apps/agent/src/launch.ts",
    monctl: "apps/monctl/src/main.ts",
  },
  // `npx` runs the command that is called as the package.
  aliases: { broker: "mon" },
  helpers: { "follow-parent": "tools/harness/follow-parent.mjs" },
  workers: ["packages/level-store/src/chunk-worker.ts", "packages/redis-store/src/encoder-worker.ts"],
  pages: ["apps/dashboard"],
  folders: {
    // Where classic-level looks for its binary, of any platform.
    "programs/dist/prebuilds": "node_modules/classic-level/prebuilds",
    systemd: "deploy/systemd",
  },
});
