import { execFile } from "node:child_process";
import { globSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import type { TestProject } from "vitest/node";
import { packageFolders } from "../build/workspaces.mjs";

const root = path.resolve(import.meta.dirname, "../..");

/** A global set-up of Vitest; it returns what undoes it. */
export type SetUp = (project: TestProject) => Promise<() => Promise<void>>;

/** An app as one file of JavaScript, which Node runs in this environment. */
export interface Program {
  readonly file: string;
  /** Without the variables of the person who tests: those that begin with MON_ are settings of the apps. */
  readonly env: Readonly<Record<string, string>>;
}

declare module "vitest" {
  interface ProvidedContext {
    readonly programs: Readonly<Partial<Record<AppName, Program>>>;
  }
}

/** Apps that tests start by the hundred, each with a flag by which it ends by itself. */
const apps = { broker: "--check-config", monctl: "--help" } as const;
type AppName = keyof typeof apps;

/**
 * A global set-up of Vitest that bundles apps: so they take half the processor time to start that they take from their
 * sources. Tests find them by `inject("programs")`.
 */
export function bundled(
  ...names: readonly AppName[]
): (project: TestProject) => Promise<() => Promise<void>> {
  return async (project) => {
    const isBrokers = project.config.root === path.join(root, "apps", "broker");
    const programs = await Promise.all(
      names.map(async (name) => [name, await bundle(name, isBrokers)] as const),
    );
    project.provide("programs", Object.fromEntries(programs));
    return async () => {
      for (const [, { file }] of programs) await rm(path.dirname(file), { recursive: true, force: true });
    };
  };
}

async function bundle(name: AppName, isAlsoRunFromSources: boolean): Promise<Program> {
  // Beside `src`: an app finds others by where it is.
  const directory = await mkdtemp(path.join(root, "apps", name, ".program-"));
  const workers =
    name === "broker"
      ? globSync(
          packageFolders(root).map((folder) => `${folder}/src/*-worker.ts`),
          { cwd: root },
        )
      : [];
  await build({
    entryPoints: [`apps/${name}/src/main.ts`, ...workers],
    absWorkingDir: root,
    outdir: directory,
    entryNames: "[name]",
    bundle: true,
    // What an app imports only when it needs it stays apart.
    splitting: true,
    platform: "node",
    target: "node22",
    format: "esm",
    conditions: ["@mon/source"],
    external: ["classic-level", "@kubernetes/client-node"],
    // What is CommonJS asks for Node's own modules by it.
    banner: {
      js: 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);',
    },
    logLevel: "error",
  });
  const file = path.join(directory, "main.js");
  const env = { PATH: process.env.PATH ?? "", NODE_COMPILE_CACHE: path.join(directory, "compiled") };
  // Those that are killed have no time to keep what they compiled.
  await promisify(execFile)(process.execPath, [file, apps[name]], { env });
  // Tests that change a broker's modules run it from its sources, whose types take seconds to strip.
  const sources = ["--conditions=@mon/source", path.join(root, "apps", name, "src", "main.ts"), apps[name]];
  if (isAlsoRunFromSources) await promisify(execFile)(process.execPath, sources, { env });
  return { file, env };
}
