const minuteMs = 60_000;
/** Minutes that are kept: 30 days. */
export const minutesMax = 43_200;
/** Identifies the format. */
const magic = new TextEncoder().encode("monavl01");
/** The size of the header: the magic bytes, and the end of the recorded time as a double. */
const headBytes = magic.length + 8;
/** The size of a minute's slot: the recorded milliseconds, and how many of them were available, 16 bits each. */
const minuteBytes = 4;
/** Two records of the same minute differ in length by up to this much, because of rounding, latency and clock skew. */
const toleranceMs = 1_000;

/** What is recorded about one minute. */
export interface RecordedMinute {
  /** Minutes since the Unix epoch. */
  readonly minute: number;
  readonly knownMs: number;
  readonly availableMs: number;
}

/** A part of {@link AvailabilityRecord.bytes}. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

/** A ring buffer of availability over the past 30 days, with one slot per minute. It is always 169 KiB, in memory and on disk. */
export class AvailabilityRecord {
  /** The whole record, to be stored as it is. */
  readonly bytes: Uint8Array = new Uint8Array(headBytes + minutesMax * minuteBytes);
  readonly #view: DataView = new DataView(this.bytes.buffer);

  /** @param kept - previously stored {@link bytes}. If they are in another format, a new record is started */
  constructor(kept?: Uint8Array) {
    const isRecord = kept?.length === this.bytes.length && magic.every((byte, i) => kept[i] === byte);
    this.bytes.set(isRecord ? kept : magic);
  }

  /** The end of the recorded time, in milliseconds since the Unix epoch; 0 for a new record. */
  get notedMs(): number {
    return this.#view.getFloat64(magic.length, true);
  }

  /** Records a period. Gaps between periods are unknown time. Where periods overlap, the first one counts. */
  note(fromMs: number, toMs: number, isAvailable: boolean): void {
    const last = minuteOf(this.notedMs);
    const now = minuteOf(toMs);
    // Slots are reused after 30 days, so those of the new minutes are cleared.
    const begun = Math.min(Math.max(now - last, 0), minutesMax);
    for (let minute = now - begun + 1; minute <= now; minute++)
      this.#view.setUint32(placeOf(minute), 0, true);
    this.#view.setFloat64(magic.length, toMs, true);
    const first = Math.max(fromMs, toMs - (minutesMax - 1) * minuteMs);
    for (let atMs = first; atMs < toMs; atMs = (minuteOf(atMs) + 1) * minuteMs)
      this.#add(minuteOf(atMs), Math.min(toMs, (minuteOf(atMs) + 1) * minuteMs) - atMs, isAvailable);
  }

  /** The parts of {@link bytes} that have changed since {@link notedMs} had this value. */
  changesSince(notedMs: number): ByteRange[] {
    const minutes = [minuteOf(notedMs), minuteOf(this.notedMs)] as const;
    if (minutes[1] - minutes[0] > 1 || minutes[1] < minutes[0]) return [{ start: 0, end: this.bytes.length }];
    const places = minutes.map((minute) => ({ start: placeOf(minute), end: placeOf(minute) + minuteBytes }));
    return [{ start: 0, end: headBytes }, ...places];
  }

  /** The available share of the recorded time up to now, from 0 to 1; undefined without recorded time. */
  shareOf(windowMs: number, nowMs: number): number | undefined {
    let known = 0;
    let available = 0;
    const last = Math.min(minuteOf(nowMs), minuteOf(this.notedMs));
    for (let minute = minuteOf(nowMs - windowMs) + 1; minute <= last; minute++) {
      known += this.#view.getUint16(placeOf(minute), true);
      available += this.#view.getUint16(placeOf(minute) + 2, true);
    }
    return known === 0 ? undefined : available / known;
  }

  /** Returns the record of a minute, which is empty outside the 30 days that are kept. */
  at(minute: number): RecordedMinute {
    const age = minuteOf(this.notedMs) - minute;
    if (age < 0 || age >= minutesMax) return { minute, knownMs: 0, availableMs: 0 };
    const place = placeOf(minute);
    const knownMs = this.#view.getUint16(place, true);
    return { minute, knownMs, availableMs: this.#view.getUint16(place + 2, true) };
  }

  /** The downtime since the last whole minute that had none. */
  get lastDowntimeMs(): number {
    let downtimeMs = 0;
    for (let age = 0; age < minutesMax; age++) {
      const { knownMs, availableMs } = this.at(minuteOf(this.notedMs) - age);
      downtimeMs += knownMs - availableMs;
      if (age > 0 && availableMs === knownMs) break;
    }
    return downtimeMs;
  }

  /** Returns the minutes from a time on that have downtime. */
  minutesWithDowntime(sinceMs: number): number[] {
    const last = minuteOf(this.notedMs);
    const minutes: number[] = [];
    for (let minute = Math.max(0, minuteOf(sinceMs), last - minutesMax + 1); minute <= last; minute++) {
      const { knownMs, availableMs } = this.at(minute);
      if (availableMs < knownMs) minutes.push(minute);
    }
    return minutes;
  }

  /**
   * Lowers a minute's downtime to that of another record of the same service. Time that the other record lacks remains downtime.
   *
   * @returns whether anything has changed
   */
  merge(other: RecordedMinute): boolean {
    const { minute, knownMs, availableMs } = this.at(other.minute);
    const lackingMs = knownMs - other.knownMs;
    const downMs = Math.max(0, other.knownMs - other.availableMs) + (lackingMs > toleranceMs ? lackingMs : 0);
    if (other.availableMs === 0 || knownMs - downMs <= availableMs) return false;
    this.#view.setUint16(placeOf(minute) + 2, knownMs - downMs, true);
    return true;
  }

  #add(minute: number, durationMs: number, isAvailable: boolean): void {
    const place = placeOf(minute);
    const known = this.#view.getUint16(place, true);
    const added = Math.min(Math.round(durationMs), minuteMs - known);
    this.#view.setUint16(place, known + added, true);
    if (isAvailable) this.#view.setUint16(place + 2, this.#view.getUint16(place + 2, true) + added, true);
  }
}

function minuteOf(timeMs: number): number {
  return Math.floor(timeMs / minuteMs);
}

function placeOf(minute: number): number {
  return headBytes + (minute % minutesMax) * minuteBytes;
}
