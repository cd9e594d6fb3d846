import { readFile, rename, writeFile } from "node:fs/promises";
import { type Claim, type ElectionLog, ElectionsFsm } from "@mon/cluster/internal-ha";
import type { Logger } from "@mon/runtime";

/** The elections of a standalone broker. */
export class ElectionFile implements ElectionLog {
  readonly isCurrent = true;
  readonly #machine = new ElectionsFsm();
  readonly #path: string | undefined;

  /** @param path - undefined keeps the elections in memory */
  constructor(path: string | undefined) {
    this.#path = path;
  }

  get groups(): ElectionLog["groups"] {
    return this.#machine.groups;
  }

  /** Reads the file. An unreadable one is logged, and replaced at the next election. */
  async load(logger: Pick<Logger, "warn">): Promise<void> {
    const file = this.#path;
    try {
      if (file !== undefined) await this.#machine.restore([await readFile(file)]);
    } catch (err) {
      if (Object(err).code !== "ENOENT")
        logger.warn({ err, file }, "could not read the elections of HA pairs: starting without them");
    }
  }

  async propose(claims: readonly Claim[]): Promise<void> {
    this.#machine.add(claims);
    if (this.#path === undefined) return;
    await writeFile(`${this.#path}.next`, this.#machine.toBytes(), { flush: true });
    await rename(`${this.#path}.next`, this.#path);
  }
}
