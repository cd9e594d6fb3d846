/** Checks what the READMEs say about module systems and runtimes, other than ES modules on Node. */
import fs from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import path from "node:path";
import vm from "node:vm";
import { build } from "esbuild";
import { publicLibraryFolders } from "../build/workspaces.mjs";
import { publicSubpaths } from "../checks/manifests.ts";
import { readManifest } from "../checks/workspace.ts";
import { readmeSnippets } from "../harness/readme-snippets.ts";
import { root } from "../setup.mjs";
import { complaintsOf } from "./complaints.ts";

type Count = (title: string, complaints: readonly string[]) => unknown;

/** The development dependencies that the project needs. Their binaries come as optional dependencies, so no install script runs. */
export const runtimePackages: Readonly<Record<string, string>> = { bun: "1.5.0", deno: "2.9.6" };

const commonJsSentence = "`require` loads it";
const runtimesSentence = "also runs on Bun and Deno";

/** @param cwd - a project with the tarballs and the {@link runtimePackages} installed */
export async function checkOtherConsumers(cwd: string, count: Count): Promise<void> {
  const libraries = publicLibraryFolders(root).map((folder) => {
    const manifest = readManifest(path.join(root, folder));
    const readme = fs.readFileSync(path.join(cwd, "node_modules", manifest.name, "README.md"), "utf8");
    return { manifest, text: readme.replace(/\s+/g, " ") };
  });
  count(
    "each README names its module systems",
    libraries.filter(({ text }) => !text.includes(commonJsSentence)).map(({ manifest }) => manifest.name),
  );
  const subpaths = libraries.flatMap(({ manifest }) =>
    publicSubpaths(manifest)
      // Vitest cannot be loaded by `require`.
      .filter((subpath) => subpath !== "./conformance")
      .map((subpath) => path.posix.join(manifest.name, subpath)),
  );
  count("a project with the settings of NestJS 10 compiles and runs", await nestComplaints(cwd, subpaths));
  count("@mon/hashring runs in a bundle without Node's modules and globals", await bundleComplaints(cwd));
  for (const { manifest } of libraries.filter(({ text }) => text.includes(runtimesSentence)))
    for (const runtime of ["bun", "deno"] as const)
      count(
        `run the README of ${manifest.name} on ${runtime}`,
        await runtimeComplaints(cwd, manifest.name, runtime),
      );
}

async function nestComplaints(cwd: string, subpaths: readonly string[]): Promise<string[]> {
  const folder = path.join(cwd, "nest");
  fs.mkdirSync(folder);
  const compilerOptions = {
    module: "commonjs",
    moduleResolution: "node10",
    target: "es2021",
    types: ["node"],
    skipLibCheck: true,
    noImplicitAny: true,
    ignoreDeprecations: "6.0",
  };
  const lines = subpaths.map(
    (subpath, index) => `export * as module${index} from ${JSON.stringify(subpath)};\n`,
  );
  fs.writeFileSync(path.join(folder, "package.json"), "{}");
  fs.writeFileSync(
    path.join(folder, "tsconfig.json"),
    JSON.stringify({ compilerOptions, files: ["main.ts"] }),
  );
  fs.writeFileSync(path.join(folder, "main.ts"), lines.join(""));
  // The native compiler no longer has this module resolution.
  const tsc = path.join(root, "node_modules/@typescript/old/lib/tsc.js");
  const complaints = await complaintsOf(process.execPath, [tsc, "-p", "."], folder, []);
  return complaints.length > 0 ? complaints : await complaintsOf(process.execPath, ["main.js"], folder, []);
}

async function bundleComplaints(cwd: string): Promise<string[]> {
  const contents = `import { createRing, deserializeRing } from "@mon/hashring";
    const ring = createRing({ members: [{ id: "broker-1" }, { id: "broker-2" }, { id: "broker-3" }] });
    globalThis.owner = deserializeRing(ring.serialize()).owner("session:42");`;
  try {
    const { outputFiles } = await build({
      stdin: { contents, resolveDir: cwd },
      bundle: true,
      platform: "browser",
      write: false,
      logLevel: "silent",
    });
    const context = { TextEncoder, TextDecoder, owner: undefined };
    vm.runInNewContext(outputFiles[0]!.text, context);
    return context.owner === "broker-1" ? [] : [`expected the owner broker-1, got ${context.owner}`];
  } catch (error) {
    return [String(error)];
  }
}

async function runtimeComplaints(cwd: string, name: string, runtime: "bun" | "deno"): Promise<string[]> {
  const pattern = runtime === "bun" ? "node_modules/@oven/*/bin/bun" : "node_modules/@deno/*/deno";
  const binary = fs.globSync(pattern, { cwd }).find((file) => !file.includes("musl"));
  if (binary === undefined) return [`npm installed no ${pattern} for this platform`];
  const file = path.join(cwd, `${runtime}-snippet.mjs`);
  const complaints: string[] = [];
  for (const { code, prints } of await readmeSnippets(path.join(cwd, "node_modules", name))) {
    // Each runtime formats objects in its own way.
    const log =
      'import { format as formatAsNode } from "node:util"; console.log = (...all) => process.stdout.write(formatAsNode(...all) + "\\n");';
    fs.writeFileSync(file, `${log}\n${stripTypeScriptTypes(code)}`);
    const args = runtime === "bun" ? ["--no-install", file] : ["run", "--allow-all", "--cached-only", file];
    complaints.push(...(await complaintsOf(path.join(cwd, binary), args, cwd, prints)));
  }
  return complaints;
}
