import path from "node:path";
import { fileURLToPath } from "node:url";

const root = path.resolve(import.meta.dirname, "../..");

export type AppName = "agent" | "broker" | "monctl";

/** An app that `bundled-apps.ts` has bundled. */
export interface Bundle {
  readonly main: string;
  /** The bundled file of each module that may be preloaded, by the URL of its source. */
  readonly preloads: Readonly<Record<string, string>>;
  readonly compileCache: string;
  /** The flags of Node, for which the compile cache is valid. */
  readonly flags: readonly string[];
}

/** The variable that holds the bundles of a test run, by app, as JSON. */
export const bundlesVariable = "TEST_BUNDLES";

/** How Node runs an app. */
export interface AppCommand {
  /** The arguments of Node; the app's own follow them. */
  readonly args: readonly string[];
  /**
   * The environment. It does not inherit the developer's variables, because apps read those that begin with MON_ as settings.
   */
  readonly env: Readonly<Record<string, string>>;
}

export interface AppCommandOptions {
  /** URLs of modules to load before the app. */
  readonly preload?: readonly string[] | undefined;
  /** The root of other sources to run, such as those of a release. */
  readonly sources?: string | undefined;
}

/**
 * Returns the command that runs an app. It uses this test run's bundle if that contains the app and all its preloads.
 * Otherwise it uses the sources, which take three times the CPU time to start.
 */
export function appCommand(name: AppName, { preload = [], sources }: AppCommandOptions = {}): AppCommand {
  const bundles: Partial<Record<AppName, Bundle>> = JSON.parse(process.env[bundlesVariable] ?? "{}");
  const bundle = sources === undefined ? bundles[name] : undefined;
  const PATH = process.env.PATH ?? "";
  if (bundle !== undefined && preload.every((url) => url in bundle.preloads)) {
    const imports = preload.flatMap((url) => ["--import", bundle.preloads[url]!]);
    return {
      args: [...bundle.flags, ...imports, bundle.main],
      env: { PATH, NODE_COMPILE_CACHE: bundle.compileCache },
    };
  }
  const imports = preload.flatMap((url) => ["--import", fileURLToPath(url)]);
  const main = path.join(sources ?? root, "apps", name, "src", "main.ts");
  const compileCache = process.env.NODE_COMPILE_CACHE ?? path.join(root, "node_modules/.cache/node-compile");
  return {
    args: ["--conditions=@mon/source", ...imports, main],
    env: { PATH, NODE_COMPILE_CACHE: compileCache },
  };
}
