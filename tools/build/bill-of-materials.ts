import { existsSync } from "node:fs";
import path from "node:path";
import { type Manifest, readManifest } from "../checks/workspace.ts";

/** A component in a CycloneDX bill of materials. */
interface Component {
  readonly type: "application" | "library";
  readonly name: string;
  readonly version: string;
  readonly purl: string;
  readonly licenses?: readonly { readonly expression: string }[];
}

/**
 * Returns a CycloneDX 1.6 bill of materials for a program and the packages from `node_modules` that are bundled in it.
 *
 * @param modules - the path of the `node_modules` folder
 */
export function billOfMaterials(program: Manifest, names: Iterable<string>, modules: string): object {
  const packages = [...names]
    .filter((name) => !name.startsWith("@mon/") && existsSync(path.join(modules, name, "package.json")))
    .sort()
    .map((name) => componentOf(readManifest(path.join(modules, name)), "library"));
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: { component: componentOf(program, "application") },
    components: packages,
  };
}

function componentOf({ name, version, license }: Manifest, type: Component["type"]): Component {
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  return { type, name, version, purl, ...(license && { licenses: [{ expression: license }] }) };
}
