import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { publicLibraryFolders } from "../build/workspaces.mjs";
import { type Lockfile, lockfileViolations } from "../checks/lockfile.ts";
import { manifestViolations, publicSubpaths, withSiblingRanges } from "../checks/manifests.ts";
import { type Manifest, readWorkspaces } from "../checks/workspace.ts";
import { root } from "../setup.mjs";

const workspaces = readWorkspaces(root);
const read = (...parts: string[]) => fs.readFileSync(path.join(root, ...parts), "utf8");

const good: Manifest = {
  name: "@mon/ring",
  version: "1.2.3",
  license: "Apache-2.0",
  type: "module",
  sideEffects: false,
  engines: { node: ">=22.15" },
  repository: { directory: "packages/ring" },
  files: ["dist", "src"],
  typesVersions: { "*": { "*": ["dist/*.d.ts"] } },
  exports: {
    ".": { "@mon/source": "./src/index.ts", types: "./dist/index.d.ts", default: "./dist/index.js" },
    "./testing": {
      "@mon/source": "./src/testing.ts",
      types: "./dist/testing.d.ts",
      default: "./dist/testing.js",
    },
  },
  scripts: { build: "", test: "", typecheck: "", prepack: "node ../../tools/build/require-dist.mjs" },
  nx: { targets: { build: { command: "" }, test: { command: "" } } },
};
const violations = (manifest: Manifest, folder = "packages/ring") =>
  manifestViolations([{ folder, manifest, sources: [], others: [] }]);

test("a complete manifest passes", () => {
  expect(violations(good)).toEqual([]);
});

test.each<[string, Partial<Manifest>, string]>([
  ["another name", { name: "@mon/circle" }, "expected name @mon/ring"],
  ["a range for a dependency", { dependencies: { yaml: "^2.0.0" } }, "exact version of yaml"],
  ["no sources in the tarball", { files: ["dist"] }, "expected src in files"],
  ["a peer that can block an install", { peerDependencies: { vitest: ">=4" } }, "* for the peer vitest"],
  ["a package that only CI can publish", { publishConfig: { provenance: true } }, "provenance"],
  ["no script", { scripts: {} }, "expected a script test"],
  ["a tarball without its build", { scripts: {} }, "expected the script prepack"],
  ["a script that nx does not run", { nx: {} }, "expected nx.targets.test.command"],
  ["a second internal subpath", { exports: { "./internal-ha": {} } }, 'expected no export "./internal-ha"'],
  ["a private package", { private: true }, "expected no private"],
  [
    "types after default",
    { exports: { ".": { default: "./dist/index.js", types: "./dist/index.d.ts" } } },
    'exports["."]',
  ],
])("%s: caught", (_claim, change, message) => {
  expect(violations({ ...good, ...change })).toContainEqual(expect.stringContaining(message));
});

test("siblings that disagree about a version: caught", () => {
  const other = {
    ...good,
    name: "@mon/b",
    repository: { directory: "packages/b" },
    dependencies: { yaml: "2.0.0" },
  };
  const found = manifestViolations([
    { folder: "packages/b", manifest: other, sources: [], others: [] },
    {
      folder: "packages/ring",
      manifest: { ...good, dependencies: { yaml: "2.0.1", "@mon/b": "1.0.0" } },
      sources: [],
      others: [],
    },
  ]);
  expect(found).toEqual([
    expect.stringContaining("has yaml 2.0.1 where another has 2.0.0"),
    expect.stringContaining("expected @mon/b ~1.2.3, got 1.0.0"),
  ]);
});

test("a range that admits an older sibling is caught, and a release raises it", () => {
  const sibling = { ...good, name: "@mon/b", version: "0.3.0", repository: { directory: "packages/b" } };
  const found = (manifest: Manifest) =>
    manifestViolations([
      { folder: "packages/b", manifest: sibling, sources: [], others: [] },
      { folder: "packages/ring", manifest, sources: [], others: [] },
    ]);
  const outdated = { ...good, dependencies: { "@mon/b": "~0.2.0", yaml: "2.0.0" } };
  expect(found(outdated)).toEqual([expect.stringContaining("expected @mon/b ~0.3.0")]);
  const raised = withSiblingRanges(outdated, new Map([["@mon/b", "0.3.0"]]));
  expect(raised).toEqual({ ...good, dependencies: { "@mon/b": "~0.3.0", yaml: "2.0.0" } });
  expect(found(raised)).toEqual([]);
});

test("a published support package with an API is caught", () => {
  expect(violations(good, "packages/support/ring")).toContainEqual(expect.stringContaining("has no API"));
});

