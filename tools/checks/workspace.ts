import fs from "node:fs";
import path from "node:path";
import { workspaceFolders } from "../build/workspaces.mjs";
import { parseSource, type SourceFile } from "./source-file.ts";

/** The fields of a package.json that the checks look at. */
export interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly private?: boolean;
  readonly description?: string;
  readonly license?: string;
  readonly type?: string;
  readonly sideEffects?: boolean;
  readonly engines?: Readonly<Record<string, string>>;
  readonly repository?: { readonly directory?: string };
  readonly files?: readonly string[];
  /** A published package has a file for each condition, and a private one only its source. */
  readonly exports?: Readonly<Record<string, string | Readonly<Record<string, string>>>>;
  readonly typesVersions?: object;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly publishConfig?: { readonly provenance?: boolean };
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly nx?: {
    readonly tags?: readonly string[];
    readonly targets?: Readonly<Record<string, { readonly command?: string }>>;
  };
}

/** One package or app of the repository. */
export interface Workspace {
  /** The path relative to the repository, separated by `/`. */
  readonly folder: string;
  readonly manifest: Manifest;
  /** The files that are published: those below `src`. */
  readonly sources: readonly SourceFile[];
  /** All other files: tests, benchmarks and configuration. */
  readonly others: readonly SourceFile[];
}

/** Folders that are not read. Dot folders are skipped too, because running tests create and remove them. */
const skipped: ReadonlySet<string> = new Set(["node_modules", "dist", "fixtures", "gen"]);

/** Reads every package and app below `root`. */
export function readWorkspaces(root: string): Workspace[] {
  return workspaceFolders(root)
    .filter((folder) => folder !== "tools")
    .map((folder) => {
      const files = typescriptFiles(root, folder).map((file) => parsedOnUse(root, file));
      const isSource = (file: SourceFile): boolean => file.path.startsWith(`${folder}/src/`);
      return {
        folder,
        manifest: readManifest(path.join(root, folder)),
        sources: files.filter(isSource),
        others: files.filter((file) => !isSource(file)),
      };
    });
}

/** Reads `tools`, which has no folder `src`. All its files count as sources. */
export function readTools(root: string): Workspace {
  const sources = typescriptFiles(root, "tools").map((file) => parsedOnUse(root, file));
  return { folder: "tools", manifest: readManifest(path.join(root, "tools")), sources, others: [] };
}

/** Parses a file lazily. Parsing all files takes seconds, and many checks need only their paths. */
function parsedOnUse(root: string, file: string): SourceFile {
  let parsed: SourceFile | undefined;
  const parse = (): SourceFile => {
    parsed ??= parseSource(file, fs.readFileSync(path.join(root, file), "utf8"));
    return parsed;
  };
  return {
    path: file,
    get imports() {
      return parse().imports;
    },
    get ambient() {
      return parse().ambient;
    },
  };
}

export function readManifest(folder: string): Manifest {
  return JSON.parse(fs.readFileSync(path.join(folder, "package.json"), "utf8"));
}

function typescriptFiles(root: string, folder: string): string[] {
  return fs.readdirSync(path.join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (entry.name.startsWith(".") || skipped.has(entry.name)) return [];
    const file = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return typescriptFiles(root, file);
    return /\.[cm]?[jt]sx?$/.test(entry.name) ? [file] : [];
  });
}
