import { hash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import type { Integration } from "@mon/alerts/internal";
import { publicConfigText, type RoutingOptions, readAlertmanagerConfig } from "@mon/alerts/internal";
import type { Clock } from "@mon/base/internal";
import type { AlertsConfig } from "@mon/config";
import { ConfigSection, textOf } from "@mon/config-file/internal";
import { type Logger, Recurring } from "@mon/runtime";
import { loadReceivers } from "../notifiers/integrations.ts";
import { filesOfPattern } from "../rule-files.ts";

/** A valid `alertmanager.yml`, with integrations that are ready to send. */
export interface LoadedRouting extends NonNullable<RoutingOptions<Integration>["file"]> {
  readonly templateFiles: readonly string[];
  /** A hash of the file and its templates. */
  readonly digest: string;
  /** The file without the parts that may have secrets. */
  readonly publicText: string;
  /** How long a posted alert without an end fires. */
  readonly resolveTimeoutMs: number | undefined;
  /** The parts of the file that do not work. */
  readonly warnings: readonly string[];
}

/** The dependencies of a {@link RoutingFile}. */
export interface RoutingFileDeps {
  readonly config: () => Pick<AlertsConfig, "alertmanagerConfig" | "externalUrl">;
  readonly changed: () => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

const readEveryMs = 5_000;

/** Polls `alertmanager.yml` and its templates for changes. If they become invalid, the last valid version stays in force. */
export class RoutingFile {
  readonly #deps: RoutingFileDeps;
  readonly #polling = new Recurring(() => this.read(), readEveryMs);
  #reading: Promise<void> = Promise.resolve();
  #loaded: LoadedRouting | undefined;
  /** The settings with which {@link loaded} was read. */
  #settings = "";
  #error: string | undefined;

  constructor(deps: RoutingFileDeps) {
    this.#deps = deps;
  }

  /** The version that is in force; undefined without a file. */
  get loaded(): LoadedRouting | undefined {
    return this.#loaded;
  }

  /** Why the file's current content is not in force. Empty if it is. */
  get errors(): string[] {
    return this.#error === undefined ? [] : [this.#error];
  }

  /** Reads the file soon, and periodically from then on. */
  poll(): void {
    this.#polling.wake();
  }

  async stop(): Promise<void> {
    await this.#polling.stop();
  }

  /** Reads the file, after any read that is in progress. It never rejects. */
  read(): Promise<void> {
    this.#reading = this.#reading.then(() => this.#read());
    return this.#reading;
  }

  async #read(): Promise<void> {
    const { config, changed, logger } = this.#deps;
    const { alertmanagerConfig: file, externalUrl = "" } = config();
    const before = this.#loaded;
    try {
      this.#loaded = file === undefined ? undefined : await this.#loadIfChanged(file, externalUrl);
      this.#error = undefined;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      const inForce =
        before === undefined ? "none of its routes is in force" : "its last valid routes stay in force";
      const problem = `${file} has a problem, and ${inForce}: ${reason}`;
      if (problem !== this.#error) logger.error({ file, reason }, "the Alertmanager file has a problem");
      this.#error = problem;
    }
    if (this.#loaded !== before) changed();
  }

  async #loadIfChanged(file: string, externalUrl: string): Promise<LoadedRouting> {
    const { clock, logger } = this.#deps;
    const settings = JSON.stringify([file, externalUrl]);
    const known = settings === this.#settings ? this.#loaded : undefined;
    if (known !== undefined && known.digest === (await digestOf(await readFile(file), known.templateFiles)))
      return known;
    const loaded = await loadRoutingFile(file, { clock, externalUrl });
    this.#settings = settings;
    logger.info({ file, receivers: loaded.receivers.length }, "read the Alertmanager file");
    for (const reason of loaded.warnings)
      logger.warn({ reason }, "a part of the Alertmanager file does not work");
    return loaded;
  }
}

/** Reads an `alertmanager.yml` and its templates. @throws if either is invalid, or the file cannot be read */
export async function loadRoutingFile(
  file: string,
  deps: { readonly clock: Clock; readonly externalUrl: string },
): Promise<LoadedRouting> {
  const bytes = await readFile(file);
  const root = ConfigSection.parse(textOf(bytes), { directory: dirname(resolve(file)) });
  const config = readAlertmanagerConfig(root);
  // The digest comes first, so that the next poll notices a template that changes while it is loaded.
  const digest = await digestOf(bytes, config.templateFiles);
  const { receivers, warnings } = await loadReceivers(config, deps);
  const unsupported = root.findings
    .filter(({ kind }) => kind === "unsupported")
    .map(({ field, message }) => `${field}: ${message}`);
  return {
    ...config,
    digest,
    publicText: publicConfigText(root),
    resolveTimeoutMs: root.section("global").durationMs("resolve_timeout"),
    receivers: Array.from(receivers, ([name, integrations]) => ({ name, integrations })),
    warnings: [...unsupported, ...warnings].map((warning) => `${file}: ${warning}`),
  };
}

async function digestOf(config: Uint8Array, templatePatterns: readonly string[]): Promise<string> {
  const hashes = [hash("sha256", config)];
  for (const pattern of templatePatterns) {
    // Loading the templates reports those that cannot be read.
    for (const file of await filesOfPattern(pattern))
      hashes.push(hash("sha256", await readFile(file).catch(() => "")));
  }
  return hash("sha256", hashes.join());
}
