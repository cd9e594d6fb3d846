import { readFile } from "node:fs/promises";
import { replaceFile } from "@mon/base/node";
import { labelsKey, type Target } from "@mon/prometheus-config";
import type { ClaimAnswer } from "../claims/claimant.ts";
import type { Settings } from "../settings.ts";
import { storedLabels } from "./series-labels.ts";
import type { ScrapePlan } from "./target-manager.ts";

type Labels = Readonly<Record<string, string>>;

/** The dependencies of a {@link Naming}. */
export interface NamingDeps extends Pick<Settings, "renamesLocalhost"> {
  /** Keeps the brokers' last answer. It is undefined without a data directory. */
  readonly file: string | undefined;
  readonly onError: (error: unknown) => void;
}

/** The labels of an agent's targets that depend on its cluster: whether `localhost` is renamed, and which external labels are added. */
export class Naming {
  readonly #deps: NamingDeps;
  /** Whether all brokers have been upgraded. It is undefined until one has said so, and never changes from true. */
  #isSupported: boolean | undefined;
  /** Undefined until a broker has decided them. */
  #added: Labels | undefined;
  #formerlyAdded: Labels = {};
  #isInUse = false;
  #writing: Promise<void> = Promise.resolve();

  constructor(deps: NamingDeps) {
    this.#deps = deps;
  }

  /** Whether a broker that could decide the external labels has not done so yet. */
  get isUndecided(): boolean {
    return this.#isSupported === true && this.#added === undefined;
  }

  get addsLabels(): boolean {
    return Object.keys(this.#added ?? {}).length > 0;
  }

  async load(): Promise<void> {
    const { file, onError } = this.#deps;
    if (file === undefined) return;
    try {
      const { format, addedLabels } = JSON.parse(await readFile(file, "utf8"));
      const isLabels = (labels: unknown): boolean =>
        labels?.constructor === Object && Object.values(labels).every((value) => typeof value === "string");
      if (format !== 1 || !(addedLabels === undefined || isLabels(addedLabels)))
        throw new RangeError(`${file} has an unknown format`);
      this.#isSupported = true;
      this.#added = addedLabels;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") onError(error);
    }
  }

  /** Takes a broker's answer. @returns whether the labels of targets may have changed */
  follow({ isSupported, addedLabels = this.#added }: ClaimAnswer): boolean {
    if (!isSupported) {
      // An agent that has started without a broker has already renamed its targets.
      if (!this.#isInUse) this.#isSupported ??= false;
      return false;
    }
    const keyOf = (labels: Labels | undefined): string | undefined => labels && labelsKey({ labels });
    const hasOtherLabels = keyOf(addedLabels) !== keyOf(this.#added);
    if (this.#isSupported === true && !hasOtherLabels) return false;
    const before = this.#key;
    if (hasOtherLabels) this.#formerlyAdded = this.#added ?? {};
    this.#isSupported = true;
    this.#added = addedLabels;
    const { file, onError } = this.#deps;
    const text = JSON.stringify({ format: 1, addedLabels });
    if (file !== undefined) this.#writing = this.#writing.then(() => replaceFile(file, text)).catch(onError);
    return this.#key !== before;
  }

  /** Returns a plan whose jobs have the current labels. */
  applyTo({ named, jobs }: ScrapePlan): ScrapePlan {
    this.#isInUse = true;
    const renamesLocalhost = this.#renamesLocalhost;
    const externalLabels = this.#added ?? {};
    const added = this.addsLabels && { externalLabels };
    return {
      named,
      jobs: jobs.map((job) => ({ ...job, renamesLocalhost, settings: { ...job.settings, ...added } })),
    };
  }

  /** Returns a target under each of the other labels that this agent, or an earlier run of it, may have given it. */
  formerTargets(target: Target): Target[] {
    const { scrape_url: _, ...unnamed } = target.labels;
    const { renamedFrom: instance } = target;
    const variants = [target.labels, ...(instance === undefined ? [] : [{ ...unnamed, instance }])].flatMap(
      (labels) => [{}, this.#formerlyAdded].map((externalLabels) => ({ ...target, labels, externalLabels })),
    );
    const byKey = new Map(variants.map((variant) => [labelsKey({ labels: storedLabels(variant) }), variant]));
    byKey.delete(labelsKey({ labels: storedLabels(target) }));
    return [...byKey.values()];
  }

  /** Resolves when the file is up to date. */
  flushed(): Promise<void> {
    return this.#writing;
  }

  get #renamesLocalhost(): boolean {
    const { renamesLocalhost } = this.#deps;
    return renamesLocalhost === "when supported" ? this.#isSupported !== false : renamesLocalhost;
  }

  get #key(): string {
    return `${this.#renamesLocalhost} ${labelsKey({ labels: this.#added ?? {} })}`;
  }
}
