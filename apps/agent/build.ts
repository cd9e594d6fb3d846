import { buildProgramPackage } from "../../tools/build/program-package.ts";

await buildProgramPackage(import.meta.dirname, {
  app: "apps/agent",
  commands: { "mon-agent": "apps/agent/src/launch.ts" },
});
