/** What every bundle of a program is made with, in packages and in tests. */
import { isBuiltin } from "node:module";
import path from "node:path";
import type { Plugin } from "esbuild";

const root = path.resolve(import.meta.dirname, "../..");

/** What is CommonJS asks for Node's own modules, and for files beside it, by these names. */
export const commonJsNames = `import{createRequire as __createRequire}from"node:module";const require=__createRequire(import.meta.url),__filename=import.meta.filename,__dirname=import.meta.dirname;`;

/**
 * Takes Node's own modules by `require`. An `import` reads every export, and so loads what Node loads on first use: web streams,
 * web cryptography, test tools.
 */
export const requiredBuiltins: Plugin = {
  name: "required-builtins",
  setup(build) {
    // A module for each importer: one that chunks share would become a file of its own.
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
