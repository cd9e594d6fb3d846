/**
 * Runs the benchmark of each library, and checks that it writes valid rates. With `--quick` each takes a second or two, and
 * the rates are unreliable. The last line is `N passed, M failed`.
 */
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { publicLibraryFolders } from "../build/workspaces.mjs";
import { ensureSystemPackages, main, root } from "../setup.mjs";

await main(async () => {
  const { values } = parseArgs({ options: { quick: { type: "boolean" } } });
  await ensureSystemPackages(["redis"]);
  const folders = publicLibraryFolders(root);
  const failed = folders.filter((folder) => !benchmark(folder, values.quick ? ["--quick"] : []));
  for (const folder of failed)
    console.log(`FAILED  ${folder}: expected its bench script to write bench/results.json`);
  console.log(`${folders.length - failed.length} passed, ${failed.length} failed`);
  return failed.length === 0 ? 0 : 1;
});

function benchmark(folder: string, args: readonly string[]): boolean {
  console.log(`\n${folder}`);
  const cwd = path.join(root, folder);
  const file = path.join(cwd, "bench", "results.json");
  fs.rmSync(file, { force: true });
  const { status } = spawnSync("npm", ["run", "--silent", "bench", "--", ...args], { cwd, stdio: "inherit" });
  if (status !== 0 || !fs.existsSync(file)) return false;
  const results = Object.values<{ opsPerSecond: number }>(JSON.parse(fs.readFileSync(file, "utf8")));
  return results.length > 0 && results.every(({ opsPerSecond }) => opsPerSecond > 0);
}
