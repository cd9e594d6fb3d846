/**
 * Tests the packages as a user receives them. It packs each, lints the tarballs with publint and attw, and installs them in an
 * empty project. There it imports and type-checks every subpath, and checks that every declared value exists at run time. It also
 * checks that every range on a sibling starts at the installed version, and prints each library's dependencies. Packages that support
 * Node 20 also run on it, and the libraries are tried with `require`, in a bundle for browsers, and on Bun and Deno, as their
 * READMEs claim.
 *
 * `--no-build` uses the existing builds. The last line is `N passed, M failed`.
 */
import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { checkPackage, createPackageFromTarballData } from "@arethetypeswrong/core";
import { publint } from "publint";
import { formatMessage } from "publint/utils";
import { buildPackages, packPackages } from "../build/tarballs.ts";
import { publishedFolders } from "../build/workspaces.mjs";
import { declaredValues } from "../checks/declared-values.ts";
import { installedWith } from "../checks/installed.ts";
import { siblingRange } from "../checks/manifests.ts";
import { type Manifest, readManifest } from "../checks/workspace.ts";
import { root } from "../setup.mjs";
import { checkExamples } from "./examples.ts";
import { checkOnNode20 } from "./node-20.ts";
import { checkOtherConsumers, runtimePackages } from "./other-consumers.ts";

/** Each thread of the compiler would check the shared imports again. */
const tsc = [path.join(root, "node_modules", ".bin", "tsc"), "--singleThreaded"];
const consumerTsconfig = {
  compilerOptions: {
    target: "es2024",
    // Connect's declarations name HeadersInit, which only the DOM's library has.
    lib: ["es2024", "esnext.disposable", "dom"],
    module: "nodenext",
    moduleResolution: "nodenext",
    types: ["node"],
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    verbatimModuleSyntax: true,
    skipLibCheck: false,
    noEmit: true,
  },
  files: ["consumer.ts"],
};

/** The module resolution mode that the packages do not support, because it does not know that Node can `require` an ES module. */
const ignored = new Set(["node16-cjs"]);

let passed = 0;
let failed = 0;

