import { MalformedInput } from "@mon/prometheus/formats";

const minuteMs = 60_000;
const dayMs = 86_400_000;
const cachedDaysMax = 4_096;

/** The distance from UTC that a text such as `Z`, `UTC`, `+02:00` or `GMT-5` names, in milliseconds; undefined for any other. */
export function parseOffsetMs(text: string): number | undefined {
  const [found, sign, hours = "0", minutes = "0"] =
    /^(?=.)(?:Z|UTC|GMT)?(?:([+-])(\d\d?)(?::?([0-5]\d))?)?$/i.exec(text) ?? [];
  if (found === undefined || Number(hours) > 14) return undefined;
  return (sign === "-" ? -1 : 1) * (60 * Number(hours) + Number(minutes)) * minuteMs;
}

/** Converts what the clocks of a time zone show into timestamps. */
export class TimeZone {
  readonly name: string;
  /** A fixed offset, or what finds the offset at an instant. */
  readonly #rule: number | Intl.DateTimeFormat;
  /** By day since the Unix epoch: the offsets on the days before and after it. */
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
   * The instants at which clocks show a time: none when they skip it, two when they go back over it.
   *
   * @param shownMs - the time as if the clocks showed UTC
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
