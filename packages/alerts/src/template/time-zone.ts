import { getter } from "./signature.ts";
import { fail } from "./template-error.ts";
import { type Functions, NamedValue, type Struct } from "./value.ts";

/** The rules of a time zone at one timestamp. */
export interface ZoneState {
  /** Seconds east of UTC. */
  readonly offsetSeconds: number;
  /** Such as `CET`; empty for a zone that has only an offset. */
  readonly abbreviation: string;
}

/** Go's `*time.Location`. */
export class TimeZone extends NamedValue {
  static readonly utc: TimeZone = TimeZone.fixed({ offsetSeconds: 0, abbreviation: "UTC" });
  readonly typeName = "*time.Location";
  readonly underlying: Struct = {};
  readonly at: (timestampMs: number) => ZoneState;
  readonly #name: string;

  private constructor(name: string, at: (timestampMs: number) => ZoneState) {
    super();
    this.#name = name;
    this.at = at;
  }

  static fixed(state: ZoneState): TimeZone {
    return new TimeZone(state.abbreviation, () => state);
  }

  /** @param name - an IANA name, or `Local` for the zone of the process @throws {TemplateError} for an unknown name */
  static load(name: string): TimeZone {
    if (name === "" || name === "UTC") return TimeZone.utc;
    let zone = loaded.get(name);
    if (zone === undefined) {
      zone = new TimeZone(name, rulesOf(name));
      if (loaded.size >= loadedMax) loaded.clear();
      loaded.set(name, zone);
    }
    return zone;
  }

  protected methods(): Functions {
    return { String: getter(() => this.#name) };
  }
}

/** Loaded zones are cached because `Intl.DateTimeFormat` is slow to construct. */
const loaded = new Map<string, TimeZone>();
const loadedMax = 100;

/** ICU knows the abbreviation of a zone only in the locales where it is commonly used. */
const locales = ["en-US", "en-GB", "en-AU", "en-IN", "en-CA", "en-ZA", "en-HK", "id"] as const;

/** Abbreviations of the tz database that those locales lack. These zones have no daylight saving time. */
const abbreviations: Readonly<Record<string, string>> = {
  "Asia/Seoul": "KST",
  "Asia/Shanghai": "CST",
  "Asia/Taipei": "CST",
  "Asia/Tokyo": "JST",
  "Europe/Moscow": "MSK",
};

function rulesOf(name: string): (timestampMs: number) => ZoneState {
  const formatter = (locale: string, timeZoneName: "longOffset" | "short"): Intl.DateTimeFormat => {
    try {
      return new Intl.DateTimeFormat(locale, { timeZoneName, ...(name !== "Local" && { timeZone: name }) });
    } catch {
      return fail(`unknown time zone ${name}`);
    }
  };
  const offsets = formatter("en-US", "longOffset");
  const names = locales.map((locale) => formatter(locale, "short"));
  const known = abbreviations[offsets.resolvedOptions().timeZone];
  return (timestampMs) => {
    const nameBy = (format: Intl.DateTimeFormat): string =>
      format.formatToParts(timestampMs).find(({ type }) => type === "timeZoneName")?.value ?? "";
    const offset = nameBy(offsets).slice("GMT".length);
    return {
      offsetSeconds: parseOffset(offset),
      get abbreviation(): string {
        const numeric = offset.replace(/:00$/, "").replaceAll(":", "");
        return known ?? names.map(nameBy).find((text) => /^[A-Z]+$/.test(text)) ?? numeric;
      },
    };
  };
}

/** Returns the seconds of an offset such as `+08:00` or `-0330`; 0 for `Z` and the empty string. */
export function parseOffset(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = (text.match(/\d\d/g) ?? []).map(Number);
  const size = hours * 3_600 + minutes * 60 + seconds;
  return text.startsWith("-") ? -size : size;
}
