/** The `prepack` script of every published package. It prevents a tarball without a build, which would install but not load. */
import { existsSync } from "node:fs";

if (!existsSync("dist")) {
  console.error(
    `${process.env.npm_package_name} is not built: run \`npm run build\` first, or \`npm run pack\``,
  );
  process.exitCode = 1;
}
