import { execFile } from "node:child_process";
import { globSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { brokerFlags } from "@mon/runtime/allocator";
import { build } from "esbuild";
import { commonJsNames, requiredBuiltins } from "../build/bundling.ts";
import { packageFolders } from "../build/workspaces.mjs";
import { type AppName, type Bundle, bundlesVariable } from "./app-command.ts";

const root = path.resolve(import.meta.dirname, "../..");

/**
 * V8 starts with a small heap, and collects garbage about ten times while it grows, twice fully. Most brokers of a test live for
 * seconds, so they start with a heap of its working size instead.
 */
const initialHeapFlags = ["--min-semi-space-size=16", "--initial-old-space-size=96"];

/** A Vitest global set-up, which returns its teardown. */
export type SetUp = () => Promise<() => Promise<void>>;

/**
 * Returns a global set-up of Vitest that bundles apps, which `appCommand` then runs.
 *
 * @param apps - for each app, the URLs of the modules that tests preload into it. They share module instances with the app, so
 *   they can patch them.
 */
export function bundled(apps: Readonly<Partial<Record<AppName, readonly URL[]>>>): SetUp {
  return async () => {
    const bundles = await Promise.all(
      Object.entries(apps).map(async ([name, preloads]) => [name, await bundle(name, preloads)] as const),
    );
    process.env[bundlesVariable] = JSON.stringify(Object.fromEntries(bundles));
    return async () => {
      delete process.env[bundlesVariable];
      for (const [, { main }] of bundles) await rm(path.dirname(main), { recursive: true, force: true });
    };
  };
}

async function bundle(name: string, preloads: readonly URL[]): Promise<Bundle> {
  // The bundle goes next to `src`, because an app finds the other apps relative to its own location.
  const directory = await mkdtemp(path.join(root, "apps", name, ".program-"));
  const workerPatterns = [...packageFolders(root), "apps/broker"].map(
    (folder) => `${folder}/src/*-worker.ts`,
  );
  const workers = name === "broker" ? globSync(workerPatterns, { cwd: root }) : [];
  await build({
    entryPoints: [`apps/${name}/src/main.ts`, ...workers, ...preloads.map((url) => fileURLToPath(url))],
    absWorkingDir: root,
    outdir: directory,
    entryNames: "[name]",
    bundle: true,
    // Lazily imported modules stay in separate chunks.
    splitting: true,
    // Identifiers are not minified, so that stack traces stay readable.
    minifyWhitespace: true,
    lineLimit: 200,
    platform: "node",
    target: "node22",
    format: "esm",
    conditions: ["@mon/source"],
    external: ["classic-level", "@kubernetes/client-node"],
    banner: { js: commonJsNames },
    plugins: [requiredBuiltins],
    logLevel: "error",
  });
  const main = path.join(directory, "main.js");
  const compileCache = path.join(directory, "compiled");
  const flags = name === "broker" ? [...brokerFlags(), ...initialHeapFlags] : [];
  // Fills the compile cache now, because a process that is killed never writes it.
  await promisify(execFile)(process.execPath, [...flags, main, "--help"], {
    env: { NODE_COMPILE_CACHE: compileCache },
  });
  const outputOf = (url: URL): string => path.join(directory, `${path.basename(url.pathname, ".ts")}.js`);
  return {
    main,
    compileCache,
    flags,
    preloads: Object.fromEntries(preloads.map((url) => [url.href, outputOf(url)])),
  };
}
