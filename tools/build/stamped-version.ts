import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import type { Plugin } from "esbuild";
import { readManifest } from "../checks/workspace.ts";

/**
 * Appends the commit to the version that each app imports from its `package.json`, as in `0.3.0+1a2b3c4`. That is semver's build
 * metadata, so it appears wherever a program reports its version, and comparisons of versions ignore it.
 */
export function stampedVersion(root: string): Plugin {
  const commit = sourceCommit(root);
  return {
    name: "stamped-version",
    setup(build) {
      if (commit === undefined) return;
      build.onLoad({ filter: /apps[\\/][^\\/]+[\\/]package\.json$/ }, ({ path: file }) => {
        const manifest = readManifest(path.dirname(file));
        return {
          contents: JSON.stringify({ ...manifest, version: `${manifest.version}+${commit}` }),
          loader: "json",
        };
      });
    },
  };
}

/** Returns the abbreviated commit. A build without git's history, such as that of the container, gets it from `SOURCE_COMMIT`. */
function sourceCommit(root: string): string | undefined {
  const given = process.env.SOURCE_COMMIT;
  if (given) {
    if (!/^[0-9a-f]{7,}$/.test(given))
      throw new Error(`expected SOURCE_COMMIT to be the hash of a commit, got ${given}`);
    return given.slice(0, 7);
  }
  // For sources that were unpacked inside another repository, git would return a commit of that one.
  if (!fs.existsSync(path.join(root, ".git"))) return undefined;
  const { status, stdout } = spawnSync("git", ["rev-parse", "HEAD"], { cwd: root, encoding: "utf8" });
  return status === 0 ? stdout.slice(0, 7) : undefined;
}
