import path from "node:path";
import type { Workspace } from "./workspace.ts";

/** The successors of each node. */
type Graph = ReadonlyMap<string, readonly string[]>;

/**
 * Finds import cycles between packages, including type-only imports.
 *
 * @returns one line for each cycle
 */
export function packageCycles(workspaces: readonly Workspace[]): string[] {
  const names = new Set(workspaces.map(({ manifest }) => manifest.name));
  return cyclesIn(
    new Map(
      workspaces.map(({ manifest, sources }) => {
        const imported = sources.flatMap((file) => file.imports.map(({ specifier }) => packageOf(specifier)));
        return [manifest.name, imported.filter((name) => name !== manifest.name && names.has(name))];
      }),
    ),
  );
}

/**
 * Finds import cycles between files, including type-only imports.
 *
 * @returns one line for each cycle
 */
export function fileCycles(workspaces: readonly Workspace[]): string[] {
  return workspaces.flatMap(({ sources }) =>
    cyclesIn(
      new Map(
        sources.map((file) => [
          file.path,
          file.imports
            .filter(({ specifier }) => specifier.startsWith("."))
            .map(({ specifier }) => path.posix.join(path.posix.dirname(file.path), specifier)),
        ]),
      ),
    ),
  );
}

function packageOf(specifier: string): string {
  return specifier.split("/").slice(0, 2).join("/");
}

/** Finds cycles by depth-first search, and lists each once. */
function cyclesIn(graph: Graph): string[] {
  const cycles: string[] = [];
  const done = new Set<string>();
  const visit = (node: string, way: readonly string[]): void => {
    const at = way.indexOf(node);
    if (at >= 0) cycles.push([...way.slice(at), node].join(" → "));
    if (at >= 0 || done.has(node)) return;
    for (const next of graph.get(node) ?? []) visit(next, [...way, node]);
    done.add(node);
  };
  for (const node of graph.keys()) visit(node, []);
  return [...new Set(cycles)];
}
