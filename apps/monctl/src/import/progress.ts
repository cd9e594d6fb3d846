import type { Context } from "../context.ts";
import { formatDuration } from "../time.ts";
import { formatNumber } from "../units.ts";

const barWidth = 20;

/** Shows the progress of an import: as a bar on a terminal, and otherwise as an occasional line. */
export class Progress implements Disposable {
  readonly #context: Pick<Context, "output" | "now">;
  readonly #began: { readonly atMs: number; readonly samples: number; readonly fraction: number };

  /** `samples` and `fraction` are the progress of an earlier run, which does not count towards the rate. */
  constructor(context: Pick<Context, "output" | "now">, samples: number, fraction: number) {
    this.#context = context;
    this.#began = { atMs: context.now(), samples, fraction };
  }

  /** @param fraction - from 0 to 1 */
  show(samples: number, fraction: number): void {
    const { output, now } = this.#context;
    const elapsedMs = now() - this.#began.atMs;
    const gained = fraction - this.#began.fraction;
    const rate = Math.round((1_000 * (samples - this.#began.samples)) / Math.max(1, elapsedMs));
    const left =
      gained > 0 ? `${formatDuration((elapsedMs * (1 - fraction)) / gained)} left` : "time left unknown";
    const filled = Math.floor(barWidth * fraction);
    const bar = output.paintsProgress ? `[${"#".repeat(filled).padEnd(barWidth, "-")}] ` : "";
    output.progress(
      `${bar}${Math.floor(100 * fraction)}%, ${formatNumber(samples)} samples, ${formatNumber(rate)}/s, ${left}`,
      now(),
    );
  }

  [Symbol.dispose](): void {
    this.#context.output.endProgress();
  }
}
