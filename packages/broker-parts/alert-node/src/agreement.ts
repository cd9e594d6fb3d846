import { readFile } from "node:fs/promises";
import {
  type AcknowledgementChange,
  type AlertsChange,
  AlertsFsm,
  encodeAlertsCommand,
} from "@mon/alerts/agreed";
import { type Logger, writeDurably } from "@mon/runtime";

/** The silences, acknowledgements and rule files that are replicated to all brokers. */
export interface AlertAgreement {
  /** This broker's copy of the state, which may lag behind the leader's. */
  readonly machine: Pick<AlertsFsm, "rules" | "silences"> & Partial<Pick<AlertsFsm, "acknowledgements">>;
  /** Commits a change. @throws {RangeError} with the reason if it is rejected; other errors if it could not be committed */
  propose(change: AlertsChange): Promise<void>;
  /** Like {@link propose}. Without it, alerts cannot be acknowledged. */
  proposeAcknowledgement?(change: AcknowledgementChange): Promise<void>;
  /** Registers a listener that is called once the state is known, and after each change. */
  subscribe(listener: () => void): void;
}

/** The {@link AlertAgreement} of a standalone broker, which stores the state in a file. */
export class OwnAgreement implements AlertAgreement {
  readonly machine: AlertsFsm;
  readonly #file: string | undefined;
  readonly #now: () => number;
  #listener: () => void = () => {};

  /** @param file - undefined to keep the state only in memory */
  constructor(file: string | undefined, now: () => number) {
    this.#file = file;
    this.#now = now;
    this.machine = new AlertsFsm(() => this.#listener());
  }

  /** Loads the file. If it is unreadable, the error is logged and the state stays empty. */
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
        logger.error(
          { file: this.#file, err: error },
          "could not read silences and rules: starting without them",
        );
    }
  }

  proposeAcknowledgement(change: AcknowledgementChange): Promise<void> {
    return this.propose(change);
  }

  async propose(change: AlertsChange | AcknowledgementChange): Promise<void> {
    const data = encodeAlertsCommand({ atMs: this.#now(), change });
    // The change takes effect only once it is on disk.
    const next = this.machine.clone();
    const [outcome] = next.apply([{ data }]);
    if (outcome?.ok === false) throw new RangeError(outcome.reason);
    if (this.#file !== undefined) writeDurably(this.#file, next.text);
    this.machine.apply([{ data }]);
  }

  subscribe(listener: () => void): void {
    this.#listener = listener;
    listener();
  }
}
