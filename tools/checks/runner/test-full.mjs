/** `npm run test:full`: sets up the programs of both suites, then runs each project's `test:full`. Arguments go to nx. */
import path from "node:path";
import { workspaceFolders } from "../../build/workspaces.mjs";
import { onStopSignal, startChild } from "../../harness/children.mjs";
import { ensureDependencies, main, root, toolEnvironment } from "../../setup.mjs";
import { setUpPrograms } from "./suites.mjs";

await main(async () => {
  await ensureDependencies();
  const folders = workspaceFolders(root).map((folder) => path.join(root, folder));
  await setUpPrograms(folders, "all");
  const args = ["run-many", "-t", "test:full", "--parallel=1", ...process.argv.slice(2)];
  const { child, exited } = startChild("nx", args, { env: toolEnvironment() });
  onStopSignal((signal) => child.kill(signal));
  return await exited;
});
