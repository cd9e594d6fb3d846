import { MalformedInput } from "@mon/prometheus/formats";

const minuteMs = 60_000;
const dayMs = 86_400_000;
const cachedDaysMax = 4_096;

/** Parses a UTC offset such as `Z`, `UTC`, `+02:00` or `GMT-5` into milliseconds. Returns undefined for any other string. */
export function parseOffsetMs(text: string): number | undefined {
  const [found, sign, hours = "0", minutes = "0"] =
    /^(?=.)(?:Z|UTC|GMT)?(?:([+-])(\d\d?)(?::?([0-5]\d))?)?$/i.exec(text) ?? [];
  if (found === undefined || Number(hours) > 14) return undefined;
  return (sign === "-" ? -1 : 1) * (60 * Number(hours) + Number(minutes)) * minuteMs;
}

/** Converts the wall-clock times of a time zone to timestamps. */
export class TimeZone {
  readonly name: string;
  /** A fixed offset, or a formatter that looks up the offset at an instant. */
  readonly #rule: number | Intl.DateTimeFormat;
  /** Caches, for each day since the Unix epoch, the distinct UTC offsets just before and after it. */
  readonly #offsetsMs = new Map<number, readonly number[]>();

  /** @param name - an offset, or a name of the IANA database; by default this machine's zone. @throws {MalformedInput} */
  constructor(name: string | undefined) {
    try {
      this.#rule =
        parseOffsetMs(name ?? "") ??
        new Intl.DateTimeFormat("en-US", { timeZone: name, timeZoneName: "longOffset" });
    } catch {
      throw new MalformedInput(`expected --timezone to be like UTC, +02:00 or Europe/Berlin, got "${name}"`);
    }
    this.name = typeof this.#rule === "number" ? name! : this.#rule.resolvedOptions().timeZone;
  }

  /**
   * Returns the instants for a wall-clock time: none if a daylight saving change skips it, and two if a change repeats it.
   *
   * @param shownMs - the wall-clock time, interpreted as UTC
   */
  instantsOf(shownMs: number): number[] {
    const day = Math.floor(shownMs / dayMs);
    let offsetsMs = this.#offsetsMs.get(day);
    if (offsetsMs === undefined) {
      offsetsMs = [...new Set([day - 1, day + 2].map((other) => this.#offsetAt(other * dayMs)))];
      if (this.#offsetsMs.size === cachedDaysMax) this.#offsetsMs.clear();
      this.#offsetsMs.set(day, offsetsMs);
    }
    const instants = offsetsMs.map((offsetMs) => shownMs - offsetMs);
    return instants.length === 1
      ? instants
      : instants.filter((instantMs) => instantMs + this.#offsetAt(instantMs) === shownMs);
  }

  #offsetAt(instantMs: number): number {
    if (typeof this.#rule === "number") return this.#rule;
    return (
      parseOffsetMs(
        this.#rule.formatToParts(instantMs).find(({ type }) => type === "timeZoneName")?.value ?? "",
      ) ?? 0
    );
  }
}
