import { monotonicNow } from "@mon/base/internal";
import type { Clock } from "./clock.ts";

/** The description of a metric family, as `/api/v1/metadata` shows it. */
export interface MetricDescription {
  /** The name of a histogram or a summary has no `_bucket`, `_sum` or `_count`. */
  readonly name: string;
  /** `counter`, `gauge`, `histogram`, `gaugehistogram`, `summary`, `info`, `stateset` or `unknown`. */
  readonly type: string;
  readonly help?: string | undefined;
  /** Spelled out, such as `seconds`. */
  readonly unit?: string | undefined;
}

type Sent = Readonly<Record<keyof MetricDescription, string>>;
type Send = (metrics: Sent[]) => Promise<unknown>;

const descriptionsMax = 50_000;
/** The number of descriptions in one call. Even with the longest strings, the call stays below the message size limit. */
const perCallMax = 250;
const resendMs = 600_000;

/** Sends each description to the connected broker once in ten minutes, however often it is added. */
export class Descriptions {
  readonly #clock: Clock;
  /** The keys of the descriptions that were added since {@link #sinceMs}. */
  readonly #added = new Set<string>();
  #sinceMs = Number.NEGATIVE_INFINITY;
  readonly #waiting = new Map<string, Sent>();
  #send: Send | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(descriptions: Iterable<MetricDescription>): void {
    const nowMs = monotonicNow(this.#clock);
    if (nowMs - this.#sinceMs >= resendMs) {
      this.#added.clear();
      this.#sinceMs = nowMs;
    }
    for (const { name, type, help = "", unit = "" } of descriptions) {
      const key = `${name}\n${type}\n${unit}\n${help}`;
      if (this.#added.has(key) || Math.max(this.#added.size, this.#waiting.size) >= descriptionsMax) continue;
      this.#added.add(key);
      this.#waiting.set(key, { name, type, help: help.slice(0, 2_048), unit: unit.slice(0, 64) });
    }
    this.#flush();
  }

  connect(send: Send): void {
    this.#send = send;
    this.#flush();
  }

  /** The next broker may not have the descriptions, so they are sent again when they are next added. */
  disconnect(): void {
    this.#send = undefined;
    this.#added.clear();
  }

  #flush(): void {
    const send = this.#send;
    if (send === undefined || this.#waiting.size === 0) return;
    const waiting = [...this.#waiting.values()];
    this.#waiting.clear();
    // A broker of an older version does not know the call. After any other failure the next period repeats it.
    sendAll(waiting, send).catch(() => {});
  }
}

async function sendAll(metrics: readonly Sent[], send: Send): Promise<void> {
  for (let start = 0; start < metrics.length; start += perCallMax)
    await send(metrics.slice(start, start + perCallMax));
}
