/**
 * Builds the packages, and writes their tarballs to a folder, from which npm can install them:
 *
 *     npm run pack -- --out /tmp/mon
 *     npm run pack -- --out /tmp/mon --with-node      also an archive for machines of this platform that have no Node
 */
import { mkdirSync, statSync } from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { packStandalone } from "../build/standalone.ts";
import { buildPackages, packPackages } from "../build/tarballs.ts";
import { main, SetupError } from "../setup.mjs";

await main(async () => {
  const { values } = parseArgs({ options: { out: { type: "string" }, "with-node": { type: "boolean" } } });
  if (values.out === undefined)
    throw new SetupError("say where the tarballs go: npm run pack -- --out <folder>");
  // npm changes into the package's folder; a path given on the command line is relative to where the user is.
  const out = path.resolve(process.env.INIT_CWD ?? "", values.out);
  mkdirSync(out, { recursive: true });
  if (!(await buildPackages())) return 1;
  for (const { filename, size, entryCount } of await packPackages(out))
    console.log(`${path.join(out, filename)}  ${(size / 1e6).toFixed(1)} MB, ${entryCount} files`);
  if (values["with-node"]) {
    const file = path.join(out, await packStandalone(out));
    console.log(`${file}  ${(statSync(file).size / 1e6).toFixed(1)} MB, with Node`);
  }
  return 0;
});
