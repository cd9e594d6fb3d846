/** Runs the static checks: types, Biome and knip. Like setup.mjs, this file is plain JavaScript. */
import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { root } from "../../setup.mjs";

/** @typedef {{ title: string, ok: boolean, output: string }} CheckResult */

/** The compiler options by which a project may be less strict than the shared ones. */
const relaxedOptions = { isolatedDeclarations: false, allowJs: true, resolveJsonModule: true };

/**
 * Runs all checks of the given projects concurrently.
 *
 * @param {readonly string[]} folders of the projects
 * @param {{ isAll: boolean, env: object }} options `isAll` is set for the whole repository, the only scope that knip can check
 * @returns {Promise<CheckResult[]>}
 */
export function runStaticChecks(folders, { isAll, env }) {
  const run = (title, tool, args) =>
    new Promise((resolve) => {
      const options = { cwd: root, env, maxBuffer: 64 * 1024 * 1024 };
      execFile(path.join(root, "node_modules", ".bin", tool), args, options, (error, stdout, stderr) =>
        resolve({ title, ok: error === null, output: stdout + stderr || (error?.message ?? "") }),
      );
    });
  return Promise.all([
    // Each thread of the compiler would check the shared imports again.
    ...typeProjects(folders).map(({ name, file }) =>
      run(`types of ${name}`, "tsc", ["-p", file, "--singleThreaded"]),
    ),
    run("biome", "biome", ["check", ...(isAll ? ["."] : folders)]),
    ...(isAll ? [run("knip", "knip", [])] : []),
  ]);
}

/**
 * Merges projects into one type check, because each alone would check all its imports again. The merged check uses the relaxed
 * options, so a quick second check looks for missing type annotations in the strict projects. A project with other options,
 * such as the DOM library, is checked separately.
 *
 * @returns {{ name: string, file: string }[]}
 */
function typeProjects(folders) {
  const apart = [];
  const merged = [];
  const annotated = [];
  for (const folder of folders) {
    const file = path.join(folder, "tsconfig.json");
    const text = fs.readFileSync(file, "utf8").replaceAll(/^\s*\/\/.*$/gm, "");
    const { compilerOptions = {}, include } = JSON.parse(text);
    if (Object.entries(compilerOptions).some(([name, value]) => relaxedOptions[name] !== value)) {
      apart.push({ name: path.relative(root, folder), file });
      continue;
    }
    const parts = include.map((part) => path.join(folder, part));
    merged.push(...parts);
    if (compilerOptions.isolatedDeclarations !== false) annotated.push(...parts);
  }
  // Import rewriting is off: nothing is emitted, and the compiler cannot rewrite an import of another project's file.
  const imports = { rewriteRelativeImportExtensions: false, allowImportingTsExtensions: true };
  return [
    ...writeProject("the projects for Node", "types.json", { ...relaxedOptions, ...imports }, merged),
    ...writeProject("exports", "annotations.json", { noCheck: true, noResolve: true, types: [] }, annotated),
    ...apart,
  ];
}

/** @returns {{ name: string, file: string }[]} the project, or none if it would be empty */
function writeProject(name, fileName, compilerOptions, include) {
  if (include.length === 0) return [];
  const file = path.join(root, ".nx", fileName);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  const base = path.join(root, "tsconfig.base.json");
  fs.writeFileSync(file, JSON.stringify({ extends: base, compilerOptions, include }));
  return [{ name, file }];
}
