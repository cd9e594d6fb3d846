import { existsSync } from "node:fs";
import { cp, glob, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { type BuildOptions, build } from "esbuild";
import { readManifest } from "../checks/workspace.ts";
import { billOfMaterials } from "./bill-of-materials.ts";
import { commonJsNames, requiredBuiltins } from "./bundling.ts";

const root = path.resolve(import.meta.dirname, "../..");

/** What a package of programs is made of. Paths are relative to the repository. */
export interface ProgramPackage {
  /** The app whose name, version and description the package has. */
  readonly app: string;
  /** The commands that it installs, each with the source file of its program. */
  readonly commands: Readonly<Record<string, string>>;
  /** Commands that share little with the others: each is one file. */
  readonly standalone?: Readonly<Record<string, string>>;
  /** Other names of a command. */
  readonly aliases?: Readonly<Record<string, string>>;
  /** Further programs that these start, by the name of their file. */
  readonly helpers?: Readonly<Record<string, string>>;
  /** Source files of worker threads; each is found beside the program by its name. */
  readonly workers?: readonly string[];
  /** Built apps whose files the programs serve: they stay at `<app>/dist`. */
  readonly pages?: readonly string[];
  /** Folders that go along as they are, by their name in the package. */
  readonly folders?: Readonly<Record<string, string>>;
}

/**
 * Writes a package that needs no other: everything that its programs import is bundled, and nothing runs when it is installed.
 *
 *     package.json  README.md  LICENSE  THIRD-PARTY-LICENSES  sbom.cdx.json
 *     bin/            one file a command, which checks Node's version
 *     programs/dist/  the programs; what they import only when they need it stays apart
 *     <page>/dist/    where programs look for it in a checkout, too
 *
 * @param folder - the app that the package is built in; its README goes along
 */
export async function buildProgramPackage(folder: string, parts: ProgramPackage): Promise<void> {
  const {
    commands,
    standalone = {},
    aliases = {},
    helpers = {},
    workers = [],
    pages = [],
    folders = {},
  } = parts;
  const out = path.join(folder, "dist");
  const programs = path.join(out, "programs", "dist");
  await rm(out, { recursive: true, force: true });

  const used = await bundle({ entryPoints: { ...commands, ...helpers }, outdir: programs, splitting: true });
  for (const file of await bundle({ entryPoints: { ...standalone }, outdir: programs })) used.add(file);
  // Apart from the programs: sharing files with them, they would break everything into small pieces.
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
      // Its build leaves notes for the next one.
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
  await cp(path.join(folder, "README.md"), path.join(out, "README.md"));
  await cp(path.join(root, "LICENSE"), path.join(out, "LICENSE"));
  await writeFile(path.join(out, "THIRD-PARTY-LICENSES"), await licencesOf(used));
  const bill = billOfMaterials(
    readManifest(path.join(root, parts.app)),
    used,
    path.join(root, "node_modules"),
  );
  await writeFile(path.join(out, "sbom.cdx.json"), `${JSON.stringify(bill, null, 2)}\n`);
}

/** @returns the packages from `node_modules` of which there is something in the bundle */
async function bundle(options: BuildOptions): Promise<Set<string>> {
  const { metafile } = await build({
    ...options,
    absWorkingDir: root,
    entryNames: "[name]",
    bundle: true,
    platform: "node",
    target: "node22",
    format: "esm",
    conditions: ["@mon/source"],
    minify: true,
    // Errors and logs name classes and functions.
    keepNames: true,
    // Node prints the line that an error comes from.
    lineLimit: 200,
    legalComments: "none",
    banner: { js: commonJsNames },
    plugins: [requiredBuiltins],
    metafile: true,
    logLevel: "warning",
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
    publishConfig: { access: "public", provenance: true },
  };
}

/** The licences of the packages, and of what they contain. */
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
