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
}

/** The variable that holds the bundles of a test run, by app, as JSON. */
export const bundlesVariable = "TEST_BUNDLES";

/** How Node runs an app. */
export interface AppCommand {
  /** The arguments of Node; the app's own follow them. */
  readonly args: readonly string[];
  /** Leaves out the variables of the person who tests, because those that begin with MON_ are settings of the apps. */
  readonly env: Readonly<Record<string, string>>;
}

export interface AppCommandOptions {
  /** URLs of modules to load before the app. */
  readonly preload?: readonly string[] | undefined;
  /** The root of other sources to run, such as those of a release. */
  readonly sources?: string | undefined;
}

/**
 * Returns how to run an app: from the bundle of this test run if that has the app and all its preloads, else from the sources, which
 * takes three times the processor time to start.
 */
export function appCommand(name: AppName, { preload = [], sources }: AppCommandOptions = {}): AppCommand {
  const bundles: Partial<Record<AppName, Bundle>> = JSON.parse(process.env[bundlesVariable] ?? "{}");
  const bundle = sources === undefined ? bundles[name] : undefined;
  const PATH = process.env.PATH ?? "";
  if (bundle !== undefined && preload.every((url) => url in bundle.preloads)) {
    const imports = preload.flatMap((url) => ["--import", bundle.preloads[url]!]);
    return { args: [...imports, bundle.main], env: { PATH, NODE_COMPILE_CACHE: bundle.compileCache } };
  }
  const imports = preload.flatMap((url) => ["--import", fileURLToPath(url)]);
  const main = path.join(sources ?? root, "apps", name, "src", "main.ts");
  const compileCache = process.env.NODE_COMPILE_CACHE ?? path.join(root, "node_modules/.cache/node-compile");
  return {
    args: ["--conditions=@mon/source", ...imports, main],
    env: { PATH, NODE_COMPILE_CACHE: compileCache },
  };
}
