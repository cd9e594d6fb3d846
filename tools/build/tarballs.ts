import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { promisify } from "node:util";
import { readManifest } from "../checks/workspace.ts";
import { root } from "../setup.mjs";
import { publishedFolders } from "./workspaces.mjs";

/** A tarball as `npm pack --json` describes it. */
export interface Tarball {
  readonly name: string;
  readonly filename: string;
  readonly size: number;
  readonly unpackedSize: number;
  readonly entryCount: number;
}

/** The build folders of the program packages. */
export const programPackages: readonly string[] = ["apps/mon/dist", "apps/agent/dist"];

/**
 * Builds every package that is packed.
 *
 * @returns whether the build succeeded; the tools print their own errors
 */
export async function buildPackages(): Promise<boolean> {
  const names = publishedFolders(root).map((folder) => readManifest(path.join(root, folder)).name);
  const projects = [...names, "@mon/mon", "@mon/agent"].join(",");
  const build = ["run-many", "-t", "build", "--parallel=2", "--outputStyle=static", "-p", projects];
  const [code] = await once(spawn("nx", build, { cwd: root, stdio: "inherit" }), "exit");
  return code === 0;
}

/**
 * Packs every library and program into a folder.
 *
 * @throws if a package is not built
 */
export function packPackages(out: string): Promise<Tarball[]> {
  return packFolders([...publishedFolders(root), ...programPackages], out);
}

/** Packs the given built packages into a folder, and returns the tarballs in the same order. */
export async function packFolders(packages: readonly string[], out: string): Promise<Tarball[]> {
  const folders = packages.map((folder) => `./${folder}`);
  // The repository's .npmrc disables scripts because of dependencies. Here `prepack` must run to detect a missing build.
  const options = ["--json", "--silent", "--no-ignore-scripts", "--pack-destination", path.resolve(out)];
  const { stdout } = await promisify(execFile)("npm", ["pack", ...options, ...folders], {
    cwd: root,
    maxBuffer: 64 * 1024 * 1024,
  });
  return JSON.parse(stdout);
}
