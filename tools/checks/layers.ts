import path from "node:path";
import type { ModuleImport, SourceFile } from "./source-file.ts";
import type { Workspace } from "./workspace.ts";

/**
 * - `core`: algorithms and contracts. I/O, clock and randomness are injected.
 * - `host`: imports core, and does I/O through interfaces that it declares.
 * - `runtime`: imports core, and provides what every process or server needs: logs, metrics, files and RPC.
 * - `io`: imports core, runtime, the interfaces that host packages declare, and one driver.
 * - `service`: a running part of a broker. It imports the layers above, and declares interfaces for other services.
 * - `app`: wires the others together. Nothing imports it.
 */
export type Layer = "core" | "host" | "runtime" | "io" | "service" | "app";

const layers: readonly string[] = ["core", "host", "runtime", "io", "service", "app"] satisfies Layer[];

/** Which layers a layer may import. */
const allowedLayers: Readonly<Record<Layer, readonly Layer[]>> = {
  core: ["core"],
  host: ["core"],
  runtime: ["core", "runtime"],
  io: ["core", "host", "runtime"],
  service: ["core", "host", "runtime", "io"],
  app: ["core", "host", "runtime", "io", "service"],
};

/** Third-party packages without I/O, which any layer may use. */
const purePackages: ReadonlySet<string> = new Set([
  "@bufbuild/protobuf",
  "@lezer/highlight",
  "@lezer/lr",
  "@prometheus-io/lezer-promql",
  "crc-32",
  "ipaddr.js",
  "js-md5",
  "js-sha256",
  "re2js",
  "semver",
  "yaml",
  "zod",
]);

/** The other third-party packages that each runtime, io or service package may import. An io package has one driver. */
const drivers: Readonly<Record<string, readonly string[]>> = {
  "@mon/backup-storage": ["s3mini"],
  "@mon/client": ["@connectrpc/connect", "@connectrpc/connect-node"],
  "@mon/clock-check": ["lru-cache"],
  "@mon/hostmgr-node": ["@kubernetes/client-node"],
  "@mon/level-directory": ["level"],
  "@mon/level-store": ["level"],
  "@mon/query-node": ["@connectrpc/connect", "lru-cache", "prom-client"],
  "@mon/raft-connect": ["@connectrpc/connect", "@connectrpc/connect-node"],
  "@mon/raft-level": ["level"],
  "@mon/redis-store": ["ioredis"],
  "@mon/shared-state": ["@connectrpc/connect"],
  "@mon/otlp": ["@connectrpc/connect", "lru-cache"],
  "@mon/prometheus": ["@connectrpc/connect", "lru-cache", "prom-client", "snappyjs"],
  "@mon/alert-node": ["@connectrpc/connect", "nodemailer", "prom-client"],
  "@mon/config-node": ["@connectrpc/connect"],
  "@mon/rpc": ["@connectrpc/connect", "@connectrpc/connect-node"],
  "@mon/runtime": ["pino", "prom-client"],
  "@mon/store-node": ["@connectrpc/connect", "prom-client"],
  "@mon/host-watch": ["@connectrpc/connect", "lru-cache", "prom-client"],
  "@mon/cluster-node": ["@connectrpc/connect", "@connectrpc/connect-node", "prom-client"],
  "@mon/server": ["@connectrpc/connect", "@connectrpc/connect-node", "lru-cache", "prom-client"],
};

/** The io packages that other io packages may import, each with its permitted importers. */
const shared: Readonly<Record<string, readonly string[]>> = {
  "@mon/level-directory": ["@mon/level-store", "@mon/raft-level"],
  "@mon/store-engine": ["@mon/level-store", "@mon/redis-store"],
};

/** The built-ins that core may import. All are pure functions. */
const pureBuiltins: Readonly<Record<string, readonly string[]>> = {
  "node:assert": ["default", "ok", "strict"],
  "node:assert/strict": ["default", "ok"],
  "node:buffer": ["Buffer", "isAscii", "isUtf8"],
  "node:crypto": ["createHash", "createHmac", "hash", "hkdfSync", "timingSafeEqual"],
  "node:util": ["isDeepStrictEqual", "TextDecoder", "TextEncoder", "toUSVString"],
  "node:zlib": [
    "constants",
    "crc32",
    "deflateRawSync",
    "deflateSync",
    "gunzipSync",
    "gzipSync",
    "inflateRawSync",
    "inflateSync",
    "zstdCompressSync",
    "zstdDecompressSync",
  ],
};

/** An edge of the project graph: `source` depends on `target`. */
export interface Edge {
  readonly source: string;
  readonly target: string;
}