test("a broker part is private, has no version, and exports its sources", () => {
  const folder = "packages/broker-parts/ring";
  const part = { ...good, private: true, version: "0.0.0", exports: { ".": "./src/index.ts" } };
  expect(violations(part, folder)).toEqual([]);
  expect(violations({ ...part, version: "1.2.3" }, folder)).toEqual([
    expect.stringContaining("version 0.0.0"),
  ]);
  expect(violations(good, folder)).toContainEqual(expect.stringContaining("expected private"));
});

test("an app that could be published by accident: caught", () => {
  expect(violations({ ...good, name: "@mon/node" }, "apps/node")).toEqual([
    expect.stringContaining("expected private"),
  ]);
});

test("every manifest of the repository is complete and agrees with the others", () => {
  expect(manifestViolations(workspaces)).toEqual([]);
});

test("every published package carries the licence and a README", () => {
  const missing = workspaces
    .filter(({ manifest }) => !manifest.private)
    .flatMap(({ folder }) => ["LICENSE", "README.md"].map((name) => path.join(folder, name)))
    .filter(
      (file) =>
        !fs.existsSync(path.join(root, file)) || (file.endsWith("LICENSE") && read(file) !== read("LICENSE")),
    );
  expect(missing).toEqual([]);
});

test("the README of every published package names its oldest Node", () => {
  const silent = workspaces.filter(
    ({ folder, manifest }) =>
      !manifest.private &&
      !read(folder, "README.md").includes(`Node ${manifest.engines?.node?.slice(2)} or newer`),
  );
  expect(silent.map(({ folder }) => folder)).toEqual([]);
});

test("the libraries publish their changelogs", () => {
  const found = workspaces.filter(({ manifest }) => manifest.files?.includes("CHANGELOG.md"));
  expect(found.map(({ folder }) => folder).sort()).toEqual([...publicLibraryFolders(root)].sort());
});

test("the subpath ./internal is allowed, and is not part of the API", () => {
  const internal = {
    "@mon/source": "./src/internal.ts",
    types: "./dist/internal.d.ts",
    default: "./dist/internal.js",
  };
  const manifest = { ...good, exports: { ...good.exports, "./internal": internal } };
  expect(violations(manifest)).toEqual([]);
  expect(publicSubpaths(manifest)).toEqual([".", "./testing"]);
});

test("a lockfile that names a download address, or leaves out an integrity: caught", () => {
  const packages = {
    "": {},
    "packages/a": {},
    "node_modules/@mon/a": { resolved: "packages/a", link: true },
    "node_modules/b": { resolved: "https://registry.npmjs.org/b/-/b-1.0.0.tgz", integrity: "sha512-" },
    "node_modules/c": {},
  };
  expect(lockfileViolations({ lockfileVersion: 2, packages })).toEqual([
    "expected lockfileVersion 3, got 2",
    "node_modules/b: names a download address, https://registry.npmjs.org/b/-/b-1.0.0.tgz",
    "node_modules/c: has no integrity",
  ]);
});

test("a lockfile that lacks an optional package, or has it only in another version: caught", () => {
  const integrity = "sha512-";
  const packages = {
    "node_modules/a": { integrity, optionalDependencies: { "a-linux": "2.0.0", "a-darwin": "2.0.0" } },
    "node_modules/a-linux": { integrity, version: "2.0.0" },
    "node_modules/b": { integrity, optionalDependencies: { "a-linux": "^2.0.0" } },
    "node_modules/b/node_modules/a": { integrity, optionalDependencies: { "a-linux": "1.0.0" } },
  };
  const remedy = "is missing: run npm install --package-lock-only";
  expect(lockfileViolations({ lockfileVersion: 3, packages })).toEqual([
    `node_modules/a: optional package a-darwin@2.0.0 ${remedy}`,
    `node_modules/b/node_modules/a: optional package a-linux@1.0.0 ${remedy}`,
  ]);
});

test("the repository's lockfile is complete, and names no download address", () => {
  const lockfile: Lockfile = JSON.parse(read("package-lock.json"));
  expect(Object.keys(lockfile.packages).length).toBeGreaterThan(100);
  expect(lockfileViolations(lockfile)).toEqual([]);
});

test("tsc is TypeScript 7, though `typescript` is an alias of 6 for the tools that need its API", () => {
  const tsc = path.join(root, "node_modules", ".bin", "tsc");
  expect(String(execFileSync(tsc, ["-v"]))).toMatch(/^Version 7\./);
});
