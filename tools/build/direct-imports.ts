import fs from "node:fs";
import path from "node:path";
import type { Plugin } from "esbuild";
import { type EcmaScriptModule, parseSync } from "oxc-parser";
import { sourceOf } from "../checks/manifests.ts";

/** The file that declares an export, and the export's name there. */
interface Origin {
  readonly file: string;
  readonly name: string;
}

const modules = path.resolve(import.meta.dirname, "../../node_modules");

/**
 * Points each import from a package of mon to the file that declares the name. When it splits chunks, esbuild treats an import from a
 * package's entry file as one of everything that the file re-exports. A broker would then load, for example, the PromQL engine at its start.
 */
export const directImports: Plugin = {
  name: "direct-imports",
  setup(build) {
    const parsed = new Map<string, EcmaScriptModule>();

    const originOf = (file: string, name: string): Origin => {
      if (!parsed.has(file)) parsed.set(file, parseSync(file, fs.readFileSync(file, "utf8")).module);
      const { moduleRequest, importName } =
        parsed
          .get(file)!
          .staticExports.flatMap(({ entries }) => entries)
          .find(({ exportName }) => exportName.name === name) ?? {};
      const next = moduleRequest ? sourceFile(moduleRequest.value, file) : undefined;
      return next === undefined || !importName?.name ? { file, name } : originOf(next, importName.name);
    };

    build.onLoad({ filter: /[\\/]src[\\/].*\.ts$/ }, ({ path: file }) => {
      let contents = fs.readFileSync(file, "utf8");
      if (!contents.includes('from "@mon/')) return undefined;
      for (const { start, end, moduleRequest, entries } of parseSync(
        file,
        contents,
      ).module.staticImports.toReversed()) {
        const isNamed = entries.every(({ importName }) => importName.kind === "Name");
        if (!moduleRequest.value.startsWith("@mon/") || !isNamed) continue;
        const entry = sourceFile(moduleRequest.value, file)!;
        const imports = entries
          .filter(({ isType }) => !isType)
          .map(({ importName, localName }) => {
            const origin = originOf(entry, importName.name!);
            return `import { ${origin.name} as ${localName.value} } from ${JSON.stringify(origin.file)};`;
          });
        contents = contents.slice(0, start) + imports.join("") + contents.slice(end);
      }
      return { contents, loader: "ts" };
    });
  },
};

/** Resolves a relative import or one of a package of mon. It returns undefined for other packages. */
function sourceFile(specifier: string, importer: string): string | undefined {
  if (specifier.startsWith(".")) return path.resolve(path.dirname(importer), specifier);
  const [, name, subpath = ""] = /^(@mon\/[^/]+)(.*)$/.exec(specifier) ?? [];
  return name && fs.realpathSync.native(path.join(modules, name, sourceOf(`.${subpath}`)));
}
