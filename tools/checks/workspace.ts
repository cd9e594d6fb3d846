import fs from "node:fs";
import path from "node:path";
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
  readonly exports?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly nx?: { readonly tags?: readonly string[] };
}

/** One package or app of the repository. */
export interface Workspace {
  /** Path from the repository's folder, with `/`. */
  readonly folder: string;
  readonly manifest: Manifest;
  /** What ships: the files below `src`. */
  readonly sources: readonly SourceFile[];
  /** What does not: tests, benchmarks, configuration. */
  readonly others: readonly SourceFile[];
}

/** Besides those that begin with a dot: tests make and remove them at any time. */
const skipped: ReadonlySet<string> = new Set(["node_modules", "dist", "fixtures", "gen"]);

/** Reads every package and app below `root`. Files are parsed on first use: that takes seconds, and many callers need only the manifests. */
export function readWorkspaces(root: string): Workspace[] {
  return ["packages", "apps"]
    .flatMap((parent) => fs.readdirSync(path.join(root, parent)).map((name) => `${parent}/${name}`))
    .filter((folder) => fs.existsSync(path.join(root, folder, "package.json")))
    .map((folder) => {
      const files = typescriptFiles(root, folder);
      const isSource = (file: string): boolean => file.startsWith(`${folder}/src/`);
      const parse = (file: string): SourceFile =>
        parseSource(file, fs.readFileSync(path.join(root, file), "utf8"));
      let sources: SourceFile[] | undefined;
      let others: SourceFile[] | undefined;
      return {
        folder,
        manifest: readManifest(path.join(root, folder)),
        get sources() {
          sources ??= files.filter(isSource).map(parse);
          return sources;
        },
        get others() {
          others ??= files.filter((file) => !isSource(file)).map(parse);
          return others;
        },
      };
    });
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
