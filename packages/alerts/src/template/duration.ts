import { asInteger, getter, typed } from "./signature.ts";
import { type Functions, NamedValue } from "./value.ts";

export const secondNs: bigint = 1_000_000_000n;
const minuteNs = 60n * secondNs;
const hourNs = 60n * minuteNs;
const durationNsMax = 2n ** 63n - 1n;

/** Go's `time.Duration`. */
export class Duration extends NamedValue {
  readonly typeName = "time.Duration";
  /** Nanoseconds. */
  readonly underlying: bigint;

  /** Values beyond the range of int64 saturate, as the result of Go's `Time.Sub` does. */
  constructor(ns: bigint) {
    super();
    this.underlying = ns > durationNsMax ? durationNsMax : ns < ~durationNsMax ? ~durationNsMax : ns;
  }

  get seconds(): number {
    return this.#count(secondNs);
  }

  protected methods(): Functions {
    const ns = this.underlying;
    const [sign, size] = ns < 0n ? [-1n, -ns] : [1n, ns];
    return {
      String: getter(() => (ns < 0n ? "-" : "") + durationText(size)),
      Hours: getter(() => this.#count(hourNs)),
      Minutes: getter(() => this.#count(minuteNs)),
      Seconds: getter(() => this.seconds),
      Milliseconds: getter(() => ns / 1_000_000n),
      Microseconds: getter(() => ns / 1_000n),
      Nanoseconds: getter(() => ns),
      Abs: getter(() => new Duration(size)),
      Truncate: typed([asInteger], (unit) => new Duration(sign * truncate(size, unit))),
      Round: typed([asInteger], (unit) => new Duration(sign * round(size, unit))),
    };
  }

  #count(unitNs: bigint): number {
    return Number(this.underlying / unitNs) + Number(this.underlying % unitNs) / Number(unitNs);
  }
}

/** Rounds down to a multiple of the unit. A unit that is not positive changes nothing. */
export function truncate(ns: bigint, unitNs: bigint): bigint {
  return unitNs <= 0n ? ns : ns - (((ns % unitNs) + unitNs) % unitNs);
}

/** Rounds to the nearest multiple of the unit, and up from halfway. */
export function round(ns: bigint, unitNs: bigint): bigint {
  return unitNs <= 0n ? ns : truncate(ns + unitNs / 2n, unitNs);
}

function durationText(ns: bigint): string {
  if (ns === 0n) return "0s";
  if (ns < 1_000n) return `${ns}ns`;
  if (ns < 1_000_000n) return `${decimal(ns, 3)}µs`;
  if (ns < secondNs) return `${decimal(ns, 6)}ms`;
  const hours = ns < hourNs ? "" : `${ns / hourNs}h`;
  const minutes = ns < minuteNs ? "" : `${(ns % hourNs) / minuteNs}m`;
  return `${hours}${minutes}${decimal(ns % minuteNs, 9)}s`;
}

/** Formats `count / 10^places` without trailing zeros. */
function decimal(count: bigint, places: number): string {
  const digits = String(count).padStart(places + 1, "0");
  return `${digits.slice(0, -places)}.${digits.slice(-places)}`.replace(/\.?0*$/, "");
}
