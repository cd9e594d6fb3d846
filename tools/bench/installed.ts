import { execFileSync } from "node:child_process";
import path from "node:path";
import process from "node:process";
import { root } from "../setup.mjs";

/** Returns the folder of mon's package: the one that an option names, or a new build of this repository. */
export function installedPackage(given: string | undefined): string {
  if (given !== undefined) return path.resolve(process.env.INIT_CWD ?? "", given);
  const args = ["run", "@mon/mon:build", "--outputStyle=static"];
  execFileSync("nx", args, { cwd: root, stdio: ["ignore", process.stderr, "inherit"] });
  return path.join(root, "apps/mon/dist");
}
