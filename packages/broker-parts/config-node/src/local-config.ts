import {
  type BrokerConfig,
  brokerSchema,
  type ConfigInput,
  changesBetween,
  type LoadedConfig,
} from "@mon/config";
import { type ConfigVersion, homeOf, newestOf, type Settings, shownValueOf } from "@mon/config/versions";
import { ConfigError } from "@mon/config-file/internal";
import { LocalLog } from "@mon/shared-state";
import { type SavedVersions, savedVersions } from "./saved-versions.ts";

/** A valid configuration of a broker. */
export type Loaded = LoadedConfig<BrokerConfig>;

/** Where a broker's own configuration comes from. */
export interface ConfigSources {
  /** Reads flags, variables and the file as they are now. @throws {ConfigError} when the file cannot be read */
  read(): ConfigInput;
  /** @throws {ConfigError} for invalid values, and for values that do not fit together */
  load(input: ConfigInput): Loaded;
  /** Reads the files that a configuration names. @throws {ConfigError} with what is wrong in them */
  checkFiles(loaded: Loaded): void;
}

/** Applies the keys of a configuration that need no restart. @throws if it cannot */
export type Configure = (loaded: Loaded) => void;

/** The value of a key according to a broker's own flags, variables, file or defaults. */
export interface OwnValue {
  readonly key: string;
  readonly value: string;
  readonly source: string;
}

/** What the configuration in force is made of. */
interface Layers {
  readonly input: ConfigInput;
  /** The configuration from the broker's own sources, without the version. */
  readonly own: Loaded;
  /** Undefined while the broker runs without some keys of its saved version. */
  readonly version: ConfigVersion | undefined;
  /** The keys of the version that are in force. */
  readonly settings: Settings;
  readonly loaded: Loaded;
}

const clusterKeys = brokerSchema.keys.map(({ path }) => path).filter((key) => homeOf(key) === "cluster");

/** The configuration of one broker: its own flags, variables and file, and over them a version of the cluster's keys. */
export class LocalConfig {
  /** The log in the data directory. It is opened here, because the saved version is needed first. */
  readonly log: LocalLog;
  readonly file: SavedVersions;
  /** What the broker starts with: keys that need a restart keep these values. */
  readonly started: Loaded;
  readonly #sources: ConfigSources;
  #layers: Layers;

