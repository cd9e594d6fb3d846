import fs from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import path from "node:path";
import { node20Packages } from "../checks/manifests.ts";
import { readManifest } from "../checks/workspace.ts";
import { readmeSnippets } from "../harness/readme-snippets.ts";
import { ensureNode, root } from "../setup.mjs";
import { complaintsOf } from "./complaints.ts";

/**
 * Checks the installed packages that support Node 20. It imports their subpaths and runs their READMEs on that release. For the
 * code that this does not reach, it compiles their sources without the declarations of newer built-ins, such as `Map.groupBy`.
 */
export async function checkOnNode20(
  cwd: string,
  count: (title: string, complaints: readonly string[]) => unknown,
): Promise<void> {
  const node = await ensureNode(20, 15);
  for (const name of node20Packages) {
    const folder = path.join(cwd, "node_modules", name);
    const imports = Object.keys(readManifest(folder).exports ?? {})
      // Conformance suites run in Vitest, which has its own requirements.
      .filter((subpath) => subpath !== "./conformance")
      .map((subpath) => `import ${JSON.stringify(path.posix.join(name, subpath))};`);
    // A snippet with a fixed URL would send data to whatever listens there on this machine.
    const snippets = (await readmeSnippets(folder)).filter(
      ({ code }) => !/:\/\/(?!127\.0\.0\.1:\$\{)/.test(code),
    );
    const complaints: string[] = [];
    for (const { code, prints } of [{ code: imports.join("\n"), prints: [] }, ...snippets])
      complaints.push(
        ...(await complaintsOf(node, ["--input-type=module", "-e", stripTypeScriptTypes(code)], cwd, prints)),
      );
    count(`import ${name} and run its README on Node 20`, complaints);
  }

  const project = {
    extends: path.join(root, "tsconfig.base.json"),
    compilerOptions: {
      lib: ["es2023", "es2024.string", "es2024.arraybuffer", "esnext.disposable"],
      noEmit: true,
      typeRoots: [path.join(root, "node_modules", "@types")],
    },
    // These are the links to the workspaces, where the declarations of all dependencies are installed.
    include: node20Packages.map((name) => fs.realpathSync(path.join(root, "node_modules", name, "src"))),
  };
  fs.writeFileSync(path.join(cwd, "node-20.json"), JSON.stringify(project));
  const tsc = path.join(root, "node_modules", ".bin", "tsc");
  count(
    "their sources use no built-in that Node 20 lacks",
    await complaintsOf(tsc, ["-p", "node-20.json"], cwd, []),
  );
}
