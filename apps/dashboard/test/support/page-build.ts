import { cp, mkdtemp, rename, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "vite";

const root = fileURLToPath(new URL("../..", import.meta.url));

let building: Promise<void> | undefined;

/** Builds the page, once for all test files of a worker. */
export function buildPage(): Promise<void> {
  // nx builds the page before its tests. A second build would add files to the package that other suites are installing.
  if (process.env.NX_TASK_TARGET_TARGET === "test") return Promise.resolve();
  building ??= buildIntoDist();
  return building;
}

/**
 * Builds the page into `dist`, from which the broker serves it. Concurrent builds are safe: existing files stay, the names of assets
 * contain a hash of their content, and the index is replaced atomically.
 */
async function buildIntoDist(): Promise<void> {
  const fresh = await mkdtemp(join(tmpdir(), "mon-page-"));
  try {
    await build({ root, logLevel: "error", build: { outDir: fresh, emptyOutDir: true } });
    const dist = join(root, "dist");
    await cp(join(fresh, "assets"), join(dist, "assets"), { recursive: true, force: false });
    const placed = join(dist, `index.${process.pid}.html`);
    await cp(join(fresh, "index.html"), placed);
    await rename(placed, join(dist, "index.html"));
  } finally {
    await rm(fresh, { recursive: true, force: true });
  }
}
