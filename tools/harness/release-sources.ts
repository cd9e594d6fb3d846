import { execFile, spawnSync } from "node:child_process";
import { mkdir, readdir, symlink } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { promisify } from "node:util";
import { workspaceFolders } from "../build/workspaces.mjs";

const run = promisify(execFile);
const root = resolve(import.meta.dirname, "../..");

/** The commit of 0.5.0. Earlier releases are two or more minor versions away, and cannot share a cluster with this one. */
export const lastRelease = "a1fba15";

/** Whether git has a commit. A shallow clone lacks the releases. */
export function hasCommit(commit: string): boolean {
  return spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: root }).status === 0;
}

/**
 * Writes the sources of a commit into a directory, and links the dependencies that are installed now. Those that only the last release
 * needs, such as `@noble/hashes`, are development dependencies of the broker.
 */
export async function extractRelease(commit: string, directory: string): Promise<void> {
  const archive = join(directory, "sources.tar");
  await run("git", ["archive", "--output", archive, commit], { cwd: root });
  await run("tar", ["-xf", archive, "-C", directory]);
  await mkdir(join(directory, "node_modules/@mon"), { recursive: true });
  const names = (await readdir(join(root, "node_modules"))).filter((name) => name !== "@mon");
  for (const path of [
    ...names.map((name) => `node_modules/${name}`),
    "apps/agent/node_modules",
    "apps/broker/node_modules",
    "apps/monctl/node_modules",
  ])
    await symlink(join(root, path), join(directory, path));
  for (const folder of workspaceFolders(directory))
    await symlink(join(directory, folder), join(directory, "node_modules/@mon", basename(folder)));
}
