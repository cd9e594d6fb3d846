/** `npm run docs:api` writes the API reference of the libraries to `dist/api`. It fails on a broken link in a doc comment. */
import fs from "node:fs";
import path from "node:path";
import { Application, Converter, OptionDefaults, ReflectionKind } from "typedoc";
import { publicSubpaths, sourceOf } from "../checks/manifests.ts";
import { readManifest } from "../checks/workspace.ts";
import { root } from "../setup.mjs";
import { publicLibraryFolders } from "./workspaces.mjs";

/** The import path of each entry point, by its source file. */
const entries = new Map(
  publicLibraryFolders(root).flatMap((folder) => {
    const manifest = readManifest(path.join(root, folder));
    return publicSubpaths(manifest).map(
      (subpath) =>
        [path.join(root, folder, sourceOf(subpath)), path.posix.join(manifest.name, subpath)] as const,
    );
  }),
);

const tsconfig = path.join(root, ".nx", "api-docs.json");
fs.mkdirSync(path.dirname(tsconfig), { recursive: true });
fs.writeFileSync(tsconfig, JSON.stringify({ extends: "../tsconfig.base.json", files: [...entries.keys()] }));

const app = await Application.bootstrap({
  name: "mon libraries",
  entryPoints: [...entries.keys()],
  tsconfig,
  readme: "none",
  // `npm test` checks the types, with a faster compiler.
  skipErrorChecking: true,
  excludeExternals: true,
  // The generated code of @mon/proto has this tag on every declaration.
  blockTags: [...OptionDefaults.blockTags, "@generated"],
  // Signatures may name types that a package does not export.
  validation: { notExported: false, invalidLink: true, rewrittenLink: true },
});
app.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
  if (!reflection.kindOf(ReflectionKind.Module)) return;
  const file = context.getSymbolFromReflection(reflection)?.declarations?.[0]?.getSourceFile().fileName;
  reflection.name = entries.get(file ?? "") ?? reflection.name;
});

const project = await app.convert();
if (project !== undefined) {
  app.validate(project);
  await app.generateDocs(project, path.join(root, "dist", "api"));
}
process.exitCode = project === undefined || app.logger.hasErrors() || app.logger.hasWarnings() ? 1 : 0;
