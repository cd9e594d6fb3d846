import { findPackageJSON } from "node:module";
import path from "node:path";
import { readManifest } from "./workspace.ts";

/**
 * Lists the direct and transitive dependencies of an installed package, excluding peer and optional dependencies.
 *
 * @param project - the folder in which the package is installed
 * @returns sorted names; one that is installed in two versions appears twice
 */
export function installedWith(project: string, name: string): string[] {
  const start = path.join(project, "node_modules", name);
  const folders = new Set([start]);
  const names: string[] = [];
  // The loop also visits the folders that it adds.
  for (const folder of folders) {
    const manifest = readManifest(folder);
    if (folder !== start) names.push(manifest.name);
    for (const dependency of Object.keys(manifest.dependencies ?? {}))
      folders.add(path.dirname(findPackageJSON(dependency, path.join(folder, "package.json"))!));
  }
  return names.sort();
}
