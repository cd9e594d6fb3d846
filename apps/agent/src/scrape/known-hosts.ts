import { readFile } from "node:fs/promises";
import { replaceFile } from "@mon/base/node";
import type { Target } from "@mon/prometheus-config";

/** One target of a host. */
export type KnownHost = Pick<Target, "hostId" | "jobName" | "labels">;

/**
 * Remembers the hosts of the targets in a file. A host whose targets were removed while the agent was stopped can then be ended after
 * the restart. Brokers would otherwise report it as down.
 */
export class KnownHosts {
  readonly #file: string;
  readonly #onError: (error: unknown) => void;
  /** The hosts of the previous run that have neither returned nor been ended. */
  #unconfirmed: readonly KnownHost[] = [];
  #text = "";
  #isWriteQueued = false;
  #writing: Promise<void> = Promise.resolve();

  constructor(file: string, onError: (error: unknown) => void) {
    this.#file = file;
    this.#onError = onError;
  }

  async load(): Promise<void> {
    try {
      this.#text = await readFile(this.#file, "utf8");
      this.#unconfirmed = (JSON.parse(this.#text) as KnownHost[]).filter(({ hostId, labels }) =>
        [hostId, ...Object.values(labels)].every((value) => typeof value === "string"),
      );
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") this.#onError(error);
    }
  }

  /**
   * Records the current targets, and returns the hosts of the previous run that are now known to be gone.
   *
   * @param isComplete - whether all sources of a job have reported their targets
   */
  update(targets: readonly KnownHost[], isComplete: (jobName: string) => boolean): KnownHost[] {
    const current = new Map(
      targets.map(({ hostId, jobName, labels }) => [hostId, { hostId, jobName, labels }]),
    );
    const absent = this.#unconfirmed.filter(({ hostId }) => !current.has(hostId));
    this.#unconfirmed = absent.filter(({ jobName }) => !isComplete(jobName));
    const text = JSON.stringify([...current.values(), ...this.#unconfirmed]);
    if (text !== this.#text && !this.#isWriteQueued) {
      this.#isWriteQueued = true;
      this.#writing = this.#writing.then(() => this.#write()).catch(this.#onError);
    }
    this.#text = text;
    return absent.filter(({ jobName }) => isComplete(jobName));
  }

  /** Resolves when the file is up to date. */
  flushed(): Promise<void> {
    return this.#writing;
  }

  async #write(): Promise<void> {
    this.#isWriteQueued = false;
    await replaceFile(this.#file, this.#text, { isSynced: false });
  }
}