/** @returns the workspace's layer, or undefined when its tags name none, or several */
export function layerOf({ manifest }: Workspace): Layer | undefined {
  const named = (manifest.nx?.tags ?? [])
    .filter((tag) => tag.startsWith("layer:"))
    .map((tag) => tag.slice(6));
  const [layer] = named;
  // Checked against the list of layers, so the cast holds.
  return named.length === 1 && layer !== undefined && layers.includes(layer) ? (layer as Layer) : undefined;
}

/** Raft exports a system clock for its callers, because it has no dependency that provides one. Its own code does not use it. */
const exportedClock = "packages/raft/src/node/system-clock.ts";

/** These files warn of ignored options through `globalThis.process`. A caller who misplaces an option would not pass in a logger. */
const optionChecks = [
  "packages/hashring/src/options-check.ts",
  "packages/raft/src/node/constructor-check.ts",
];

/** `@mon/base` is core, but this subpath of it, with the folder of the same name, belongs to the layer runtime. */
const baseOnNode = {
  specifier: "@mon/base/node",
  files: /^packages\/support\/base\/src\/node(\.ts$|\/)/,
};

/**
 * Checks the imports of every file, and the use of globals such as `Date.now` in the pure layers.
 *
 * @param rootDevDependencies - packages that any test or configuration may import
 * @returns one line for each violation
 */
export function importViolations(
  workspaces: readonly Workspace[],
  rootDevDependencies: ReadonlySet<string>,
): string[] {
  const byName = new Map(workspaces.map((workspace) => [workspace.manifest.name, workspace]));
  return workspaces.flatMap((workspace) => {
    const layer = layerOf(workspace);
    if (layer === undefined) return [`${workspace.folder}: expected one tag layer:${layers.join("|")}`];
    const { manifest } = workspace;
    const shipped = declaredBy(
      manifest.dependencies,
      manifest.peerDependencies,
      manifest.optionalDependencies,
    );
    const inTests = new Set([
      ...shipped,
      ...declaredBy(manifest.devDependencies),
      ...rootDevDependencies,
      manifest.name,
    ]);
    return [
      ...workspace.sources.flatMap((file) => {
        const fileLayer = baseOnNode.files.test(file.path) ? "runtime" : layer;
        return [
          ...file.imports.flatMap((wanted) => [
            ...placeViolations(workspace, file, wanted),
            ...declarationViolations(shipped, file, wanted),
            ...layerViolations(fileLayer, workspace, byName, file, wanted),
          ]),
          ...(isPureLayer(fileLayer) && file.path !== exportedClock
            ? file.ambient
                .filter((use) => use !== "globalThis" || !optionChecks.includes(file.path))
                .map((use) => `${file.path}: ${layer} uses ${use}, which must be injected`)
            : []),
        ];
      }),
      ...workspace.others.flatMap((file) =>
        file.imports.flatMap((wanted) => [
          ...placeViolations(workspace, file, wanted),
          ...declarationViolations(inTests, file, wanted),
        ]),
      ),
    ];
  });
}

/**
 * Checks nx's project graph. Its edges must respect the layers, and it must have an edge for every import between packages, or
 * `nx affected` would miss projects.
 */
export function edgeViolations(workspaces: readonly Workspace[], edges: readonly Edge[]): string[] {
  const byName = new Map(workspaces.map((workspace) => [workspace.manifest.name, workspace]));
  const known = new Set(edges.map(({ source, target }) => `${source} → ${target}`));
  const forbidden = edges.flatMap(({ source, target }) => {
    const from = byName.get(source);
    const to = byName.get(target);
    if (from === undefined || to === undefined) return [];
    // An app's tests may start another app. nx needs that edge to run them when the other app changes.
    const isTestOnly = layerOf(from) === "app" && from.manifest.devDependencies?.[target] !== undefined;
    return isAllowed(from, to) || isTestOnly ? [] : [`${source} → ${target}: ${reason(from, to)}`];
  });
  const missing = workspaces.flatMap(({ manifest, sources }) => {
    const siblings = new Set(
      sources.flatMap((file) => file.imports.map(({ specifier }) => packageOf(specifier))),
    );
    siblings.delete(manifest.name);
    return [...siblings]
      .filter((name) => byName.has(name) && !known.has(`${manifest.name} → ${name}`))
      .map((name) => `${manifest.name} → ${name}: imported, but not an edge of nx's graph`);
  });
  return [...forbidden, ...missing];
}

/**
 * Checks that no published package needs a private one, and that no support package needs a broker part. Direct dependencies are
 * enough, because a longer path has a step that is reported.
 */
export function weightViolations(workspaces: readonly Workspace[]): string[] {
  const isBrokerPart = ({ folder }: Workspace): boolean => folder.startsWith("packages/broker-parts/");
  return workspaces
    .filter((workspace) => workspace.folder.startsWith("packages/") && !isBrokerPart(workspace))
    .flatMap(({ folder, manifest }) => {
      const needed = declaredBy(
        manifest.dependencies,
        manifest.peerDependencies,
        manifest.optionalDependencies,
      );
      return workspaces
        .filter((other) => needed.has(other.manifest.name))
        .filter((other) => isBrokerPart(other) || (other.manifest.private && !manifest.private))
        .map(
          (other) =>
            `${folder}: depends on the private package ${other.manifest.name}; move the code that it needs to a published one`,
        );
    });
}

