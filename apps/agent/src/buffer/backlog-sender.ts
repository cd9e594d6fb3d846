import type { MonClient } from "@mon/client";
import type { EncodedReport } from "@mon/client/internal";
import type { DiskBuffer } from "./disk-buffer.ts";

/** How much of the backlog may be in the client at once. A current report waits behind no more than this. */
const window = { bytes: 2 * 1_048_576, reports: 1_000 } as const;

/**
 * Passes the files of a disk buffer to the client, and deletes each when all its reports have an outcome.
 *
 * The newest reports go first. Rules need them first, and a broker takes a host's timestamps as signs of life only while they increase.
 */
export class BacklogSender {
  readonly #disk: DiskBuffer;
  readonly #client: Pick<MonClient, "reportEncoded">;
  readonly #canSend: () => boolean;
  #bytes = 0;
  #reports = 0;
  #isStopped = false;
  #onWake: (() => void) | undefined;

  constructor(disk: DiskBuffer, client: Pick<MonClient, "reportEncoded">, canSend: () => boolean) {
    this.#disk = disk;
    this.#client = client;
    this.#canSend = canSend;
  }

  /** Sends until {@link stop}. A file that is only partly delivered by then stays whole. */
  async run(): Promise<void> {
    const hasRoom = (): boolean =>
      this.#bytes < window.bytes && this.#reports < window.reports && this.#canSend();
    while (await this.#until(() => this.#canSend() && this.#disk.hasBacklog)) {
      const taken = await this.#disk.takeNewest();
      if (taken === undefined) continue;
      for (const report of taken.reports) {
        // Without a pause between them, reports share a batch.
        if (this.#isStopped || !(hasRoom() || (await this.#until(hasRoom)))) return;
        this.#send(report);
      }
      if (await this.#until(() => this.#reports === 0)) await this.#disk.remove(taken.file);
    }
  }

  /** Call this when the backlog has grown, or sending may have become possible. */
  wake(): void {
    this.#onWake?.();
    this.#onWake = undefined;
  }

  stop(): void {
    this.#isStopped = true;
    this.wake();
  }

  #send(report: EncodedReport): void {
    this.#bytes += report.bytes.length;
    this.#reports++;
    const onDone = (): void => {
      this.#bytes -= report.bytes.length;
      this.#reports--;
      this.wake();
    };
    if (this.#client.reportEncoded(report, onDone) === "dropped") onDone();
  }

  /** @returns false if the sender was stopped first */
  async #until(holds: () => boolean): Promise<boolean> {
    while (!this.#isStopped && !holds())
      await new Promise<void>((resolve) => {
        this.#onWake = resolve;
      });
    return !this.#isStopped;
  }
}
