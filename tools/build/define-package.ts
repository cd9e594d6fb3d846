import { execFileSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { defineConfig, type Options } from "tsup";

const shared = {
  format: "esm",
  // Packages that need a newer Node need it for its built-ins, not for syntax.
  target: "node20",
  platform: "node",
  sourcemap: true,
  clean: true,
  splitting: true,
} satisfies Options;

/**
 * Returns the tsup configuration that all packages share: ESM, declarations and source maps, with one output per subpath.
 *
 * @param workers - source files of worker threads, which need their own outputs but are not in the package's `exports`
 */
export function definePackage(workers: readonly string[] = []): ReturnType<typeof defineConfig> {
  return defineConfig((): Options => {
    const entry = [...new Set([...exportedSources(), ...workers])];
    return {
      ...shared,
      entry,
      // tsup sets `baseUrl`, which TypeScript 6 deprecates.
      dts: { entry: emitDeclarations(entry), compilerOptions: { ignoreDeprecations: "6.0" } },
    };
  });
}

function exportedSources(): string[] {
  const { exports } = JSON.parse(fs.readFileSync("package.json", "utf8"));
  return Object.values<Record<string, string>>(exports)
    .flatMap((targets) => targets["@mon/source"] ?? [])
    .map((file) => path.posix.normalize(file));
}

/**
 * Emits the declarations with the native compiler, so that tsup only bundles them. Given sources, tsup would type-check the
 * package and all its imports with TypeScript 6, which repeats `typecheck` at several times the cost.
 *
 * @returns the declaration file of each entry, by the name of its output
 */
function emitDeclarations(entry: readonly string[]): Record<string, string> {
  const outDir = fs.mkdtempSync(path.join(os.tmpdir(), "mon-declarations-"));
  process.once("exit", () => fs.rmSync(outDir, { recursive: true, force: true }));
  // tsup bundles this file into a package's configuration, and keeps only `import.meta.url` pointing here.
  const modules = fileURLToPath(new URL("../../node_modules", import.meta.url));
  // With isolated declarations the compiler need not resolve imports, which would take most of the time.
  const infersTypes = fs.readFileSync("tsconfig.json", "utf8").includes('"isolatedDeclarations": false');
  const project = {
    extends: path.resolve("tsconfig.json"),
    compilerOptions: {
      noEmit: false,
      noCheck: true,
      emitDeclarationOnly: true,
      outDir,
      rootDir: path.resolve("src"),
      ...(infersTypes ? { typeRoots: [path.join(modules, "@types")] } : { noResolve: true, types: [] }),
    },
    include: [path.resolve("src")],
  };
  fs.writeFileSync(path.join(outDir, "tsconfig.json"), JSON.stringify(project));
  execFileSync(path.join(modules, ".bin", "tsc"), ["-p", outDir, "--singleThreaded"], { stdio: "inherit" });
  const names = entry.map((file) => path.posix.relative("src", file).replace(/\.ts$/, ""));
  return Object.fromEntries(names.map((name) => [name, path.join(outDir, `${name}.d.ts`)]));
}
