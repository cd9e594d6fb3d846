/**
 * Builds `@mon/mon` when npm packs this repository, as it does for `npm install --global git+…`.
 *
 * npm 11 passes `--global` on to the installation in its temporary clone, which replaces the package's target folder with a
 * link to the clone. npm would then unpack the package through that link and delete the clone. This script therefore restores
 * the folder.
 */
import fs from "node:fs";
import path from "node:path";
import { main, root } from "../setup.mjs";

await main(async () => {
  const prefix = process.env.npm_config_global_prefix;
  if (prefix !== undefined && path.basename(root).startsWith("git-clone")) {
    const modules = process.platform === "win32" ? "node_modules" : "lib/node_modules";
    const link = path.join(prefix, modules, "mon");
    if (fs.lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink()) {
      fs.unlinkSync(link);
      fs.mkdirSync(link);
    }
  }
  process.argv.push("nx", "build", "@mon/mon");
  await import("../run.mjs");
});
