/** The esbuild settings that all program bundles share, both in packages and in tests. */
import { isBuiltin } from "node:module";
import path from "node:path";
import type { Plugin } from "esbuild";

const root = path.resolve(import.meta.dirname, "../..");

/** A banner that defines `require`, `__filename` and `__dirname` for CommonJS code in an ESM bundle. */
export const commonJsNames = `import{createRequire as __createRequire}from"node:module";const require=__createRequire(import.meta.url),__filename=import.meta.filename,__dirname=import.meta.dirname;`;

/**
 * Loads Node's built-in modules with `require`. An `import` reads every export, which triggers the loading of parts that Node
 * otherwise loads lazily, such as web streams, Web Crypto and the test tools.
 */
export const requiredBuiltins: Plugin = {
  name: "required-builtins",
  setup(build) {
    // Each importer gets its own wrapper module, because one that chunks share would become a separate output file.
    build.onResolve({ filter: /^[a-z0-9:_/]+$/ }, ({ path: name, importer, kind }) =>
      kind === "import-statement" && isBuiltin(name)
        ? { path: `${path.relative(root, importer)}?${name}.cjs`, namespace: "builtin", pluginData: name }
        : undefined,
    );
    build.onLoad({ filter: /./, namespace: "builtin" }, ({ pluginData }) => ({
      contents: `module.exports = require("${pluginData}");`,
    }));
  },
};
