import path from "node:path";
import type { Manifest, Workspace } from "./workspace.ts";

/** The packages that also run on Node 20, including the siblings that they depend on. `zlib.crc32` needs 20.15. */
export const node20Packages: readonly string[] = [
  "@mon/base",
  "@mon/hashring",
  "@mon/hostmgr",
  "@mon/level-directory",
  "@mon/leveldb-check",
  "@mon/proto",
  "@mon/raft",
  "@mon/raft-connect",
  "@mon/raft-level",
  "@mon/regex",
];

/** The version of the private packages. They are never released, but bundled from their sources into the programs. */
export const noVersion = "0.0.0";

/** TypeScript finds declarations by this field when it does not read `exports`, as with `moduleResolution: node10`. */
const typesVersions = { "*": { "*": ["dist/*.d.ts"] } };

const scripts = ["test", "typecheck"];
/**
 * nx runs these scripts as plain commands. Going through npm and an nx executor would add two processes and almost a second
 * each.
 */
const directScripts = ["build", "test"];
const dependencyGroups = [
  "dependencies",
  "optionalDependencies",
  "devDependencies",
  "peerDependencies",
] as const;
type DependencyGroup = (typeof dependencyGroups)[number];

/**
 * Returns the range with which other workspaces depend on a sibling of this version. It starts at that version, the lowest
 * that they are tested with, and admits only patch releases, because a minor release may change `/internal`.
 */
export function siblingRange(version: string): string {
  return version === noVersion ? "*" : `~${version}`;
}

/** Returns a package's subpaths without `./internal`, which is only for its siblings and is not part of the API. */
export function publicSubpaths({ exports = {} }: Manifest): string[] {
  return Object.keys(exports).filter((subpath) => subpath !== "./internal");
}

/** Returns the source file of a subpath, relative to its package. */
export function sourceOf(subpath: string): string {
  return `./src/${subpath === "." ? "index" : subpath.slice(2)}.ts`;
}

/**
 * Returns a copy of a manifest, or of its lockfile entry, with each dependency in `versions` set to its {@link siblingRange}.
 */
export function withSiblingRanges<T extends Pick<Manifest, DependencyGroup>>(
  manifest: T,
  versions: ReadonlyMap<string, string>,
): T {
  const groups = dependencyGroups.flatMap((group) => {
    const ranges = Object.entries(manifest[group] ?? {}).map(([name, range]) => {
      const version = versions.get(name);
      return [name, version === undefined ? range : siblingRange(version)];
    });
    return ranges.length === 0 ? [] : [[group, Object.fromEntries(ranges)]];
  });
  return { ...manifest, ...Object.fromEntries(groups) };
}

/**
 * Checks that all manifests follow the same conventions.
 *
 * @returns one line for each violation
 */
export function manifestViolations(workspaces: readonly Workspace[]): string[] {
  const siblings = new Map(workspaces.map(({ manifest }) => [manifest.name, manifest.version]));
  const seen = new Map<string, string>();
  return workspaces.flatMap(({ folder, manifest }) => {
    const complain = (what: string): string => `${folder}/package.json: ${what}`;
    const common = [
      manifest.name === `@mon/${folder.split("/").at(-1)}`
        ? []
        : [`expected name @mon/${folder.split("/").at(-1)}`],
      manifest.type === "module" ? [] : ['expected "type": "module"'],
      manifest.license === "Apache-2.0" ? [] : ["expected license Apache-2.0"],
      scripts
        .filter((name) => manifest.scripts?.[name] === undefined)
        .map((name) => `expected a script ${name}`),
      directScripts
        .filter((name) => manifest.nx?.targets?.[name]?.command !== manifest.scripts?.[name])
        .map((name) => `expected nx.targets.${name}.command to equal the script ${name}`),
      dependencyViolations(manifest, siblings, seen),
    ].flat();
    const own = folder.startsWith("apps/") ? appViolations(manifest) : packageViolations(folder, manifest);
    return [...common, ...own].map(complain);
  });
}

