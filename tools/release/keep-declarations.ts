/**
 * Saves the type declarations of a release, so that the type check of `tools` verifies that later versions stay compatible.
 * `npm run build && node tools/run.mjs tools/release/keep-declarations.ts NAME` writes
 * `tools/test/fixtures/declarations/NAME`.
 *
 * Next to the declarations of each public subpath is a program that uses all of them against the current package. A deliberate change
 * gets a `@ts-expect-error` with the reason in that program. `methods.txt` lists the methods of classes, for `released-methods.test.ts`.
 */
import fs from "node:fs";
import path from "node:path";
import ts from "typescript";
import { packageFolders } from "../build/workspaces.mjs";
import { publicExports } from "../checks/manifests.ts";
import { readManifest } from "../checks/workspace.ts";
import { root } from "../setup.mjs";
import { methodLines, methodsByClass } from "./class-methods.ts";
import { KeptDeclarations } from "./kept-declarations.ts";
import { loadDeclarations, programThatUses } from "./program-that-uses.ts";

const [name, source = root] = process.argv.slice(2);
if (name === undefined)
  throw new Error("missing name: give the version or commit whose declarations these are");
const target = path.join(import.meta.dirname, "../test/fixtures/declarations", name);

const packages = packageFolders(source).map((folder) => {
  const dist = path.join(source, folder, "dist");
  const manifest = readManifest(path.join(source, folder));
  const files = fs.globSync("*.d.ts", { cwd: dist }).map((file) => {
    const text = fs.readFileSync(path.join(dist, file), "utf8");
    return ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  });
  return { name: manifest.name, subpaths: Object.keys(publicExports(manifest)), files };
});

const declarations = new KeptDeclarations(packages);
for (const { name, files } of packages) {
  const folder = path.join(target, path.basename(name));
  fs.mkdirSync(folder, { recursive: true });
  for (const file of files) fs.writeFileSync(path.join(folder, file.fileName), declarations.of(name, file));
}
const program = loadDeclarations(fs.globSync(path.join(target, "*/*.d.ts")));
const lines: string[] = [];
for (const { name, subpaths, files } of packages) {
  const methods = new Map(files.flatMap((file) => [...methodsByClass(file)]));
  for (const subpath of subpaths) {
    const stem = path.join(target, path.basename(name), subpath === "." ? "index" : subpath);
    const text = programThatUses(path.posix.join(name, subpath), `${stem}.d.ts`, program);
    fs.writeFileSync(`${stem}.program.ts`, text);
    lines.push(...methodLines(path.posix.join(name, subpath), text, methods));
  }
}
fs.writeFileSync(path.join(target, "methods.txt"), lines.join(""));
