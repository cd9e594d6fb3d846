import { execFile, spawnSync } from "node:child_process";
import { mkdir, readdir, readlink, symlink } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);
const root = resolve(import.meta.dirname, "../../../..");

/** Whether git has a commit. A shallow clone lacks the releases. */
export function hasCommit(commit: string): boolean {
  return spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: root }).status === 0;
}

/** Writes the sources of a commit into a directory, and links the dependencies that are installed now. */
export async function extractRelease(commit: string, directory: string): Promise<void> {
  const archive = join(directory, "sources.tar");
  await run("git", ["archive", "--output", archive, commit], { cwd: root });
  await run("tar", ["-xf", archive, "-C", directory]);
  await mkdir(join(directory, "node_modules/@mon"), { recursive: true });
  const names = (await readdir(join(root, "node_modules"))).filter((name) => name !== "@mon");
  for (const path of [...names.map((name) => `node_modules/${name}`), "apps/broker/node_modules"])
    await symlink(join(root, path), join(directory, path));
  // The links to the workspace's packages are relative, so their copies point to the packages of the release.
  for (const name of await readdir(join(root, "node_modules/@mon"))) {
    const path = `node_modules/@mon/${name}`;
    await symlink(await readlink(join(root, path)), join(directory, path));
  }
}
