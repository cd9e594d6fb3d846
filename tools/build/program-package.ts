import { existsSync } from "node:fs";
import { cp, glob, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { readManifest } from "../checks/workspace.ts";
import { withAbsoluteLinks } from "./absolute-links.ts";
import { billOfMaterials } from "./bill-of-materials.ts";
import { commonJsNames, requiredBuiltins } from "./bundling.ts";
import { directImports } from "./direct-imports.ts";
import { stampedVersion } from "./stamped-version.ts";

const root = path.resolve(import.meta.dirname, "../..");

/**
 * Errors and logs contain the names of functions, so shortened identifiers need `keepNames`. That makes the creation of each closure much
 * slower, so it is only for programs whose memory or start matters more than their speed.
 */
const smallest = { minifyIdentifiers: true, keepNames: true } as const;

/** The contents of a package of programs. Paths are relative to the repository. */
export interface ProgramPackage {
  /** The app that supplies the package's name, version and description. */
  readonly app: string;
  /** The commands that the package installs, each with its source file. */
  readonly commands: Readonly<Record<string, string>>;
  /** Commands that share little code with the others. Each is bundled into a single file. */
  readonly standalone?: Readonly<Record<string, string>>;
  /** Modules that a standalone command imports dynamically, by output file name. Each is bundled on its own. */
  readonly separate?: Readonly<Record<string, string>>;
  /** Maps each alias to the command that it runs. */
  readonly aliases?: Readonly<Record<string, string>>;
  /** Programs that the commands start as child processes, by output file name. */
  readonly helpers?: Readonly<Record<string, string>>;
  /** Source files of worker threads. A program finds each worker by name in its own folder. */
  readonly workers?: readonly string[];
  /** Built web apps that the programs serve. They are copied to `<app>/dist`. */
  readonly pages?: readonly string[];
  /** Folders that are copied unchanged, by their name in the package. */
  readonly folders?: Readonly<Record<string, string>>;
}

/**
 * Writes a self-contained package: all imports of its programs are bundled, and it has no install scripts.
 *
 *     package.json  README.md  CHANGELOG.md  LICENSE  THIRD-PARTY-LICENSES  sbom.cdx.json
 *     bin/            one launcher per command, which checks Node's version
 *     programs/dist/  the programs, with lazily imported modules in separate chunks
 *     <page>/dist/    a web app, at the same relative path as in a checkout
 *
 * @param folder - the app in which the package is built; its README is included
 */
export async function buildProgramPackage(folder: string, parts: ProgramPackage): Promise<void> {
  const {
    commands,
    standalone = {},
    separate = {},
    aliases = {},
    helpers = {},
    workers = [],
    pages = [],
    folders = {},
  } = parts;
  const out = path.join(folder, "dist");
  const programs = path.join(out, "programs", "dist");
  await rm(out, { recursive: true, force: true });

  const used = await bundle({
    entryPoints: { ...commands, ...helpers },
    outdir: programs,
    splitting: true,
  });
  const plugins = [separateFiles(separate)];
  for (const file of await bundle({ entryPoints: { ...standalone }, outdir: programs, plugins, ...smallest }))
    used.add(file);
  for (const file of await bundle({ entryPoints: { ...separate }, outdir: programs })) used.add(file);
  // Workers are bundled separately, because sharing chunks with the programs would split everything into small files.
  for (const file of await bundle({ entryPoints: [...workers], outdir: programs })) used.add(file);

  await mkdir(path.join(out, "bin"));
  const installed = Object.keys({ ...commands, ...standalone });
  for (const command of installed)
    await cp(path.join(import.meta.dirname, "launch.cjs"), path.join(out, "bin", `${command}.cjs`));
  for (const [name, source] of Object.entries(folders))
    await cp(path.join(root, source), path.join(out, name), { recursive: true });
  for (const page of pages) {
    await cp(path.join(root, page, "dist"), path.join(out, path.basename(page), "dist"), {
      recursive: true,
      // Dotfiles hold build state, such as the hash of the sources.
      filter: (file) => !path.basename(file).startsWith("."),
    });
    for (const name of Object.keys(readManifest(path.join(root, page)).dependencies ?? {})) used.add(name);
  }

  const files = Object.fromEntries(installed.map((name) => [name, `bin/${name}.cjs`]));
  for (const [alias, command] of Object.entries(aliases)) files[alias] = files[command]!;
  await writeFile(
    path.join(out, "package.json"),
    `${JSON.stringify(manifestFor(parts.app, files), null, 2)}\n`,
  );
  for (const file of [path.resolve(folder, "README.md"), path.join(root, "CHANGELOG.md")]) {
    const page = withAbsoluteLinks(await readFile(file, "utf8"), path.relative(root, path.dirname(file)));
    await writeFile(path.join(out, path.basename(file)), page);
  }
  await cp(path.join(root, "LICENSE"), path.join(out, "LICENSE"));
  await writeFile(path.join(out, "THIRD-PARTY-LICENSES"), await licencesOf(used));
  const bill = billOfMaterials(
    readManifest(path.join(root, parts.app)),
    used,
    path.join(root, "node_modules"),
  );
  await writeFile(path.join(out, "sbom.cdx.json"), `${JSON.stringify(bill, null, 2)}\n`);
}

/** Points the dynamic imports of {@link ProgramPackage.separate} modules to their own output files. */
function separateFiles(modules: Readonly<Record<string, string>>): Plugin {
  const names = new Map(Object.entries(modules).map(([name, source]) => [path.join(root, source), name]));
  return {
    name: "separate-files",
    setup(build) {
      build.onResolve({ filter: /^\..*\.ts$/ }, ({ path: file, resolveDir, kind }) => {
        const name = kind === "dynamic-import" ? names.get(path.join(resolveDir, file)) : undefined;
        return name === undefined ? undefined : { path: `./${name}.js`, external: true };
      });
    },
  };
}

/** @returns the packages from `node_modules` that contribute code to the bundle */
async function bundle({ plugins = [], ...options }: BuildOptions): Promise<Set<string>> {
  const { metafile } = await build({
    absWorkingDir: root,
    entryNames: "[name]",
    bundle: true,
    platform: "node",
    target: "node22",
    format: "esm",
    conditions: ["@mon/source"],
    minifySyntax: true,
    minifyWhitespace: true,
    // Lines stay short, because Node prints the source line of an uncaught error.
    lineLimit: 200,
    legalComments: "none",
    banner: { js: commonJsNames },
    plugins: [requiredBuiltins, stampedVersion(root), directImports, ...plugins],
    logLevel: "warning",
    ...options,
    metafile: true,
  });
  const found = Object.values(metafile.outputs).flatMap(({ inputs }) =>
    Object.keys(inputs).map((file) => /.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(file)?.[1]),
  );
  return new Set(found.filter((name) => name !== undefined));
}

function manifestFor(app: string, bin: Readonly<Record<string, string>>): object {
  const { name, version, description, license } = readManifest(path.join(root, app));
  return {
    name,
    version,
    description,
    license,
    type: "module",
    bin,
    repository: { type: "git", url: "git+https://github.com/mon-broker/mon.git", directory: app },
    engines: { node: ">=22.15" },
    publishConfig: { access: "public" },
  };
}

/** Concatenates the licence files of the packages, including those of vendored code. */
async function licencesOf(packages: ReadonlySet<string>): Promise<string> {
  const texts: string[] = [];
  for (const name of [...packages].sort()) {
    const folder = path.join(root, "node_modules", name);
    if (!existsSync(folder) || name.startsWith("@mon/")) continue;
    const names = "**/{LICEN[SC]E,COPYING,NOTICE}{,.*,-*}";
    const exclude = (file: string): boolean => file.includes("node_modules");
    for await (const file of glob(names, { cwd: folder, exclude }))
      texts.push(`${name}: ${file}\n\n${(await readFile(path.join(folder, file), "utf8")).trim()}\n`);
  }
  return texts.join(`\n${"-".repeat(80)}\n\n`);
}