function layerViolations(
  layer: Layer,
  workspace: Workspace,
  byName: ReadonlyMap<string, Workspace>,
  file: SourceFile,
  { specifier, names }: ModuleImport,
): string[] {
  const isPure = isPureLayer(layer);
  const target = specifier.startsWith(".") ? path.posix.join(path.posix.dirname(file.path), specifier) : "";
  if (isPure && (specifier === baseOnNode.specifier || baseOnNode.files.test(target)))
    return [`${file.path}: imports ${specifier}: ${layer} may not import runtime`];
  if (specifier.startsWith(".") || layer === "app") {
    const app = byName.get(packageOf(specifier));
    const isApp = app !== undefined && layerOf(app) === "app";
    return isApp ? [`${file.path}: imports ${specifier}: ${reason(workspace, app)}`] : [];
  }
  const name = packageOf(specifier);
  const sibling = byName.get(name);
  if (sibling !== undefined) {
    const isFine = sibling === workspace || isAllowed(workspace, sibling);
    return isFine ? [] : [`${file.path}: imports ${specifier}: ${reason(workspace, sibling)}`];
  }
  if (specifier.startsWith("node:")) {
    if (!isPure) return [];
    const pure = pureBuiltins[specifier] ?? [];
    return names
      .filter((imported) => !pure.includes(imported))
      .map(
        (imported) =>
          `${file.path}: ${layer} imports ${imported} from ${specifier}, which is not on the list of pure functions`,
      );
  }
  if (purePackages.has(name) || isConformanceSuite(workspace, file, name)) return [];
  if (!isPure && drivers[workspace.manifest.name]?.includes(name)) return [];
  const may = isPure
    ? "core and pure packages"
    : `${allowedLayers[layer].join(", ")}, pure packages and its drivers`;
  return [`${file.path}: imports ${specifier}: ${layer} may import ${may}`];
}

/** An exported conformance suite may import its test runner, which is an optional peer dependency. */
function isConformanceSuite({ folder, manifest }: Workspace, file: SourceFile, name: string): boolean {
  const place = path.posix.relative(`${folder}/src`, file.path);
  return (
    name === "vitest" &&
    /^(conformance|testing)\b/.test(place) &&
    manifest.peerDependencies?.vitest !== undefined
  );
}

/** Checks that a file imports files of its own workspace by path, and everything else by package name. */
function placeViolations({ folder }: Workspace, file: SourceFile, { specifier }: ModuleImport): string[] {
  if (specifier === "(computed)")
    return file.path.startsWith(`${folder}/src/`) ? [`${file.path}: imports a computed name`] : [];
  if (!specifier.startsWith(".")) return [];
  const target = path.posix.join(path.posix.dirname(file.path), specifier);
  const isSource = file.path.startsWith(`${folder}/src/`);
  const home = isSource ? `${folder}/src/` : `${folder}/`;
  const isTool = !isSource && /^tools\/(bench|build|harness)\//.test(target);
  const isManifest = target === `${folder}/package.json`;
  return target.startsWith(home) || isTool || isManifest
    ? []
    : [`${file.path}: imports ${specifier} by path; packages are imported by name`];
}

function declarationViolations(
  declared: ReadonlySet<string>,
  file: SourceFile,
  { specifier }: ModuleImport,
): string[] {
  if (/^[./#(]|^node:|^virtual:/.test(specifier)) return [];
  const name = packageOf(specifier);
  return declared.has(name) ? [] : [`${file.path}: imports ${name}, which its package.json does not declare`];
}

function isPureLayer(layer: Layer): boolean {
  return layer === "core" || layer === "host";
}

function isAllowed(from: Workspace, to: Workspace): boolean {
  const [fromLayer, toLayer] = [layerOf(from), layerOf(to)];
  if (fromLayer === undefined || toLayer === undefined) return false;
  const isShared = shared[to.manifest.name]?.includes(from.manifest.name) ?? false;
  return allowedLayers[fromLayer].includes(toLayer) || isShared;
}

function reason(from: Workspace, to: Workspace): string {
  return `${layerOf(from)} may not import ${layerOf(to)}`;
}

function declaredBy(...groups: readonly (Readonly<Record<string, string>> | undefined)[]): Set<string> {
  return new Set(groups.flatMap((group) => Object.keys(group ?? {})));
}

function packageOf(specifier: string): string {
  const parts = specifier.split("/");
  return specifier.startsWith("@") ? parts.slice(0, 2).join("/") : (parts[0] ?? specifier);
}
