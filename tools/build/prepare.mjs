/**
 * npm runs this to make the package of this repository, as for `npm install --global git+…`: it builds what the package has.
 *
 * npm 11 passes `--global` on to the installation that it makes in its temporary clone, and so replaces the package's folder, which
 * it has made, by a link to the clone. It would unpack the package through that link, and delete the clone. So the folder is put back.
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
