import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { promisify } from "node:util";
import { readManifest } from "../checks/workspace.ts";
import { root } from "../setup.mjs";
import { packageFolders } from "./workspaces.mjs";

/** A package as `npm pack` leaves it. */
export interface Tarball {
  readonly name: string;
  readonly filename: string;
  readonly size: number;
  readonly unpackedSize: number;
  readonly entryCount: number;
}

/** Where the packages of programs are once they are built. */
export const programPackages: readonly string[] = ["apps/mon/dist", "apps/agent/dist"];

/** The folders of the libraries, from the repository's folder. */
export function libraryFolders(): string[] {
  return packageFolders(root);
}

/** Builds all that is packed. @returns whether that succeeded; the tools have printed why not */
export async function buildPackages(): Promise<boolean> {
  const names = libraryFolders().map((folder) => readManifest(path.join(root, folder)).name);
  const projects = [...names, "@mon/mon", "@mon/agent"].join(",");
  const build = ["run-many", "-t", "build", "--parallel=2", "--outputStyle=static", "-p", projects];
  const [code] = await once(spawn("nx", build, { cwd: root, stdio: "inherit" }), "exit");
  return code === 0;
}

/** Leaves the tarball of every library and program in a folder. @throws when one is not built */
export function packPackages(out: string): Promise<Tarball[]> {
  return packFolders([...libraryFolders(), ...programPackages], out);
}

/** Leaves the tarballs of some built packages in a folder, and lists them in the same order. */
export async function packFolders(packages: readonly string[], out: string): Promise<Tarball[]> {
  const folders = packages.map((folder) => `./${folder}`);
  // The repository's .npmrc turns scripts off, for the sake of dependencies; here `prepack` says what is not built.
  const options = ["--json", "--silent", "--no-ignore-scripts", "--pack-destination", path.resolve(out)];
  const { stdout } = await promisify(execFile)("npm", ["pack", ...options, ...folders], {
    cwd: root,
    maxBuffer: 64 * 1024 * 1024,
  });
  return JSON.parse(stdout);
}