  /**
   * Reads the broker's own sources and its saved version. Keys of that version that now conflict with the sources are left out,
   * because the broker must be running for `monctl config` to correct them.
   *
   * @throws {ConfigError} when its own sources are invalid
   */
  constructor(sources: ConfigSources) {
    this.#sources = sources;
    const input = sources.read();
    const own = sources.load(input);
    this.log = LocalLog.of(own.config);
    this.file = savedVersions(this.log);
    const version = newestOf(this.file.saved.state);
    let settings = version.settings;
    let loaded = own;
    // Each iteration drops at least one key, so the loop ends.
    while (Object.keys(settings).length > 0 && loaded === own) {
      try {
        loaded = this.#load(input, settings);
      } catch (error) {
        if (!(error instanceof ConfigError)) throw error;
        settings = withoutProblems(settings, error);
      }
    }
    this.#layers = {
      input,
      own,
      settings,
      loaded,
      version: settings === version.settings ? version : undefined,
    };
    this.started = loaded;
  }

  /** The configuration in force. */
  get loaded(): Loaded {
    return this.#layers.loaded;
  }

  /** The broker's own sources alone. */
  get own(): Loaded {
    return this.#layers.own;
  }

  /** The version in force; undefined while the broker runs without some keys of its saved version. */
  get version(): ConfigVersion | undefined {
    return this.#layers.version;
  }

  /** The configuration file as it is in force; undefined when there is none. */
  get configFile(): ConfigInput["file"] {
    return this.#layers.input.file;
  }

  /** The values of the cluster's keys according to the broker's own sources. */
  get ownValues(): readonly OwnValue[] {
    const { own } = this;
    return clusterKeys.map((key) => ({
      key,
      value: shownValueOf(own, key),
      source: own.settings.get(key)!.source,
    }));
  }

  /** The {@link ownValues} by key. */
  get ownSettings(): Settings {
    return Object.fromEntries(this.ownValues.map(({ key, value }) => [key, value]));
  }

  /** Values of flags, variables and the file that have no effect, because the version has another one. */
  get overridden(): readonly (OwnValue & { readonly inForce: string })[] {
    const { own, settings } = this.#layers;
    return Object.entries(settings).flatMap(([key, inForce]) => {
      const { origin, source } = own.settings.get(key)!;
      const value = shownValueOf(own, key);
      return origin === "default" || value === inForce ? [] : [{ key, value, source, inForce }];
    });
  }

  /** Changed keys that take effect at the next start. Ring keys are excluded, because they apply only when a broker joins. */
  get restartKeys(): readonly string[] {
    // The check of readiness asks every second.
    if (this.loaded === this.started) return [];
    return changesBetween(this.started, this.loaded).restart.filter((key) => homeOf(key) !== "ring");
  }

  /**
   * Returns the configuration that the broker would have with other cluster settings. It changes nothing.
   *
   * @throws {ConfigError} when it could not use them
   */
  validate(settings: Settings): Loaded {
    return this.#checked(this.#load(this.#layers.input, settings));
  }

  /** Puts a version in force. @returns the live keys that have changed @throws when it cannot; then nothing has changed */
  apply(version: ConfigVersion, configure: Configure): readonly string[] {
    const { settings } = version;
    return this.#change({ ...this.#layers, version, settings, loaded: this.validate(settings) }, configure);
  }

  /** Reads the broker's own sources again, and puts them in force. @returns and @throws as {@link apply} */
  reload(configure: Configure): readonly string[] {
    const input = this.#sources.read();
    const own = this.#sources.load(input);
    const loaded = this.#checked(this.#load(input, this.#layers.settings));
    return this.#change({ ...this.#layers, input, own, loaded }, configure);
  }

  #load(input: ConfigInput, settings: Settings): Loaded {
    return this.#sources.load({ ...input, cluster: settings });
  }

  /** Checks the files that a configuration names. Existing problems are ignored, or they would block every change, even an urgent fix. */
  #checked(loaded: Loaded): Loaded {
    const problems = this.#fileProblemsOf(loaded);
    if (problems.length === 0) return loaded;
    const known = new Set(this.#fileProblemsOf(this.loaded).map(({ path, value }) => `${path} ${value}`));
    const added = problems.filter(({ path, value }) => !known.has(`${path} ${value}`));
    if (added.length > 0) throw new ConfigError(added);
    return loaded;
  }

  #fileProblemsOf(loaded: Loaded): ConfigError["problems"] {
    try {
      this.#sources.checkFiles(loaded);
      return [];
    } catch (error) {
      if (error instanceof ConfigError) return error.problems;
      throw error;
    }
  }

  #change(layers: Layers, configure: Configure): readonly string[] {
    const before = this.loaded;
    const { live, restart } = changesBetween(before, layers.loaded);
    try {
      if (live.length + restart.length > 0) configure(layers.loaded);
    } catch (error) {
      // Some parts of the broker may already have the new values, so the old ones are applied again.
      configure(before);
      throw error;
    }
    this.#layers = layers;
    return live;
  }
}

/** What is wrong, a line for each problem. */
export function problemLines(error: unknown): string[] {
  if (error instanceof ConfigError)
    return error.problems.map((problem) => new ConfigError([problem]).message);
  return [error instanceof Error ? error.message : String(error)];
}

/** Removes the keys that the problems name. If they name none of the settings, all are removed. */
function withoutProblems(settings: Settings, { problems }: ConfigError): Settings {
  const named = new Set(problems.map(({ path }) => path.replace(/\[.*/, "")));
  const others = Object.entries(settings).filter(([key]) => !named.has(key));
  return others.length < Object.keys(settings).length ? Object.fromEntries(others) : {};
}