const project = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), "mon-pack-")));
try {
  await checkPackages(project);
} finally {
  fs.rmSync(project, { recursive: true });
}
console.log(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 && passed > 0 ? 0 : 1;

async function checkPackages(cwd: string): Promise<void> {
  if (!process.argv.includes("--no-build") && !count("build", (await buildPackages()) ? [] : ["see above"]))
    return;
  const packages = new Map(
    publishedFolders(root).map((folder) => [folder, readManifest(path.join(root, folder))]),
  );
  const files = new Map((await packPackages(cwd)).map(({ name, filename }) => [name, filename]));
  const tarballs = new Map<string, string>();
  for (const manifest of packages.values()) {
    const file = files.get(manifest.name)!;
    tarballs.set(manifest.name, `file:${file}`);
    count(`look at ${manifest.name}`, await flawsOf(fs.readFileSync(path.join(cwd, file)), manifest));
  }

  fs.writeFileSync(path.join(cwd, "package.json"), JSON.stringify(consumer(packages, tarballs)));
  // A new project does not inherit the repository's npm configuration, so install scripts are disabled explicitly.
  const install = ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
  if (!(await check("install the tarballs in an empty project", install, cwd))) return;
  count("every range on a sibling starts at the version that is tested here", rangeFlaws(packages, cwd));
  count("@mon/proto has every .proto file", missingSchemas(cwd));
  printInstalls(packages, cwd);

  const subpaths = [...packages.values()].flatMap(({ name, exports = {} }) =>
    Object.keys(exports).map((subpath) => path.posix.join(name, subpath)),
  );
  const lines = subpaths.map(
    (subpath, index) => `export * as module${index} from ${JSON.stringify(subpath)};`,
  );
  const file = path.join(cwd, "consumer.ts");
  fs.writeFileSync(file, `${lines.join("\n")}\n`);
  fs.writeFileSync(path.join(cwd, "tsconfig.json"), JSON.stringify(consumerTsconfig));
  // The demos mostly wait for elections and timers.
  await Promise.all([
    checkExamples(cwd, count),
    check("type-check a file that imports every subpath", [...tsc, "-p", cwd], cwd),
    checkImports(file, cwd),
  ]);
  await checkOnNode20(cwd, count);
  await checkOtherConsumers(cwd, count);
}

function missingSchemas(cwd: string): string[] {
  return fs
    .globSync("proto/**/*.proto", { cwd: root })
    .filter((file) => !fs.existsSync(path.join(cwd, "node_modules/@mon/proto", file)));
}

/** Imports each subpath of a file in a process of its own, so that none relies on what another has loaded. */
async function checkImports(file: string, cwd: string): Promise<void> {
  for (const [subpath, values] of declaredValues(file)) {
    // Siblings may need only types from `/internal`.
    const needsValues = !subpath.endsWith("/internal");
    const script = `import * as module from ${JSON.stringify(subpath)};
      const missing = ${JSON.stringify(values)}.filter((name) => !(name in module));
      if (missing.length > 0) throw new Error("declared as values, and not there: " + missing);
      if (${needsValues} && Object.keys(module).length === 0) throw new Error("exports nothing");`;
    await check(`import ${subpath}`, [process.execPath, "--input-type=module", "-e", script], cwd);
  }
}

/** Reads the installed manifests. A range that starts lower would admit versions that this test has not seen. */
function rangeFlaws(packages: ReadonlyMap<string, Manifest>, cwd: string): string[] {
  const installed = [...packages.values()].map(({ name }) =>
    readManifest(path.join(cwd, "node_modules", name)),
  );
  const ranges = new Map(installed.map(({ name, version }) => [name, siblingRange(version)]));
  return installed.flatMap(({ name, dependencies, peerDependencies }) =>
    Object.entries({ ...dependencies, ...peerDependencies })
      .filter(([sibling, range]) => sibling.startsWith("@mon/") && range !== ranges.get(sibling))
      .map(([sibling, range]) => `${name}: expected ${sibling} ${ranges.get(sibling)}, got ${range}`),
  );
}

function printInstalls(packages: ReadonlyMap<string, Manifest>, cwd: string): void {
  for (const [folder, { name }] of packages) {
    if (path.posix.dirname(folder) !== "packages") continue;
    const others = installedWith(cwd, name);
    console.log(
      `    ${name} installs ${others.length}${others.length > 0 ? ":" : ""} ${others.join(", ")}`.trimEnd(),
    );
  }
}

/** The manifest of a project that uses all packages, with the peers that they leave to their user. */
function consumer(packages: ReadonlyMap<string, Manifest>, tarballs: ReadonlyMap<string, string>): object {
  const { devDependencies = {} } = readManifest(root);
  const peers = [...packages.values()].flatMap(({ peerDependencies = {} }) => Object.keys(peerDependencies));
  // The Kubernetes client's declarations refer to those of ws, but it does not depend on them.
  const versions = ["@types/node", "@types/ws", ...peers].map((name) => [name, devDependencies[name] ?? "*"]);
  return {
    private: true,
    type: "module",
    dependencies: { ...Object.fromEntries(versions), ...Object.fromEntries(tarballs) },
    devDependencies: runtimePackages,
  };
}

/** Returns the problems that publint and attw find in a tarball, for users who import it from ES modules. */
async function flawsOf(tarball: Buffer, manifest: Manifest): Promise<string[]> {
  // The bytes are copied, because a Buffer may be a view of a larger ArrayBuffer.
  const bytes = new Uint8Array(tarball);
  const { messages } = await publint({ pack: { tarball: bytes.buffer }, strict: true });
  const analysis = await checkPackage(createPackageFromTarballData(bytes));
  const problems = analysis.types === false ? [] : analysis.problems;
  return [
    ...messages.map((message) => formatMessage(message, { ...manifest }, { color: false }) ?? message.code),
    ...problems
      .filter((problem) => !("resolutionKind" in problem && ignored.has(problem.resolutionKind)))
      .map((problem) => JSON.stringify(problem)),
  ];
}

/** Runs one command, shows what it printed when it fails, and counts it. */
function check(title: string, [command = "", ...args]: string[], cwd: string): Promise<boolean> {
  return new Promise((resolve) => {
    // The message of the error includes standard error.
    execFile(command, args, { cwd }, (error, stdout) =>
      resolve(count(title, error === null ? [] : [stdout, error.message])),
    );
  });
}

function count(title: string, complaints: readonly string[]): boolean {
  const isGood = complaints.length === 0;
  console.log(`${isGood ? "ok" : "FAILED"}  ${title}`);
  if (!isGood) console.log(complaints.filter((text) => text !== "").join("\n"));
  if (isGood) passed += 1;
  else failed += 1;
  return isGood;
}
