/** Installs promtool if necessary and runs it: `node tools/harness/promtool.mjs check metrics < FILE`. */
import { spawnSync } from "node:child_process";
import { ensureProgram, main } from "../setup.mjs";

await main(async () => {
  const { status, error } = spawnSync(await ensureProgram("promtool"), process.argv.slice(2), {
    stdio: "inherit",
  });
  if (error !== undefined) throw error;
  return status ?? 1;
});
