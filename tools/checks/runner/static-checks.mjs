/** The checks that only read sources: types, Biome, knip. Plain JavaScript, as setup.mjs. */
import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { root } from "../../setup.mjs";

/** @typedef {{ title: string, ok: boolean, output: string }} CheckResult */

/**
 * Runs all checks of some projects at once.
 *
 * @param {readonly string[]} folders of the projects
 * @param {{ isAll: boolean, env: object }} options `isAll`: these are all projects; knip can judge only the whole repository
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
 * Projects with the shared compiler options become one project: alone, each would check the sources of all that it imports
 * again. One with options of its own stays apart.
 *
 * @returns {{ name: string, file: string }[]}
 */
function typeProjects(folders) {
  const projects = [];
  const include = [];
  for (const folder of folders) {
    const file = path.join(folder, "tsconfig.json");
    const text = fs.readFileSync(file, "utf8");
    if (text.includes('"compilerOptions"')) projects.push({ name: path.relative(root, folder), file });
    else include.push(...JSON.parse(text).include.map((part) => path.join(folder, part)));
  }
  if (include.length === 0) return projects;
  const file = path.join(root, ".nx", "types.json");
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, JSON.stringify({ extends: path.join(root, "tsconfig.base.json"), include }));
  return [{ name: "the projects with the shared options", file }, ...projects];
}