function dependencyViolations(
  manifest: Manifest,
  siblings: ReadonlyMap<string, string>,
  seen: Map<string, string>,
): string[] {
  return dependencyGroups.flatMap((group) =>
    Object.entries(manifest[group] ?? {}).flatMap(([name, version]) => {
      const siblingVersion = siblings.get(name);
      if (siblingVersion !== undefined) {
        const range = siblingRange(siblingVersion);
        return version === range ? [] : [`expected ${name} ${range}, got ${version}`];
      }
      if (group === "peerDependencies") return [];
      if (!/^\d+\.\d+\.\d+(-.+)?$/.test(version))
        return [`expected an exact version of ${name}, got ${version}`];
      const other = seen.get(name) ?? version;
      seen.set(name, other);
      return other === version ? [] : [`has ${name} ${version} where another has ${other}`];
    }),
  );
}

function packageViolations(folder: string, manifest: Manifest): string[] {
  return [
    manifest.sideEffects === false ? [] : ['expected "sideEffects": false'],
    Object.entries(manifest.exports ?? {}).flatMap(([subpath, target]) => {
      const wanted = JSON.stringify(manifest.private ? sourceOf(subpath) : publishedTargets(subpath));
      return JSON.stringify(target) === wanted ? [] : [`expected exports["${subpath}"] to be ${wanted}`];
    }),
    Object.keys(manifest.exports ?? {})
      .filter((subpath) => subpath.startsWith("./internal") && (manifest.private || subpath !== "./internal"))
      .map(
        (subpath) =>
          `expected no export "${subpath}": only a published package has "./internal", and only one`,
      ),
    manifest.private ? privateViolations(folder, manifest) : publishedViolations(folder, manifest),
  ].flat();
}

function privateViolations(folder: string, manifest: Manifest): string[] {
  return [
    path.posix.dirname(folder) === "packages" ? ["a library is published: expected no private"] : [],
    manifest.version === noVersion
      ? []
      : [`a private package is not released: expected version ${noVersion}`],
  ].flat();
}

function publishedViolations(folder: string, manifest: Manifest): string[] {
  const node = node20Packages.includes(manifest.name) ? ">=20.15" : ">=22.15";
  const prepack = `node ${path.posix.relative(folder, "tools/build/require-dist.mjs")}`;
  return [
    folder.startsWith("packages/broker-parts/") ? ["a broker part is not published: expected private"] : [],
    manifest.scripts?.prepack === prepack ? [] : [`expected the script prepack to be ${prepack}`],
    manifest.publishConfig?.provenance
      ? ["expected no publishConfig.provenance, which fails outside CI"]
      : [],
    manifest.engines?.node === node ? [] : [`expected engines.node ${node}`],
    manifest.repository?.directory === folder ? [] : [`expected repository.directory ${folder}`],
    // npm refuses to install beside a version outside the range, even if the peer is optional and never imported.
    Object.entries(manifest.peerDependencies ?? {})
      .filter(([name, range]) => range !== "*" && !name.startsWith("@mon/"))
      .map(([name, range]) => `expected the range * for the peer ${name}, got ${range}`),
    JSON.stringify(manifest.typesVersions) === JSON.stringify(typesVersions)
      ? []
      : [`expected typesVersions to be ${JSON.stringify(typesVersions)}`],
    ["dist", "src"]
      .filter((name) => !manifest.files?.includes(name))
      .map((name) => `expected ${name} in files`),
    // `@mon/base` keeps its I/O apart, so that core packages cannot import it.
    folder.startsWith("packages/support/") &&
    manifest.name !== "@mon/base" &&
    publicSubpaths(manifest).length > 0
      ? ['a support package has no API: expected only the export "./internal"']
      : [],
  ].flat();
}

/** The order of the conditions matters, because Node uses the first one that matches. */
function publishedTargets(subpath: string): Record<string, string> {
  const stem = subpath === "." ? "index" : subpath.slice(2);
  return { "@mon/source": sourceOf(subpath), types: `./dist/${stem}.d.ts`, default: `./dist/${stem}.js` };
}

function appViolations(manifest: Manifest): string[] {
  return manifest.private === true ? [] : ["an app is not published: expected private"];
}
