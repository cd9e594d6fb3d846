/** Builds the console that brokers serve. Like setup.mjs, this file is plain JavaScript. */
import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { startChild } from "../harness/children.mjs";
import { resolveNode, root, SetupError, toolEnvironment } from "../setup.mjs";

/**
 * Builds the console if its sources have changed since the last build.
 *
 * @throws {SetupError} if the build fails
 */
export async function buildPage() {
  const app = path.join(root, "apps", "dashboard");
  const stampFile = path.join(app, "dist", ".sources");
  const hash = hashOf([
    app,
    path.join(root, "packages", "proto", "src"),
    path.join(root, "package-lock.json"),
  ]);
  if (fs.existsSync(stampFile) && fs.readFileSync(stampFile, "utf8") === hash) return;
  console.log("building the page …");
  const vite = path.join(root, "node_modules", "vite", "bin", "vite.js");
  const { child, exited } = startChild(resolveNode(), [vite, "build", "--logLevel", "warn"], {
    cwd: app,
    env: toolEnvironment(),
  });
  const forward = () => child.kill("SIGTERM");
  process.once("SIGINT", forward).once("SIGTERM", forward);
  const code = await exited;
  process.off("SIGINT", forward).off("SIGTERM", forward);
  if (code !== 0) throw new SetupError(`building the page failed with ${code}`);
  fs.writeFileSync(stampFile, hash);
}

/** Returns one hash of the paths and contents of the files, excluding build output and tests. */
function hashOf(places) {
  const hash = createHash("sha256");
  const leftOut = new Set(["dist", "test", "node_modules", ".reports"]);
  const add = (place) => {
    if (fs.statSync(place).isDirectory()) {
      for (const name of fs.readdirSync(place).sort()) if (!leftOut.has(name)) add(path.join(place, name));
    } else {
      hash.update(`${path.relative(root, place)}\0`).update(fs.readFileSync(place));
    }
  };
  for (const place of places) add(place);
  return hash.digest("hex");
}
