import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { chmod, cp, mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { readManifest } from "../checks/workspace.ts";
import { resolveNode, root } from "../setup.mjs";

/** Returns a shell wrapper that finds the program relative to itself, also when it is called through a symbolic link. */
const command = (name: string): string => `#!/bin/sh
here=$(dirname "$(readlink -f "$0")")
exec "$here/../lib/node" "$here/../lib/mon/bin/${name}.cjs" "$@"
`;

/**
 * Creates a folder with all programs and a Node runtime, for machines of this platform that have no Node:
 *
 *     bin/mon  bin/mon-broker  bin/mon-agent  bin/monctl
 *     lib/node  lib/NODE-LICENSE  lib/mon/
 *
 * @param out - the parent directory
 * @returns the name of the folder
 */
export async function assembleStandalone(out: string): Promise<string> {
  const built = path.join(root, "apps/mon/dist");
  const { version } = readManifest(built);
  const name = `mon-${version}-${process.platform}-${process.arch}`;
  const folder = path.join(out, name);
  await rm(folder, { recursive: true, force: true });
  await mkdir(path.join(folder, "bin"), { recursive: true });
  await cp(built, path.join(folder, "lib/mon"), { recursive: true });
  await removeOtherPlatforms(path.join(folder, "lib/mon/programs/dist/prebuilds"));
  await addNode(path.join(folder, "lib/mon/sbom.cdx.json"));

  const node = resolveNode();
  await cp(node, path.join(folder, "lib/node"));
  await cp(path.join(path.dirname(node), "../LICENSE"), path.join(folder, "lib/NODE-LICENSE"));
  for (const file of await readdir(path.join(built, "bin"))) {
    const program = path.parse(file).name;
    await writeFile(path.join(folder, "bin", program), command(program));
    await chmod(path.join(folder, "bin", program), 0o755);
  }
  return name;
}

async function removeOtherPlatforms(prebuilds: string): Promise<void> {
  for (const name of await readdir(prebuilds)) {
    const [system, processors = ""] = name.split("-");
    if (system !== process.platform || !processors.split("+").includes(process.arch))
      await rm(path.join(prebuilds, name), { recursive: true });
  }
}

/** Adds the running Node version to a bill of materials. */
async function addNode(file: string): Promise<void> {
  const bill = JSON.parse(await readFile(file, "utf8"));
  const version = process.versions.node;
  bill.components.push({ type: "application", name: "node", version, purl: `pkg:generic/node@${version}` });
  await writeFile(file, `${JSON.stringify(bill, null, 2)}\n`);
}

/**
 * Packs the standalone folder and writes a checksum file next to it.
 *
 * @returns the name of the `.tar.gz` file
 */
export async function packStandalone(out: string): Promise<string> {
  const name = await assembleStandalone(out);
  const file = `${name}.tar.gz`;
  await promisify(execFile)("tar", ["-czf", file, name], { cwd: out });
  await rm(path.join(out, name), { recursive: true });
  const hash = createHash("sha256").update(await readFile(path.join(out, file)));
  await writeFile(path.join(out, `${file}.sha256`), `${hash.digest("hex")}  ${file}\n`);
  return file;
}
