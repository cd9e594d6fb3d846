import { readFile } from "node:fs/promises";
import { type AlertsChange, AlertsFsm, encodeAlertsCommand } from "@mon/alerts/agreed";
import { type Logger, writeDurably } from "@mon/runtime";

/** Silences and rules that hold for all brokers. */
export interface AlertAgreement {
  /** What this broker knows; others may be ahead. */
  readonly machine: Pick<AlertsFsm, "rules" | "silences">;
  /** @throws {RangeError} with the reason for a change that is refused; other errors when it was not agreed on */
  propose(change: AlertsChange): Promise<void>;
  /** Has a listener called with each change, and once at the beginning. */
  subscribe(listener: () => void): void;
}

/** The same for a standalone broker, in a file. */
export class OwnAgreement implements AlertAgreement {
  readonly machine: AlertsFsm;
  readonly #file: string | undefined;
  readonly #now: () => number;
  #listener: () => void = () => {};

  /** @param file - undefined to keep them in memory */
  constructor(file: string | undefined, now: () => number) {
    this.#file = file;
    this.#now = now;
    this.machine = new AlertsFsm(() => this.#listener());
  }

  /** Reads the file. What cannot be read is logged, and left out. */
  async open(logger: Logger): Promise<void> {
    if (this.#file === undefined) return;
    try {
      const bytes = await readFile(this.#file);
      await this.machine.restore(
        (async function* () {
          yield bytes;
        })(),
      );
    } catch (error) {
      if (Object(error).code !== "ENOENT")
        logger.error({ file: this.#file, err: error }, "could not read silences and rules: there are none");
    }
  }

  async propose(change: AlertsChange): Promise<void> {
    const data = encodeAlertsCommand({ atMs: this.#now(), change });
    const [outcome] = this.machine.apply([{ data }]);
    if (outcome?.ok === false) throw new RangeError(outcome.reason);
    if (this.#file !== undefined) writeDurably(this.#file, this.machine.text);
  }

  subscribe(listener: () => void): void {
    this.#listener = listener;
    listener();
  }
}
